/** A child process that holds a pseudo-terminal, and connects it to its own input and output. When it dies the terminal hangs up. */
import { execFile, spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { createRequire } from "node:module";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { TerminalSize } from "./runtime.ts";

export interface Program extends TerminalSize {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string;
  /** For TERM. */
  readonly name: string;
}

interface Holder {
  readonly child: ChildProcessWithoutNullStreams;
  readonly resize: (size: TerminalSize) => void;
}

export function spawnAtTerminal(program: Program): Holder {
  const load = createRequire(import.meta.url);
  try {
    load("node-pty");
  } catch {
    return spawnWithScript(program);
  }
  return spawnWithNodePty(load.resolve("node-pty"), program);
}

const holderSource = embed(import.meta.url, "./terminal.program.ts");

function spawnWithNodePty(module: string, program: Program): Holder {
  const child = spawn(process.execPath, ["-e", holderSource, module], {
    env: {},
    detached: true,
    stdio: ["pipe", "pipe", "pipe", "ipc"],
  });
  child.once("spawn", () => child.send(program));
  return { child: child as Holder["child"], resize: (size) => child.connected && child.send(size) };
}

/** util-linux's `script`. The terminal's path comes back on descriptor 3. */
export function spawnWithScript({ file, args, env, cwd, name, columns, rows }: Program): Holder {
  const line = `stty rows ${rows} cols ${columns}; tty >&3; exec ${[file, ...args].map((word) => quoted(word)).join(" ")} 3>&-`;
  const child = spawn("script", ["-qefc", line, "/dev/null"], {
    env: { ...env, TERM: name, SHELL: "/bin/sh" },
    cwd,
    detached: true,
    stdio: ["pipe", "pipe", "pipe", "pipe"],
  });
  let device = new Promise<string>((resolve) => child.stdio[3]?.once("data", (path) => resolve(String(path).trim())));
  const resize = (size: TerminalSize): void => {
    const settings = ["rows", `${size.rows}`, "cols", `${size.columns}`];
    device = device.then((path) => new Promise((resolve) => execFile("stty", ["-F", path, ...settings], () => resolve(path))));
  };
  return { child, resize };
}

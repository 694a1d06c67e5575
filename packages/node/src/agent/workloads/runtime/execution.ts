/** Runs a program of this host for `Runtime.exec`, with pipes or at a terminal. */
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { PassThrough } from "node:stream";
import type { ExecRequest, Execution } from "./runtime.ts";
import { spawnAtTerminal } from "./terminal.ts";

export interface HostProgram {
  readonly command: readonly string[];
  /** All of it: nothing is inherited from the agent. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly terminal?: ExecRequest["terminal"] | undefined;
}

/** Rejects when it cannot be started. `kill` ends its process group, or hangs up its terminal. Unread output blocks it. */
export async function execute(
  { command, environment: env, cwd, terminal }: HostProgram,
  atTerminal = spawnAtTerminal,
): Promise<Execution> {
  const [file = "", ...args] = command;
  const { child, resize } =
    terminal === undefined
      ? { child: spawn(file, args, { env, cwd, detached: true }), resize: () => undefined }
      : atTerminal({ file, args, env, cwd, ...terminal });
  await once(child, "spawn").catch(({ code, message }: NodeJS.ErrnoException) => {
    if (code !== "ENOENT") throw new Error(`cannot run ${file}: ${message}`);
    if (child.spawnfile === "script")
      throw new Error("this node cannot open a terminal: install util-linux's script, or Aether with node-pty");
    throw new Error(`cannot run ${file}: the program or the folder ${cwd} does not exist`);
  });
  return { ...wrapChildProcess(child), resize };
}

function wrapChildProcess(child: ChildProcessWithoutNullStreams): Omit<Execution, "resize"> {
  // Node drops what nobody has read of a child's own streams when the child exits.
  const stdout = child.stdout.pipe(new PassThrough());
  const stderr = child.stderr.pipe(new PassThrough());
  let closed = false;
  child.once("close", () => (closed = true)).on("error", () => undefined);
  // A program need not read its input.
  child.stdin.on("error", () => undefined);
  return {
    stdin: child.stdin,
    stdout,
    stderr,
    exited: new Promise((resolve) =>
      child.once("exit", (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? "SIGKILL"])),
    ),
    kill: () => {
      if (closed || child.pid === undefined) return;
      try {
        process.kill(-child.pid, "SIGKILL");
      } catch {
        // The group has ended by itself.
      }
      for (const pipe of [child.stdout, child.stderr]) pipe.unpipe().destroy();
      for (const output of [stdout, stderr]) output.end();
    },
  };
}

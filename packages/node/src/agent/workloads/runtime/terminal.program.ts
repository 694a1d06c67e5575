/**
 * Holds a pseudo-terminal. Its argument is the path of node-pty. The first message names the program, and each later one a size.
 * node-pty opens terminals without close-on-exec: inside the agent, every workload that starts meanwhile could type into the shell.
 */
import type { TerminalSize } from "./runtime.ts";
import type { Program } from "./terminal.ts";

/** What is used of node-pty's UnixTerminal. The package is optional, and its own types lack `fd` and `setEncoding`. */
interface Terminal {
  readonly fd: number;
  setEncoding(encoding: string): void;
  onData(listener: (data: string) => void): void;
  onExit(listener: (exit: { exitCode: number; signal?: number }) => void): void;
  resize(columns: number, rows: number): void;
  pause(): void;
  resume(): void;
}

const fs = process.getBuiltinModule("node:fs");
const { setTimeout: sleep } = process.getBuiltinModule("node:timers/promises");

process.on("disconnect", () => process.exit(129));
process.once("message", (program) => void copyInput(openTerminal(program as Program)));

function openTerminal({ file, args, columns, ...options }: Program): Terminal {
  let hasExited = false;
  // node-pty drops output that is unread 200 ms after the exit.
  process.on("SIGCHLD", () => {
    hasExited = true;
    terminal.resume();
  });
  const terminal: Terminal = require(process.argv[1]!).spawn(file, args, { ...options, cols: columns });
  terminal.setEncoding("latin1");
  terminal.onData((data) => {
    const hasRoom = process.stdout.write(data, "latin1");
    if (!hasRoom && !hasExited) terminal.pause();
  });
  process.stdout.on("drain", () => terminal.resume());
  terminal.onExit(({ exitCode, signal }) => process.stdout.write("", () => process.exit(signal ? 128 + signal : exitCode)));
  process.on("message", (size: TerminalSize) => {
    try {
      terminal.resize(size.columns, size.rows);
    } catch {
      // The terminal has closed.
    }
  });
  return terminal;
}

/** node-pty would queue input without a limit. */
async function copyInput({ fd }: Terminal): Promise<void> {
  for await (let bytes of process.stdin as AsyncIterable<Buffer>) {
    while (bytes.length > 0) {
      try {
        bytes = bytes.subarray(fs.writeSync(fd, bytes));
      } catch {
        await sleep(10);
      }
    }
  }
}

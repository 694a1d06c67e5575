/** Starts the child processes of a copy, which stream their data: rsync, and the workers. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Duplex, Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { lastWords, ToolError, toolEnvironment } from "../../workloads/runtime/tool.ts";
import type { Workers } from "./workers.program.ts";

export interface Program {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** Its descriptor 3. */
  readonly extra: Duplex;
  /** Rejects with its last words. After an abort it settles only when the process has ended, so that two never write at once. */
  readonly ended: Promise<void>;
}

export const workersProgram = embed(import.meta.url, "./workers.program.ts");
const wordsCharsMax = 2_000;

export function startProgram(name: string, [program = "", ...words]: readonly string[], signal: AbortSignal): Program {
  signal.throwIfAborted();
  const child = spawn(program, words, { env: toolEnvironment(), stdio: ["pipe", "pipe", "pipe", "pipe"] });
  const { stdin, stdout, stderr } = child;
  const extra = child.stdio[3] as Duplex;
  let output = "";
  // rsync names the cause first, and then only that it has failed.
  stderr.setEncoding("utf8").on("data", (more: string) => (output = (output + more).slice(0, wordsCharsMax)));
  for (const stream of [stdin, stdout, extra]) stream.on("error", () => undefined);
  // rsync keeps the part of a file that it has if it gets this signal.
  signal.addEventListener("abort", () => [child.kill("SIGTERM"), stdin.destroy(), stdout.destroy(), extra.destroy()]);
  const ended = once(child, "exit").then(
    ([code]: unknown[]) => {
      signal.throwIfAborted();
      const why = /^Error: /m.test(output) ? lastWords(output) : output.trim().split("\n").slice(0, 2).join("; ");
      if (code !== 0) throw new ToolError(`${name} failed: ${why || "it was killed"}`, code as number | null);
    },
    (error: NodeJS.ErrnoException) => {
      throw error.code === "ENOENT" ? new ToolError(`${program} is not installed`, null) : error;
    },
  );
  ended.catch(() => undefined);
  return { stdin, stdout, extra, ended };
}

/** `onOffset` gets what a disk's worker tells of its progress. */
export function startWorker<Name extends keyof Workers>(
  worker: Name,
  task: Parameters<Workers[Name]>[0],
  signal: AbortSignal,
  onOffset?: (offset: number) => void,
): Program {
  const program = startProgram("a copy's worker", [process.execPath, "-e", workersProgram, worker, JSON.stringify(task)], signal);
  createInterface({ input: program.extra })
    .on("line", (line) => onOffset?.(Number(line)))
    .on("error", () => undefined);
  return program;
}

/** Resolves with what the worker prints. */
export async function askWorker<Name extends keyof Workers>(...call: Parameters<typeof startWorker<Name>>): Promise<string> {
  const { stdout, ended } = startWorker(...call);
  const [answer] = await Promise.all([text(stdout).catch(() => ""), ended]);
  return answer;
}

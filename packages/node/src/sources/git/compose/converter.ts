/**
 * A short Compose file can unfold to gigabytes, so another process converts it, within limits and without the member's variables.
 * A thread would not do: its heap overshoots its limit by hundreds of MiB, and that memory would be the member's.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Writable } from "node:stream";
import { InputFault } from "../../../base/process/input-fault.ts";
import { converterProgram } from "./converter-program.ts";
import { encodeFrame, readFrames } from "./frames.ts";
import type { ConverterMessage, Order, Outcome, Questions } from "./questions.ts";

const heapMebibytesMax = 128;
const hint = "check them with aether validate, or split them among several sources";

/** One push can wake every source. They take turns, so that the leader's machine needs memory for one converter. */
let queue: Promise<unknown> = Promise.resolve();

/** Throws an InputFault at a limit, and whatever an answer throws. */
export function convertInProcess(order: Order, questions: Questions, signal: AbortSignal, withinMs = 120_000): Promise<Outcome> {
  const outcome = queue.then(() => runConverter(order, questions, signal, withinMs));
  queue = outcome.then(ignore, ignore);
  return outcome;
}

const ignore = (): void => undefined;

async function runConverter(order: Order, questions: Questions, signal: AbortSignal, withinMs: number): Promise<Outcome> {
  signal.throwIfAborted();
  // Node aborts at the heap's limit, and each poll would leave a core dump.
  const words = [
    "-c",
    'ulimit -c 0; exec "$@"',
    "sh",
    process.execPath,
    `--max-old-space-size=${heapMebibytesMax}`,
    "--max-semi-space-size=4",
    "-",
  ];
  const child = spawn("/bin/sh", words, {
    env: {},
    stdio: ["pipe", "pipe", "ignore", "pipe"],
    signal,
    timeout: withinMs,
    killSignal: "SIGKILL",
  });
  // An error that nobody hears would end the member. The end of the converter's output tells of each.
  child.on("error", ignore);
  const exited = new Promise((resolve) => child.once("exit", resolve));
  await once(child, "spawn");
  const answers = (child.stdio[3] as Writable).on("error", ignore);
  try {
    child.stdin!.on("error", ignore).end(converterProgram);
    answers.write(encodeFrame(order));
    for await (const message of readFrames(child.stdout!) as AsyncIterable<ConverterMessage>) {
      if ("outcome" in message) return message.outcome;
      if ("failure" in message) throw new InputFault(`the Compose files cannot be converted: ${message.failure}`, hint);
      // A silent registry must not hold the other sources up beyond the limit.
      const answer: unknown = await Promise.race([Reflect.apply(questions[message.name], undefined, message.values), exited]);
      answers.write(encodeFrame(answer));
    }
    signal.throwIfAborted();
    if (child.killed) throw new InputFault(`the Compose files are not converted after ${withinMs / 1_000} s`, hint);
    throw new InputFault(`the converter has ended early; the Compose files may need more than its ${heapMebibytesMax} MiB`, hint);
  } finally {
    answers.destroy();
    child.kill("SIGKILL");
  }
}

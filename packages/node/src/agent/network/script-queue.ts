/**
 * Runs scripts of `sh` one after the other, and those that have waited together in one shell. Starting a process stops the agent for
 * several milliseconds, and costs a shell far less. So a hundred new interfaces take the agent a few processes, and not two hundred.
 */
import { setImmediate } from "node:timers/promises";
import { lastWords } from "../workloads/runtime/tool.ts";
import type { Programs } from "./programs.ts";

interface Waiting extends PromiseWithResolvers<void> {
  readonly script: string;
}

/** The first of a shell waits for its last, and all share one timeout. */
const scriptsPerShell = 10;
const endMark = "exit code of the script: ";

export class ScriptQueue {
  readonly #host: Programs;
  readonly #waiting: Waiting[] = [];
  #isRunning = false;

  constructor(host: Programs) {
    this.#host = host;
  }

  /** The script ends at its first command that fails, and this rejects with that command's last words. Other scripts go on. */
  run(script: string): Promise<void> {
    const waiting = { script, ...Promise.withResolvers<void>() };
    this.#waiting.push(waiting);
    if (!this.#isRunning) void this.#runAll();
    return waiting.promise;
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    // Callers that were woken together get here within one turn of the event loop.
    await setImmediate();
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, scriptsPerShell);
      await this.#runBatch(batch).catch((error: unknown) => {
        for (const { reject } of batch) reject(error);
      });
    }
    this.#isRunning = false;
  }

  async #runBatch(batch: readonly Waiting[]): Promise<void> {
    const scripts = batch.map(({ script }) => `(set -e\n${script}\n) 2>&1\necho "${endMark}$?"`);
    const output = await this.#host.run(["sh", "-c", scripts.join("\n")]);
    // Each script's output, then its exit code.
    const parts = output.split(new RegExp(`${endMark}(\\d+)`));
    for (const [index, { resolve, reject }] of batch.entries()) {
      const [words = "", code] = parts.slice(2 * index);
      if (code === "0") resolve();
      else reject(new Error(lastWords(words) || `a command has ended with ${code}`));
    }
  }
}

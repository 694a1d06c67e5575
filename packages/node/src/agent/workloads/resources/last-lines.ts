/** Reads the end of a task's log for the members, who keep it when the task has failed. */
import { join } from "node:path";
import { lastLinesLimits } from "@aether/core/internal/workloads/placement/last-lines";
import { referencesOf } from "@aether/core/internal/workloads/spec/secrets";
import type { Task } from "../runtime/runtime.ts";
import { logName } from "../runtime/shim.ts";
import type { LogPosition } from "../streams/hop.ts";
import { findLogEnd, readLog } from "../streams/log-reader.ts";
import { redactedLines } from "./check-output.ts";

/** Of a longer line only the start is held in memory. */
const lineBytesMax = 4_096;

/**
 * An agent process knows only the values that it has read itself. A run that an earlier agent started may have had a secret that has been
 * replaced since, so what such a run has printed never leaves the node.
 */
export class LastLinesReader {
  /** By task: where its log ended before this process first started it. Undefined: it had no log. */
  readonly #ownRunsFrom = new Map<string, LogPosition | undefined>();

  /** Never rejects: a log that cannot be read must not prevent a start. */
  async beforeStart(task: Task): Promise<void> {
    if (!hasSecrets(task) || this.#ownRunsFrom.has(task.id)) return;
    await findLogEnd(logOf(task)).then(
      (end) => this.#ownRunsFrom.set(task.id, end),
      () => undefined,
    );
  }

  async read(task: Task, secrets: readonly string[]): Promise<readonly string[]> {
    if (hasSecrets(task) && !this.#ownRunsFrom.has(task.id)) return [];
    return readLastLines(logOf(task), secrets, this.#ownRunsFrom.get(task.id));
  }

  forget(id: string): void {
    this.#ownRunsFrom.delete(id);
  }
}

const hasSecrets = ({ template, tenant }: Task): boolean => referencesOf(template, tenant).length > 0;
const logOf = ({ folder }: Task): string => join(folder, logName);

/** Nothing before `from` is read. */
export async function readLastLines(logFile: string, secrets: readonly string[], from?: LogPosition): Promise<readonly string[]> {
  const { lines: count, lineChars } = lastLinesLimits;
  // Twice as many, because empty lines do not count.
  const chunks = readLog(logFile, from ? { from } : { lines: 2 * count }, { follows: () => false, onPosition: () => undefined });
  const lines = [""];
  // Latin-1 keeps the bytes of a character that two chunks divide.
  for await (const chunk of chunks) {
    const [rest = "", ...others] = chunk.toString("latin1").split("\n");
    lines.push(...[`${lines.pop()}${rest}`, ...others].slice(-2 * count - 1).map((line) => line.slice(0, lineBytesMax)));
    lines.splice(0, lines.length - 2 * count - 1);
  }
  const texts = lines.map((line) => Buffer.from(line, "latin1").toString());
  return redactedLines(texts, secrets, lineChars).slice(-count);
}

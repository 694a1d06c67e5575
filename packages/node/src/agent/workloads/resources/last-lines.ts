/** Reads the end of a task's log for the members, who keep it when the task has failed. */
import { lastLinesLimits } from "@aether/core/internal/workloads/placement/last-lines";
import { readLog } from "../streams/log-reader.ts";
import { redactedLines } from "./check-output.ts";

/** Of a longer line only the start is held in memory. */
const lineBytesMax = 4_096;

export async function readLastLines(logFile: string, secrets: readonly string[]): Promise<readonly string[]> {
  const { lines: count, lineChars } = lastLinesLimits;
  // Twice as many, because empty lines do not count.
  const chunks = readLog(logFile, { lines: 2 * count }, { follows: () => false, onPosition: () => undefined });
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

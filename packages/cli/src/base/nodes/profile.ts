/** An agent's class, pool, labels and limits, as people type and read them. */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Profile } from "@aether/core/internal/kernel/labels";
import { parseBytes, parseCpuMillis } from "@aether/core/internal/kernel/text/parse-amount";
import type { Invocation } from "../terminal/command.ts";
import { usage } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";

/** What `profileFlags` and these `KEY=VALUE` words ask for. The cluster checks the names. */
export function parseProfileFlags(call: Pick<Invocation, "text">, labels: readonly string[]) {
  const limit = (flag: string, parse: (text: string) => number, example: string): number | undefined => {
    const text = call.text(flag);
    if (text === undefined) return undefined;
    const value = Math.round(parse(text.trim()));
    if (Number.isSafeInteger(value)) return value;
    throw usage(`--${flag} ${JSON.stringify(text)} is not an amount`, `for example --${flag} ${example}`);
  };
  const limits = {
    cpuMillis: limit("max-cpu", parseCpuMillis, "4"),
    memoryBytes: limit("max-memory", parseBytes, "16GiB"),
    diskBytes: limit("max-disk", parseBytes, "500GB"),
  };
  return { class: call.text("class"), pool: call.text("pool"), labels: Object.fromEntries(labels.map(parseLabel)), limits };
}

export function parseLabel(word: string): readonly [string, string] {
  const at = word.indexOf("=");
  if (at < 1) throw usage(`${JSON.stringify(word)} is not a label`, "write KEY=VALUE, for example rack=r7");
  return [word.slice(0, at), word.slice(at + 1)];
}

export { bytesText };

export const labelsText = (labels: Profile["labels"]): string =>
  printable(
    Object.entries(labels)
      .map(([key, value]) => `${key}=${value}`)
      .toSorted()
      .join(", "),
  ) || "-";

export const limitsText = ({ cpuMillis, memoryBytes, diskBytes }: Profile["limits"]): string =>
  [
    cpuMillis === undefined ? [] : `cpu ${cpuMillis / 1_000}`,
    memoryBytes === undefined ? [] : `memory ${bytesText(memoryBytes)}`,
    diskBytes === undefined ? [] : `disk ${bytesText(diskBytes)}`,
  ]
    .flat()
    .join(", ") || "-";

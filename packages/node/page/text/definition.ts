/** A workload's spec for people. It knows units and not fields, so that a field of a later release is shown too. */
import { sentenceCase, shellWord, sizeText } from "./words.ts";

/** One item of a setting. `block` is a long text that belongs to it, such as a file's content. */
export interface Item {
  readonly text: string;
  readonly block?: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** Their keys are the user's words. */
const freeNames = new Set(["environment", "labels", "notLabels", "headers", "hostAliases", "sysctls", "options", "ulimits"]);
const blocks = new Set(["content", "userData", "networkConfig"]);

/** The title and the items of each setting that is not empty. */
export function describeSpec({
  template,
  ...spec
}: {
  readonly template: object;
}): readonly (readonly [string, readonly Item[]])[] {
  // These are marks of the cluster, and no settings.
  return present({ ...template, ...spec, references: null, commandSecrets: null, valuesOfRelease: null }).map(([key, value]) => [
    sentenceCase(wordsOf(key)),
    itemsOf(key, value),
  ]);
}

const isFields = (value: unknown): value is Fields => typeof value === "object" && value !== null && !Array.isArray(value);

const present = (fields: Fields): readonly (readonly [string, unknown])[] =>
  Object.entries(fields).filter(([, value]) => value != null && !(typeof value === "object" && Object.keys(value).length === 0));

/** "graceMs" is "grace". */
const wordsOf = (key: string): string =>
  key
    .replace(/(?<=[a-z])(Ms|Bytes|Millis)$/, "")
    .replaceAll(/\B(?=[A-Z])/g, " ")
    .toLowerCase()
    .replace(/^(vm|dns|cpu)$/, (word) => word.toUpperCase());

function itemsOf(key: string, value: unknown): readonly Item[] {
  if (Array.isArray(value) && value.some(isFields)) return value.flatMap((each) => itemsOf(key, each));
  if (!isFields(value)) return [{ text: inline(key, value) }];
  if (freeNames.has(key)) return Object.entries(value).map(([name, each]) => ({ text: `${name}=${inline("", each)}` }));
  const long = present(value).filter(([name]) => blocks.has(name));
  const text = inline(key, Object.fromEntries(Object.entries(value).filter(([name]) => !blocks.has(name))));
  if (long.length === 1 && long[0]![0] === "content") return [{ text, block: String(long[0]![1]) }];
  return [{ text }, ...long.map(([name, each]) => ({ text: wordsOf(name), block: String(each) }))];
}

function inline(key: string, value: unknown): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value === "number") return quantity(key, value);
  const inner = (name: string, each: unknown): string => (isFields(each) ? `(${inline(name, each)})` : inline(name, each));
  if (Array.isArray(value))
    return /^(command|entrypoint)$/.test(key) ? value.map(shellWord).join(" ") : value.map((each) => inner(key, each)).join(" ");
  if (!isFields(value)) return String(value);
  const pairs = freeNames.has(key)
    ? Object.entries(value).map(([name, each]) => `${name}=${inner("", each)}`)
    : present(value).map(([name, each]) => `${wordsOf(name)} ${inner(name, each)}`);
  return pairs.join(", ");
}

const timeUnits = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 });

/** Spelled as in a workload's file. */
function quantity(key: string, value: number): string {
  if (key.endsWith("Bytes")) return sizeText(value).replace(" ", "");
  if (key.endsWith("Millis")) return String(value / 1_000);
  if (key === "mode") return value.toString(8);
  if (!key.endsWith("Ms")) return String(value);
  if (value === 0) return "0s";
  // The largest unit that loses nothing.
  const [unit, ms] = timeUnits.find(([, each]) => value % each === 0) ?? ["ms", 1];
  return `${value / ms}${unit}`;
}

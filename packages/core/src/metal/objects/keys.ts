/**
 * The building blocks of the fleet file's Schema. One declaration of a key gives its stored type, how it is read from a file and written
 * back, its line in the reference, and its JSON Schema.
 */
import * as Schema from "effect/Schema";
import * as amounts from "../../config/toml/amounts.ts";
import type { Fault } from "../../config/toml/file.ts";
import { word, type KeyText, type Value as PlainValue } from "../../config/toml/keys.ts";
import { listOf } from "../../kernel/fields.ts";

export type { Fault };
export { choice, truth, whole, word } from "../../config/toml/keys.ts";

export const faultIf = (isWrong: boolean, path: Fault["path"], message: string, hint: string): readonly Fault[] =>
  isWrong ? [{ path, message, hint }] : [];

/** A type of value in a fleet file. Its `schema` describes the stored form, which may differ from the written one. */
export interface Value<A = unknown> extends PlainValue<A, A> {
  /** `read` turns the written form into the stored one, which `schema` then checks. `write` turns it back. */
  readonly read?: (written: unknown) => unknown;
  /** A better message than `rule` for what `read` gave. */
  readonly fault?: (read: unknown) => string | undefined;
  /** For a table: its keys, by their stored names. */
  readonly keys?: Keys;
  /** For a table: other names of keys whose value is a table, and how each entry of that is rewritten. */
  readonly aliases?: Readonly<
    Record<string, { readonly key: string; readonly entry: (name: string, written: unknown) => readonly [string, unknown] }>
  >;
  /** For a table whose keys are all valid: what is wrong with them together. */
  readonly check?: (stored: never) => readonly Fault[];
  /** For a table of several forms: the key that chooses, and the forms by its value. */
  readonly forms?: { readonly by: string; readonly tables: Readonly<Record<string, Value>> };
  /** For a list of tables. */
  readonly item?: Value;
}

export interface Key<A = unknown, Optional extends boolean = boolean> extends Value<A>, Omit<KeyText, "otherwise"> {
  readonly isOptional: Optional;
  /** What a file that leaves it out is read as. */
  readonly default?: unknown;
}
export type Keys = Readonly<Record<string, Key>>;

export type StoredOf<K extends Keys> = {
  readonly [N in keyof K as K[N]["isOptional"] extends true ? never : N]: K[N]["schema"]["Type"];
} & { readonly [N in keyof K as K[N]["isOptional"] extends true ? N : never]?: K[N]["schema"]["Type"] };

export const required = <A>(value: Value<A>, example: string, doc: string): Key<A, false> => ({
  ...value,
  example,
  doc,
  isOptional: false,
});
export const optional = <A>(value: Value<A>, example: string, doc: string): Key<A, true> => ({
  ...value,
  example,
  doc,
  isOptional: true,
});
/** A key that a file may leave out. `written` is its default, in the form that a file would have. What is stored always has the key. */
export const defaulted = <A>(value: Value<A>, written: unknown, example: string, doc: string): Key<A, false> => ({
  ...required(value, example, doc),
  default: written,
});

/**
 * Turns a stored name into the key of a file, in snake case and without its unit: "rootBytes" is `root`, and "diskPolicy" is `disk_policy`.
 */
export const fileKeyOf = (name: string): string =>
  name.replace(/(?:Bytes|Ms)$/, "").replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

export function table<const K extends Keys>(keys: K): Value<StoredOf<K>> {
  const fields = Object.entries(keys).map(
    ([name, { schema, isOptional }]) => [name, isOptional ? Schema.optionalKey(schema) : schema] as const,
  );
  return { schema: Schema.Struct(Object.fromEntries(fields)) as unknown as Schema.Codec<StoredOf<K>>, rule: "a table", keys };
}

/** Adds a check of the whole value. It also becomes part of the Schema, so commands and restores are refused by it as files are. */
export const withCheck = <A>(value: Value<A>, check: (stored: NoInfer<A>) => readonly Fault[]): Value<A> => ({
  ...value,
  schema: value.schema.check(Schema.makeFilter((stored: A) => check(stored)[0]?.message)),
  check,
});

export const oneFormOf = <const T extends Readonly<Record<string, Value>>>(
  by: string,
  tables: T,
): Value<T[keyof T]["schema"]["Type"]> => ({
  schema: Schema.Union(Object.values(tables).map(({ schema }) => schema)),
  rule: "a table",
  forms: { by, tables },
});

export const tables = <A>(item: Value<A>, max: number): Value<readonly A[]> => ({
  schema: listOf(item.schema, max),
  rule: `a list of at most ${max} tables`,
  json: { maxItems: max },
  item,
});

export const list = <A>(item: Value<A>, max: number): Value<readonly A[]> => ({
  schema: listOf(item.schema, max),
  rule: `a list of at most ${max}, each ${item.rule}`,
  json: { type: "array", items: item.json, maxItems: max },
  read: (written) => (Array.isArray(written) && item.read !== undefined ? written.map(item.read) : written),
});

/** Text that is stored in one spelling. `canonical` gives it, or null for what is wrong. */
export const spelled = (canonical: (text: string) => string | null, rule: string): Value<string> => ({
  schema: Schema.String.check(
    Schema.makeFilter((text) => (text.length <= 256 && canonical(text) === text ? undefined : `Expected ${rule}`)),
  ),
  rule,
  json: { type: "string" },
  read: (written) => (typeof written === "string" && written.length <= 256 ? canonical(written) : null),
});

export const objectName = word(
  /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/,
  "a name of 1 to 63 letters, digits and inner . _ -",
);

const readFromText = (amount: amounts.Amount, rule: string): Value<number> => ({
  ...amount,
  rule,
  json: { type: "string" },
  read: (written) => (typeof written === "string" ? amount.read(written) : null),
});

export const size = (leastMiB: number): Value<number> =>
  readFromText(amounts.size(leastMiB), `a size with its unit, at least ${leastMiB}MiB`);

export const duration = (minMs: number): Value<number> =>
  readFromText(amounts.duration(minMs, 86_400_000), `a time from ${amounts.timeText(minMs)} to 24h`);

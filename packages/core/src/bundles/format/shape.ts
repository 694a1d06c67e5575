/**
 * Strict readers of JSON and YAML values, which report every fault at once. The index, the settings of components, the spec and the lock
 * are made of them. They stand in for Schema because agents read indexes, and must not load Effect.
 */
import { isRecord } from "../../kernel/json.ts";
import { nearest } from "../../kernel/nearest.ts";

export type Path = readonly (string | number)[];

export interface Fault {
  readonly path: Path;
  readonly message: string;
  readonly hint?: string;
}

export interface Shape<A> {
  /** After a fault the result is undefined or partial, whatever its type says. */
  read(value: unknown, path: Path, faults: Fault[]): A;
  /** The keys of the mappings that it holds, for the test of the reference. */
  readonly keys?: Fields | undefined;
}

export type Fields = Readonly<Record<string, Shape<unknown>>>;
export type TypeOf<S> = S extends Shape<infer A> ? A : never;

/** A key that may be undefined is left out. */
export type RecordOf<F extends Fields> = {
  readonly [K in keyof F as undefined extends TypeOf<F[K]> ? never : K]: TypeOf<F[K]>;
} & { readonly [K in keyof F as undefined extends TypeOf<F[K]> ? K : never]?: Exclude<TypeOf<F[K]>, undefined> };

/** A YAML value without quotes. The key decides its type, so that `version: 1.10` stays 1.10 and `mode: 0644` stays octal. */
export class Unquoted {
  readonly text: string;
  constructor(written: string) {
    this.text = written;
  }
}

/** The value, or its first faults as one text. */
export function parseShape<A extends object>(shape: Shape<A>, value: unknown): A | string {
  const faults: Fault[] = [];
  const parsed = shape.read(value, [], faults);
  return faults.length === 0 ? parsed : faults.slice(0, 3).map(formatFault).join("; ");
}

export const formatPath = (path: Path): string =>
  path.map((part, at) => (typeof part === "number" ? `[${part}]` : `${at === 0 ? "" : "."}${part.slice(0, 80)}`)).join("");

export const formatFault = ({ path, message }: Fault): string => `${formatPath(path) || "it"} ${message}`;

/** `rule` completes "must be …". `convert` returns undefined for a value that breaks it. */
export const scalar = <A>(rule: string, convert: (value: unknown) => A | undefined): Shape<A> => ({
  read(value, path, faults) {
    const converted = value === undefined ? undefined : convert(value);
    if (converted !== undefined) return converted;
    const needsNoQuotes = typeof value === "string" && convert(new Unquoted(value)) !== undefined;
    const message = value === undefined ? `is missing: it must be ${rule}` : `must be ${rule}`;
    faults.push({ path, message, ...(needsNoQuotes && { hint: "write it without quotes" }) });
    return converted as A;
  },
});

function textIn(value: unknown): string | undefined {
  if (value instanceof Unquoted) return value.text;
  return typeof value === "string" ? value : undefined;
}

/** The length is checked before the pattern, which so never meets a long text. */
export const text = (pattern: RegExp, rule: string, charactersMax = 1_024): Shape<string> =>
  scalar(rule, (value) => {
    const found = textIn(value);
    return found !== undefined && found.length <= charactersMax && pattern.test(found) ? found : undefined;
  });

export const line = text(/^\P{Cc}+$/u, "one line of text");
export const content = text(/^[^\0]*$/, "text of at most 1 MiB", 1 << 20);
export const digest = text(/^sha256:[0-9a-f]{64}$/, "sha256: and 64 hexadecimal digits");
export const url = text(/^https?:\/\/[^\s/@#]+(?:\/[^\s#]*)?$/, "an http or https URL without a password");
export const relativePath = text(/^(?!(?:.*\/)?\.{0,2}(?:\/|$))\P{Cc}+$/u, "a relative path without . or ..");
export const absolutePath = text(/^\/(?!(?:.*\/)?\.{0,2}(?:\/|$))\P{Cc}+$/u, "an absolute path without . or ..");

export const choice = <const L extends readonly string[]>(...words: L): Shape<L[number]> =>
  scalar(words.length === 1 ? `${words[0]}` : `one of ${words.join(", ")}`, (value) =>
    words.find((word) => word === textIn(value)),
  );

export const whole = (least: number, most = Number.MAX_SAFE_INTEGER): Shape<number> =>
  scalar(`a whole number from ${least}${most === Number.MAX_SAFE_INTEGER ? " on" : ` to ${most}`}`, (value) => {
    const number = value instanceof Unquoted && /^(?:0|-?[1-9]\d*)$/.test(value.text) ? Number(value.text) : value;
    return typeof number === "number" && Number.isInteger(number) && number >= least && number <= most ? number : undefined;
  });

/** With the words of YAML 1.1, which people know from Ansible. */
export const truth: Shape<boolean> = scalar("true or false", (value) => {
  if (!(value instanceof Unquoted)) return typeof value === "boolean" ? value : undefined;
  return /^(?:true|yes|on)$/i.test(value.text) || (/^(?:false|no|off)$/i.test(value.text) ? false : undefined);
});

/** A number in JSON. In YAML it needs its leading zero: programs disagree on whether 644 is octal. */
export const fileMode: Shape<number> = scalar("an octal mode with a leading zero, such as 0644", (value) => {
  if (typeof value === "number") return Number.isInteger(value) && value >= 0 && value <= 0o7777 ? value : undefined;
  const digits = /^0o?([0-7]{3,4})$/.exec(textIn(value) ?? "")?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 8);
});

/** Left to a later reader. */
export const anything: Shape<unknown> = { read: (value) => value };

export function optional<A>(shape: Shape<A>): Shape<A | undefined>;
export function optional<A>(shape: Shape<A>, otherwise: NoInfer<A>): Shape<A>;
export function optional<A>(shape: Shape<A>, otherwise?: A): Shape<A | undefined> {
  return { keys: shape.keys, read: (value, path, faults) => (value === undefined ? otherwise : shape.read(value, path, faults)) };
}

/** A key that is known and cannot be honoured. */
export const refused = (why: string, hint: string): Shape<undefined> => ({
  read: (value, path, faults) => void (value !== undefined && faults.push({ path, message: `is not supported: ${why}`, hint })),
});

/** Beyond this, unknown keys are no longer told: finding the nearest known one for a million of them would take minutes. */
const faultsMax = 1_000;

export const isMapping = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isRecord(value) && !(value instanceof Unquoted);
const mapping = scalar("a mapping of keys to values", (value) => (isMapping(value) ? value : undefined));

/** Refuses unknown keys. A misspelt key is not also reported as missing under its right name. */
export const record = <F extends Fields>(keys: F): Shape<RecordOf<F>> => ({
  keys,
  read(value, path, faults) {
    const written = mapping.read(value, path, faults);
    if (!isMapping(value)) return written as RecordOf<F>;
    const known = Object.keys(keys);
    const misspelt = Object.keys(written).flatMap((name) => {
      if (known.includes(name) || faults.length > faultsMax) return [];
      const meant = nearest(name.slice(0, 80).toLowerCase(), known);
      const hint = meant === undefined ? `write one of ${known.join(", ")}` : `did you mean ${meant}?`;
      faults.push({ path: [...path, name], message: "is not a known key", hint });
      return meant ?? [];
    });
    const entries = Object.entries(keys)
      .filter(([name]) => name in written || !misspelt.includes(name))
      .map(([name, shape]) => [name, shape.read(written[name], [...path, name], faults)]);
    return Object.fromEntries(entries.filter(([, found]) => found !== undefined)) as RecordOf<F>;
  },
});

interface ListRules<A> {
  readonly least?: number;
  /** Default: 1,000. */
  readonly most?: number;
  /** No two entries may have the same. */
  readonly unique?: (entry: A) => string;
}

export const list = <A>(entry: Shape<A>, { least = 0, most = 1_000, unique }: ListRules<A> = {}): Shape<readonly A[]> => ({
  keys: entry.keys,
  read(value, path, faults) {
    const fits = Array.isArray(value) && value.length >= least && value.length <= most;
    const rule = `a list of ${least === 0 ? "at most" : `${least} to`} ${most} entries`;
    if (!fits) return scalar<readonly A[]>(rule, () => undefined).read(value, path, faults);
    const seen = new Set<string>();
    return value.map((written: unknown, at) => {
      const before = faults.length;
      const found = entry.read(written, [...path, at], faults);
      const name = faults.length === before ? unique?.(found) : undefined;
      if (name !== undefined && seen.size === seen.add(name).size)
        faults.push({ path: [...path, at], message: `repeats ${name}`, hint: "remove one of the two" });
      return found;
    });
  },
});

/** A mapping whose keys the user chooses. */
export const dictionary = <A>(key: Shape<string>, entry: Shape<A>, most = 1_000): Shape<Readonly<Record<string, A>>> => ({
  keys: entry.keys,
  read(value, path, faults) {
    const entries = Object.entries(isMapping(value) ? value : (mapping.read(value, path, faults) ?? {}));
    if (entries.length > most) faults.push({ path, message: `must have at most ${most} keys` });
    return Object.fromEntries(
      entries
        .slice(0, most)
        .map(([name, one]) => [key.read(name, [...path, name], faults), entry.read(one, [...path, name], faults)]),
    );
  },
});

/** Rules between keys, and conversions. `convert` runs only on a value without faults. The paths that it reports are relative. */
export const refine = <A, B>(
  shape: Shape<A>,
  convert: (value: A, fault: (path: Path, message: string, hint?: string) => void) => B,
): Shape<B> => ({
  keys: shape.keys,
  read(value, path, faults) {
    const before = faults.length;
    const found = shape.read(value, path, faults);
    if (faults.length > before) return undefined as B;
    return convert(found, (at, message, hint) => void faults.push({ path: [...path, ...at], message, ...(hint && { hint }) }));
  },
});

/** A mapping, or a text that stands for `{ KEY: text }`. */
export const shorthand = <A>(key: string, shape: Shape<A>): Shape<A> => ({
  keys: shape.keys,
  read: (value, path, faults) => shape.read(textIn(value) === undefined ? value : { [key]: value }, path, faults),
});

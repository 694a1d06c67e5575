/** The kinds of value in a cluster file, and how a table of keys becomes a Schema. A key's documentation is an annotation of its Schema. */
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import { between, matching } from "../kernel/fields.ts";
import type { KeyText } from "./toml/keys.ts";

/** The documentation of a key. The reference page shows it, and errors quote `rule` and `example`. */
export interface KeyDoc {
  readonly type: "text" | "whole number" | "true or false" | "list of texts" | "table";
  readonly doc: string;
  readonly rule: string;
  readonly example: string;
  /** The default in words, for a key that may be left out. */
  readonly default?: string;
  /** The only keys that may hold `${secrets:…}`, and that are never stored or shown. */
  readonly secret?: true;
  /** It names a secret of the cluster, which nodes resolve. */
  readonly staysReference?: true;
  /** `~` in it is the home folder of whoever runs the command; elsewhere than on this computer it has no meaning. */
  readonly path?: true;
  /** A wrong value may hold a password: errors do not repeat it. */
  readonly unshown?: true;
}

export const keyAnnotation = "aether/key";
export const sectionAnnotation = "aether/section";

export const annotateKey = <S extends Schema.Top>(schema: S, doc: KeyDoc): S =>
  schema.annotate({ [keyAnnotation]: doc }) as unknown as S;
export const section = <S extends Schema.Top>(schema: S, doc: string): S =>
  schema.annotate({ [sectionAnnotation]: doc }) as unknown as S;
export const orDefault = <S extends Schema.Top>(schema: S, value: S["Encoded"]) =>
  schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(value)));

type Value<S extends Schema.Top = Schema.Top> = Omit<KeyDoc, "doc" | "example" | "default"> & { readonly schema: S };

export function struct<K extends Readonly<Record<string, Value & KeyText>>>(keys: K) {
  const fields = Object.entries(keys).map(([name, { schema, otherwise, ...doc }]) => [
    name,
    annotateKey(schema, { ...doc, ...(otherwise !== null && { default: otherwise }) }),
  ]);
  return Schema.Struct(Object.fromEntries(fields) as { readonly [N in keyof K]: K[N]["schema"] });
}

export const optional = <S extends Schema.Top>(value: Value<S>) => ({ ...value, schema: Schema.optionalKey(value.schema) });
export const defaulted = <S extends Schema.Top>(value: Value<S>, written: S["Encoded"]) => ({
  ...value,
  schema: orDefault(value.schema, written),
});

/** A value of this type that `fits`. */
export const checked = <A>(type: KeyDoc["type"], schema: Schema.Codec<A>, fits: (value: A) => boolean, rule: string) => ({
  type,
  schema: schema.check(Schema.makeFilter((value: A) => fits(value) || `Expected ${rule}`)),
  rule,
});

export const choice = <const L extends readonly string[]>(words: L, rule: string) =>
  ({ type: "text", schema: Schema.Literals(words).annotate({ expected: rule }), rule }) as const;
export const text = (pattern: RegExp, rule: string) => ({ type: "text" as const, schema: matching(pattern, rule), rule });
export const optionalText = (pattern: RegExp, rule: string) => optional(text(pattern, rule));
export const whole = ([low, high]: readonly [number, number]) => ({
  type: "whole number" as const,
  schema: between(low, high),
  rule: `${low} to ${high}`,
});
export const truth = { type: "true or false", schema: Schema.Boolean, rule: "true or false" } as const;

/** A size or a duration, which is stored as it was written. */
export function optionalAmount(what: string, parse: (text: string) => number, low: string, high: string) {
  const fits = (written: string): boolean => parse(written) >= parse(low) && parse(written) <= parse(high);
  return optional(checked("text", Schema.String, fits, `${what} from ${low} to ${high}`));
}

/** What the reference says of a key that `withDefaultKeys` or `withMemberRoles` fills in. */
export const inNewCluster = (value: string): string => `${value} in a new cluster; a running one keeps what it has`;

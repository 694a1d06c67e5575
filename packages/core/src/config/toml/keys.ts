/** The key table: one declaration of a key gives its type, how it is read, the words of its errors, and its row in the reference. */
import * as Schema from "effect/Schema";
import { between, matching } from "../../kernel/fields.ts";
import { Labels } from "../../kernel/labels.ts";

/** A kind of value. Each kind of file adds what only its reader needs. */
export interface Value<A = unknown, Encoded = unknown> {
  readonly schema: Schema.Codec<A, Encoded>;
  /** Completes "must be …". */
  readonly rule: string;
  /** JSON Schema of what is written. Tables and lists have it from their parts. */
  readonly json?: Readonly<Record<string, unknown>>;
  /** For a value that is refused: a better hint than the key's example. */
  readonly remedy?: (written: unknown) => string | undefined;
  /** Turns the value back into the written one, where the two differ. */
  readonly write?: (value: never) => unknown;
}

export interface KeyText {
  /** As TOML. */
  readonly example: string;
  /** What holds when it is left out: TOML in backticks, or words. Null: it is required. */
  readonly otherwise: string | null;
  readonly doc: string;
}

export const key = <A, V = Value<A>>(
  value: V & Value<A>,
  example: string,
  otherwise: string | null,
  doc: string,
): V & KeyText => ({ ...value, example, otherwise, doc });

export const word = (pattern: RegExp, rule: string): Value<string, string> => ({
  schema: matching(pattern, rule),
  rule,
  json: { type: "string", pattern: pattern.source },
});

export const choice = <const L extends readonly string[]>(...words: L): Value<L[number], L[number]> => ({
  schema: Schema.Literals(words),
  rule: words.length === 1 ? `${words[0]}` : `one of ${words.join(", ")}`,
  json: { enum: words },
});

export const whole = (minimum: number, maximum: number): Value<number, number> => ({
  schema: between(minimum, maximum),
  rule: `a whole number from ${minimum} to ${maximum}`,
  json: { type: "integer", minimum, maximum },
});

export const truth: Value<boolean, boolean> = { schema: Schema.Boolean, rule: "true or false", json: { type: "boolean" } };

export const labels: Value<typeof Labels.Type, typeof Labels.Type> = {
  schema: Labels,
  rule: "a table of at most 64 texts, with lower-case keys",
  json: { type: "object", additionalProperties: { type: "string", maxLength: 128 }, maxProperties: 64 },
};

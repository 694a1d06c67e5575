/** The kinds of value in a workload file: how each is decoded, and its rule in words. */
import * as Schema from "effect/Schema";
import * as SchemaGetter from "effect/SchemaGetter";
import { GroupName } from "../../../kernel/labels.ts";
import * as amounts from "../../../config/toml/amounts.ts";
import type { Value as PlainValue } from "../../../config/toml/keys.ts";
import { between, listOf, matching, text } from "../../../kernel/fields.ts";
import { parseCpuMillis, sizeNote } from "../../../kernel/text/parse-amount.ts";
import { splitZone } from "../cron.ts";
import { Name, UnicastMac, User } from "./stored-values.ts";

export { choice, labels, truth, whole } from "../../../config/toml/keys.ts";

export interface Value<A> extends PlainValue<A> {
  /** For a valid value: why it may surprise. It completes `KEY = VALUE …`. */
  readonly note?: (written: unknown) => string | undefined;
  /** It may refer to the instance, as by `${ports:…}`. */
  readonly refers?: true;
  /** It runs inside the instance, and may hold `${secrets:…}`. */
  readonly isCommand?: true;
}

export const value = <A>(schema: Schema.Codec<A, unknown>, rule: string): Value<A> => ({ schema, rule });

/** A schema that converts in one direction only. `write` is the way back. */
const converted = <A, B>(from: Schema.Codec<A, unknown>, to: Schema.Codec<B>, convert: (written: A) => B) =>
  from.pipe(Schema.decodeTo(to, { decode: SchemaGetter.transform(convert), encode: SchemaGetter.forbidden(() => "read only") }));

export const oneOf = <const L extends readonly string[]>(schema: Schema.Literals<L>): Value<L[number]> =>
  value(schema, `one of ${schema.literals.join(", ")}`);
export const textValue = (charsMax: number) => value(text(charsMax), `text of at most ${charsMax} characters`);
export const names = (item: Schema.Codec<string>, max: number) => value(listOf(item, max), `a list of at most ${max} names`);

export const name = value(Name, "1 to 40 lower-case letters, digits and inner hyphens, a letter first");
export const isName = Schema.is(Name);
export const user = value(User, "a text: USER or USER:GROUP, by name or number");
export const group = value(GroupName, "1 to 63 letters, digits and inner . _ -");
export const location = value(matching(/^\P{Cc}{1,1024}$/u, "one line"), "one line of text");

/** "./data/" is "data". */
export const path = value(
  converted(text(1_024), Schema.String, (written) => written.replace(/^\.\/(?=[^/])|(?<=.)\/$/g, "")),
  "a path",
);

export const cores: Value<number> = {
  schema: converted(Schema.Union([Schema.Number, Schema.String]), between(10, 10_000_000), (written) =>
    Math.round(parseCpuMillis(String(written))),
  ),
  rule: "a number from 0.01 to 10000",
  write: (millis: number) => millis / 1_000,
};

/** The reader of workload files asks only the Schema, so the Schema itself must convert the written text. */
const decodedFromText = ({ schema, read, rule, remedy, write }: amounts.Amount): Value<number> => ({
  schema: converted(Schema.String, schema, read),
  rule,
  remedy,
  write,
});

export const size = (leastMiB: number): Value<number> => ({ ...decodedFromText(amounts.size(leastMiB)), note: sizeNote });

/** The amount, or "none", which is stored as 0. */
export function orNone(amount: Value<number>): Value<number> {
  const none = converted(Schema.Literal("none"), Schema.Number, () => 0);
  return {
    ...amount,
    schema: Schema.Union([none, amount.schema]),
    rule: `${amount.rule}, or "none"`,
    write: (stored: number) => (stored === 0 ? "none" : amount.write?.(stored as never)),
  };
}

/** The amount, or `false`, which is stored as 0. */
export function orFalse(amount: Value<number>): Value<number> {
  return {
    ...amount,
    schema: Schema.Union([converted(Schema.Literal(false), Schema.Number, () => 0), amount.schema]),
    rule: `${amount.rule}, or false`,
    write: (stored: number) => (stored === 0 ? false : amount.write?.(stored as never)),
  };
}

/** "0s", or a time of this range. */
export const zeroOrDuration = (minMs: number, maxMs: number): Value<number> => {
  const range = amounts.duration(minMs, maxMs);
  return decodedFromText({ ...range, schema: Schema.Union([Schema.Literal(0), range.schema]), rule: `"0s", or ${range.rule}` });
};

export const duration = (minMs: number, maxMs = 86_400_000): Value<number> => decodedFromText(amounts.duration(minMs, maxMs));

/** Any short text is accepted here. The rules of the spec check that it is a schedule. */
export const schedule: Value<string> = {
  ...textValue(200),
  rule: "a schedule of at most 200 characters",
  note: (written) =>
    /^(?:\S+\s+){5}\*$/.test(splitZone(String(written))[1].trim())
      ? "has six fields, so the first is seconds. In Nomad the last would be the year: for that meaning, leave it out"
      : undefined,
};

/** File permissions. They must be a text: as numbers, 400 and 0o620 are equal, so what was meant could not be told. */
export const mode: Value<number> = {
  schema: converted(matching(/^0?[0-7]{3}$/, "octal"), Schema.Number, (written) => Number.parseInt(written, 8)),
  rule: "three octal digits in quotes",
  write: (bits: number) => bits.toString(8).padStart(3, "0"),
};

/** A folder can also have the bits setgid and sticky. */
export const folderMode: Value<number> = {
  ...mode,
  schema: converted(matching(/^[0-3]?[0-7]{3}$/, "octal"), Schema.Number, (written) => Number.parseInt(written, 8)),
  rule: "three octal digits in quotes, after a 2 for setgid, a 1 for sticky or a 3 for both",
};

/** A shell's completion ends a folder's name with a slash. */
export const folders = (max: number): Value<readonly string[]> =>
  value(
    converted(listOf(text(255), max), Schema.Array(Schema.String), (paths) => paths.map((each) => each.replace(/\/$/, ""))),
    `a list of at most ${max} folders`,
  );

/** A MAC address with colons, with hyphens or without separators, as VMware, VirtualBox and Windows write it. */
export const mac = value(
  converted(matching(/^[0-9a-f]{2}(?:[:-]?[0-9a-f]{2}){5}$/i, "a MAC address"), UnicastMac, (written) =>
    written.toLowerCase().replaceAll(/(\w\w)[:-]?(?!$)/g, "$1:"),
  ),
  "a unicast MAC address",
);

const Words = listOf(text(16_384), 256);
export const referring = <A>(plain: Value<A>): Value<A> => ({ ...plain, refers: true });

export const inInstance = <A>(words: Value<A>): Value<A> => ({ ...words, refers: true, isCommand: true });

export const commandWithoutSecrets = referring(
  value(
    Schema.Union([Words, converted(matching(/\S/, "a command"), Words, (script) => ["/bin/sh", "-c", script])]),
    "a list of at most 256 texts, or one text, each of at most 16384 characters",
  ),
);

export const command = inInstance(commandWithoutSecrets);

export const locations = value(
  Schema.Union([listOf(location.schema, 16), converted(location.schema, listOf(Schema.String, 1), (one) => [one])]),
  "a path, or a list of at most 16",
);

/** A whole number counts as its digits. */
export const textTable = (item: Schema.Codec<string>, rule: string) =>
  value(Schema.Record(Schema.String, converted(Schema.Union([Schema.String, Schema.Int]), item, String)), rule);

export const headers = textTable(text(4_096), "a table of texts");

export const variables = value(
  Schema.Record(Schema.String, converted(Schema.Union([Schema.String, Schema.Int, Schema.Boolean]), text(32_768), String)),
  "a table of whole numbers, true, false and texts of at most 32768 characters",
);

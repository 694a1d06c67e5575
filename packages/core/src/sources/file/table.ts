/** What the tables of tables.ts are made of. */
import * as Schema from "effect/Schema";
import { durationText } from "../../config/backup-settings.ts";
import { between } from "../../kernel/fields.ts";
import type { TableKind } from "../../metal/fleet-file/kinds.ts";
import { duration, oneFormOf, optional, required, table, word, type Key, type Value } from "../../metal/objects/keys.ts";

/** The keys of a table need not be the fields of the stored spec. Each function takes what the other gives. */
export interface ObjectTable extends TableKind {
  readonly toSpec: (keys: object) => unknown;
  readonly fromSpec: (spec: unknown) => object;
}

export const defineTable = <K, S>(
  declared: Omit<TableKind, "value"> & { value: Value<K>; toSpec: (keys: K) => S; fromSpec: (spec: NoInfer<S>) => object },
): ObjectTable => declared as unknown as ObjectTable;

export const lowerName = word(
  /^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/,
  "a name of 1 to 40 lower-case letters, digits and inner hyphens",
);

export const plain = <A>(schema: Schema.Codec<A>, rule: string): Value<A> => ({ schema, rule, json: { type: "string" } });

export const texts = (schema: Schema.Codec<readonly string[]>, rule: string): Value<readonly string[]> => ({
  schema,
  rule: `a list of ${rule}`,
  json: { type: "array", items: { type: "string" } },
});

export const time = (minMs: number, maxMs: number): Value<number> => ({
  ...duration(minMs),
  schema: between(minMs, maxMs),
  rule: `a time from ${minMs === 0 ? "0s" : durationText(minMs)} to ${durationText(maxMs)}`,
});

export const certificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Everybody who reads the log reads it, so a private key beside the certificates is refused. read.ts takes them from a file, too. */
export const authority: Key = optional(
  plain(
    Schema.String.check(
      Schema.makeFilter((pem) => pem.length <= 16_384 && pem !== "" && pem.replaceAll(certificate, "").trim() === ""),
    ),
    "certificates as PEM, or the path of a file with them",
  ),
  '"./ca.pem"',
  "Checks the server's certificate, in place of the system's authorities.",
);

/** For each field of a stored Schema: its whole key, or the words for one that is written as the text that is stored. */
export type FieldTexts = Readonly<Record<string, Key | readonly [example: string, rule: string, doc: string]>>;

type Struct = { readonly fields: Schema.Struct.Fields };

/** The table of a struct, or of a union of structs that `type` chooses from. `more` are further keys of each. */
export function formsOf(
  schema: Struct | { readonly members: readonly Struct[] },
  words: FieldTexts,
  more: FieldTexts = {},
): Value {
  if ("members" in schema) {
    const typeOf = ({ fields }: Struct): string => (fields["type"] as Schema.Literal<string>).literal;
    return oneFormOf("type", Object.fromEntries(schema.members.map((member) => [typeOf(member), formsOf(member, words, more)])));
  }
  const keys = Object.entries(schema.fields).map(([name, field]): [string, Key] => {
    const given = words[name];
    const isOptional = field.ast.context?.isOptional === true;
    if (given === undefined) throw new Error(`the field ${name} has no key`);
    if ("schema" in given) return [name, given];
    const inner = (isOptional ? (field as Schema.optionalKey<Schema.Top>).schema : field) as Schema.Codec<unknown>;
    const choices = listChoices(inner);
    const value = { ...plain(inner, given[1]), ...(choices !== undefined && { json: { enum: choices } }) };
    return [name, (isOptional ? optional : required)(value, given[0], given[2])];
  });
  return table({ ...Object.fromEntries(keys), ...(more as Readonly<Record<string, Key>>) });
}

/** The values of a schema that allows only fixed ones. */
function listChoices(schema: Schema.Codec<unknown>): unknown {
  if ("literal" in schema) return [schema.literal];
  return "literals" in schema ? schema.literals : undefined;
}

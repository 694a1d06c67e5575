/** Structural schemas, which are the part of OpenAPI that a CRD may have. */
import { isDeepStrictEqual } from "node:util";
import * as Schema from "effect/Schema";
import type { Key, Keys } from "@aether/core/internal/workloads/file/schema";
import { demandsOfKey } from "./value-rules.ts";

export type Json = Readonly<Record<string, unknown>>;
export type Properties = Readonly<Record<string, Json>>;

/** What definitions.ts makes a CRD of. */
export interface Definition {
  readonly about: string;
  readonly shortName?: string;
  readonly isGlobal?: true;
  readonly spec?: Json;
  /** Besides the conditions, which a kind with `columns` has. */
  readonly status?: Properties;
  /** JSON paths by heading. A heading that ends with "+" is only for `-o wide`. */
  readonly columns?: Readonly<Record<string, string>>;
  readonly subresources?: Json;
}

export const text = (description: string, more: Json = {}): Json => ({ type: "string", description, ...more });
export const whole = (description: string, more: Json = {}): Json => ({ type: "integer", description, ...more });
export const truth = (description: string): Json => ({ type: "boolean", description });
export const listOf = (items: Json, more: Json = {}): Json => ({ type: "array", items, ...more });
export const textMap = (description: string): Json => ({ type: "object", description, additionalProperties: { type: "string" } });
export const table = (properties: Properties, more: Json = {}): Json => ({ type: "object", properties, ...more });
export const rule = (expression: string, message: string): Json => ({
  "x-kubernetes-validations": [{ rule: expression, message }],
});
export const keyedBy = (key: string): Json => ({ "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [key] });

export const camelCase = (name: string): string => name.replaceAll(/_([a-z])/g, (_all, letter: string) => letter.toUpperCase());
export const snakeCase = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/** Of keys of a workload file. */
export const propertiesOf = (keys: Keys): Properties =>
  Object.fromEntries(
    Object.entries(keys).map(([name, key]) => [
      camelCase(name),
      { ...fromKey(key), ...demandsOfKey(key), description: describe(key) },
    ]),
  );

export const fromSchema = (schema: Schema.Top): Json => structural(Schema.toJsonSchemaDocument(Schema.toEncoded(schema)).schema);

const fromKey = ({ json, schema }: Key): Json => (json === undefined ? fromSchema(schema) : structural(json));

const describe = ({ doc, otherwise }: Key): string => plainText(otherwise === null ? doc : `${doc} Default: ${otherwise}.`);

/** Without links, with keys as objects spell them, and without `${`, which clusterctl would take for a variable of its own. */
export const plainText = (markdown: string): string =>
  markdown
    .replaceAll(/\[([^[\]]+)\]\([^)]*\)/g, "$1")
    .replaceAll(/`([a-z_]+)`/g, (_all, name: string) => camelCase(name))
    .replaceAll(/[`$]/g, "");

const kept = ["enum", "minimum", "maximum", "maxLength", "maxItems", "maxProperties"];

/**
 * A field has one type, so of several spellings the first counts, and a number may be a text. Patterns are dropped, because the server has
 * another dialect of them: value-rules.ts has the common ones, and the operator checks every value again.
 */
function structural(json: Json): Json {
  const { anyOf, items, additionalProperties, type = "string" } = json as Readonly<Record<string, Json | undefined>>;
  if (Array.isArray(anyOf)) {
    const [first = {}] = anyOf as readonly Json[];
    // Such as a time, or false for none. A field without a type takes both.
    if (isDeepStrictEqual(first["enum"], [false])) return { "x-kubernetes-preserve-unknown-fields": true };
    if (first["type"] === "number")
      return { anyOf: [{ type: "integer" }, { type: "string" }], "x-kubernetes-int-or-string": true };
    return first["type"] === "string" ? { type: "string" } : structural(first);
  }
  return {
    type,
    ...Object.fromEntries(Object.entries(json).filter(([name]) => kept.includes(name))),
    ...(items && { items: structural(items) }),
    ...(additionalProperties && { additionalProperties: structural(additionalProperties) }),
  };
}

/** From stored objects back to what a person writes: TOML, JSON, or a Nix attribute set. */
import { stringify } from "smol-toml";
import { fileKeyOf, type Value } from "../objects/keys.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { isTable } from "../../config/toml/file.ts";
import { allKinds, kinds, specsIn, type FleetSpec, type Kind } from "./kinds.ts";

export const exportFormats = ["toml", "json", "nix"] as const;
export type ExportFormat = (typeof exportFormats)[number];

/** Keys that have their default are left out. */
export function exportFleet(fleet: FleetSpec, format: ExportFormat): string {
  const filled = allKinds.filter((kind) => specsIn(fleet, kind).length > 0);
  const objects = (kind: Kind) =>
    Object.fromEntries(specsIn(fleet, kind).map(([name, spec]) => [name, writeTable(kinds[kind].value, spec, false)]));
  const tree = Object.fromEntries(filled.map((kind) => [fileKeyOf(kind), objects(kind)]));
  if (format === "json") return `${JSON.stringify(tree, null, 2)}\n`;
  if (format === "nix") return `${nix(tree, "")}\n`;
  // An empty file could not be applied again.
  return filled.length === 0 ? "[classes]\n" : `${stringify(tree).trimEnd()}\n`;
}

/** The object as dotted keys, each with its value in TOML. */
export const flattenSpec = (kind: Kind, spec: object, withDefaults: boolean): ReadonlyMap<string, string> =>
  flattenTable(writeTable(kinds[kind].value, spec, withDefaults));

export const flattenTable = (table: unknown): ReadonlyMap<string, string> => new Map(flattened(table, []));

/** A stored value as a file has it. */
export function writeTable({ forms, item, keys, write }: Value, stored: unknown, withDefaults: boolean): unknown {
  if (Array.isArray(stored)) return item === undefined ? stored : stored.map((entry) => writeTable(item, entry, withDefaults));
  if (!isTable(stored)) return write === undefined ? stored : write(stored as never);
  const known = keys ?? forms?.tables[String(stored[forms.by])]?.keys;
  if (known === undefined) return Object.fromEntries(Object.entries(stored).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  const entries = Object.entries(known).flatMap(([name, key]) => {
    const value = stored[name] === undefined ? undefined : writeTable(key, stored[name], withDefaults);
    return value === undefined || (!withDefaults && isSameJson(value, key.default)) ? [] : [[fileKeyOf(name), value] as const];
  });
  return Object.fromEntries(entries);
}

function flattened(value: unknown, path: readonly string[]): readonly (readonly [string, string])[] {
  if (!isTable(value) || (path.length > 0 && Object.keys(value).length === 0))
    return [[path.map(tomlKey).join("."), inlineToml(value)]];
  return Object.entries(value).flatMap(([key, inner]) => flattened(inner, [...path, key]));
}

export const tomlKey = (key: string): string => (/^[\w-]+$/.test(key) ? key : JSON.stringify(key));

export function inlineToml(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inlineToml).join(", ")}]`;
  if (!isTable(value)) return JSON.stringify(value);
  const pairs = Object.entries(value).map(([key, inner]) => `${tomlKey(key)} = ${inlineToml(inner)}`);
  return pairs.length === 0 ? "{}" : `{ ${pairs.join(", ")} }`;
}

function nix(value: unknown, indent: string): string {
  const inner = `${indent}  `;
  const block = (open: string, lines: readonly string[], close: string) =>
    lines.length === 0 ? `${open} ${close}` : `${open}\n${lines.map((line) => `${inner}${line}\n`).join("")}${indent}${close}`;
  if (Array.isArray(value))
    return block(
      "[",
      value.map((item) => nix(item, inner)),
      "]",
    );
  if (isTable(value))
    return block(
      "{",
      Object.entries(value).map(([key, item]) => `${nixName(key)} = ${nix(item, inner)};`),
      "}",
    );
  return typeof value === "string" ? nixString(value) : JSON.stringify(value);
}

/** No stored text has a control character. A lone $ is escaped too, so that no run of them hides an interpolation. */
const nixString = (text: string): string => `"${text.replaceAll(/["\\$]/g, "\\$&")}"`;
const nixKeyword = /^(?:assert|else|if|in|inherit|let|or|rec|then|with)$/;
const nixName = (name: string): string => (/^[A-Za-z_][\w-]*$/.test(name) && !nixKeyword.test(name) ? name : nixString(name));

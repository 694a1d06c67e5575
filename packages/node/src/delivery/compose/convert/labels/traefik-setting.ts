/**
 * Traefik reads flags, variables, labels and files into one kind of tree (https://github.com/traefik/paerser). The case of a field does not
 * count, but that of a name does, such as a middleware's.
 */
import { unknownSetting } from "./claim.ts";
import type { Pair } from "./proxy-container.ts";

export interface Setting {
  readonly name: string;
  /** With the names above it, for messages. */
  readonly key: string;
  /** A list has commas. */
  value: string;
  readonly children: Setting[];
}

const keyBelow = (key: string, name: string): string => (key === "" ? name : `${key}.${name}`);
const findField = (setting: Setting | undefined, name: string): Setting | undefined =>
  setting?.children.find((each) => each.name.toLowerCase() === name.toLowerCase());

/** The names have dots. */
export function treeOfPairs(pairs: Iterable<Pair>): Setting {
  const root: Setting = { name: "", key: "", value: "", children: [] };
  for (const [key, value] of pairs) {
    let setting = root;
    for (const name of key.split(".")) {
      const known = findField(setting, name);
      const next = known ?? { name, key: keyBelow(setting.key, name), value: "", children: [] };
      if (known === undefined) setting.children.push(next);
      setting = next;
    }
    setting.value = value;
  }
  return root;
}

/** Of a parsed file. */
export function treeOfDocument(document: unknown, name = "", key = ""): Setting {
  if (typeof document === "string" || typeof document === "number" || typeof document === "boolean")
    return { name, key, value: String(document), children: [] };
  if (Array.isArray(document) && document.every((item) => typeof item !== "object"))
    return { name, key, value: document.join(","), children: [] };
  const children = Object.entries(document ?? {}).map(([field, value]) => treeOfDocument(value, field, keyBelow(key, field)));
  return { name, key, value: "", children };
}

export const settingAt = (setting: Setting | undefined, path: string): Setting | undefined =>
  path.split(".").reduce(findField, setting);
export const valueAt = (setting: Setting | undefined, path: string): string | undefined => settingAt(setting, path)?.value;
export const childrenAt = (setting: Setting | undefined, path: string): readonly Setting[] =>
  settingAt(setting, path)?.children ?? [];
export const listAt = (setting: Setting | undefined, path: string): readonly string[] =>
  (valueAt(setting, path) ?? "").split(",").flatMap((each) => each.trim() || []);

/** A section such as `tls`, unless it is absent or switched off. Any value but "true" does that, also "1". */
export function sectionAt(setting: Setting | undefined, path: string): Setting | undefined {
  const section = settingAt(setting, path);
  return /^(?:true)?$/i.test(section?.value ?? "") ? section : undefined;
}

/** As Go's `strconv.ParseBool`. */
export function switchAt(setting: Setting | undefined, path: string): boolean | undefined {
  const found = settingAt(setting, path);
  if (found === undefined) return undefined;
  if (/^(?:1|t|T|true|True|TRUE)$/.test(found.value)) return true;
  if (/^(?:0|f|F|false|False|FALSE)$/.test(found.value)) return false;
  throw unknownSetting(found.key);
}

const listLeaves = (setting: Setting): readonly Setting[] =>
  setting.children.flatMap((each) => (each.children.length === 0 ? each : listLeaves(each)));
const pathBelow = (top: Setting, { key }: Setting): string => key.slice(top.key === "" ? 0 : top.key.length + 1).toLowerCase();

/** Throws for the first setting below `top` whose path, in lower case, is not `known`. */
export function requireKnown(top: Setting | undefined, known: RegExp): void {
  const unknown = top && listLeaves(top).find((leaf) => !known.test(pathBelow(top, leaf)));
  if (unknown !== undefined) throw unknownSetting(unknown.key);
}

/** Each word is a pattern for a path, in which a dot is a dot, and a last `*` stands for whatever follows. */
export function knownPaths(...lines: readonly string[]): RegExp {
  const patterns = lines
    .flatMap((line) => line.split(" "))
    .map((word) => word.replaceAll(".", "\\.").replace(/\*$/, "(?:[.[].*)?"));
  return new RegExp(`^(?:${patterns.join("|")})$`);
}

/** Traefik drops a router or middleware that is defined twice in different ways. */
export function areAlike(definitions: readonly Setting[]): boolean {
  const print = (top: Setting): string =>
    listLeaves(top)
      .map((leaf) => `${pathBelow(top, leaf)}=${leaf.value}`)
      .toSorted()
      .join("\n");
  return new Set(definitions.map(print)).size <= 1;
}

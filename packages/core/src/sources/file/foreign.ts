/**
 * Tells other tools' JSON and TOML files from Aether's, among the files of a folder. A file that somebody has named is always read.
 *
 * To skip a file of Aether's would prune its objects, so a file in doubt is read, and refused for its faults:
 *
 * | its name | it is another tool's if |
 * |---|---|
 * | is well known, such as package.json | it has a key that no file of Aether's has, or does not parse |
 * | is any other | it parses, has keys, and none of them is Aether's or nearly so |
 */
import { parse } from "smol-toml";
import { applicationKeys } from "../../delivery/blueprint/schema.ts";
import { isRecord } from "../../kernel/json.ts";
import { nearest } from "../../kernel/nearest.ts";
import { sections, topKeys } from "../../workloads/file/schema.ts";
import type { Named } from "../object/object.ts";
import { keysOfFiles } from "./file-kinds.ts";

export interface ForeignFile {
  readonly file: string;
  /** Empty for a file that was too large to read. */
  readonly text: string;
}

const wellKnownJson = `package package-lock npm-shrinkwrap [jt]sconfig(?:\\..+)? deno jsr composer renovate vercel turbo nx lerna biome angular
  nest-cli firebase railway app manifest devcontainer global appsettings(?:\\..+)? launchSettings CMakePresets vcpkg`;
const wellKnownToml = `Cargo rust-toolchain rustfmt clippy deny pyproject poetry uv ruff pdm pixi netlify fly wrangler railway nixpacks hugo book
  mise bunfig cliff REUSE`;
const anyOf = (names: string): string => names.split(/\s+/).join("|");
const wellKnownName = new RegExp(`(?:^|/)(?:(?:${anyOf(wellKnownJson)})\\.json|(?:${anyOf(wellKnownToml)})\\.toml)$`);

const keysOf = (...kinds: readonly string[]): readonly string[] => kinds.join(" ").split(" ");
/** The keys that tell a file's kind. */
const kindKeys = keysOf(...Object.values(keysOfFiles));
const jsonKeys = new Set(keysOf(keysOfFiles["fleet file"], keysOfFiles["cluster file"]));
const tomlKeys = new Set([
  ...kindKeys,
  ...Object.keys({ ...topKeys, ...sections, ...applicationKeys }),
  ...keysOf("id scaling security"),
]);

export const hasWellKnownName = (file: string): boolean => wellKnownName.test(file);

/** Lock files are often larger than all that is read of a folder. */
export const isForeignBySize = (file: string, bytes: number): boolean => hasWellKnownName(file) && bytes > 256 * 1024;

export function isForeign({ file, text }: ForeignFile): boolean {
  const isJson = /\.json$/i.test(file);
  const value = parseLoosely(text, isJson);
  // A generator that fails leaves an empty or cut file. Only under a well-known name may that be a dialect, as tsconfig.json with comments.
  if (value === undefined) return hasWellKnownName(file);
  if (!isRecord(value)) return Array.isArray(value) && value.length > 0;
  const keys = Object.keys(value).filter((key) => key !== "$schema");
  if ("cluster" in value) return false;
  if (hasWellKnownName(file)) return keys.some((key) => !(isJson ? jsonKeys : tomlKeys).has(key));
  const mayBeOurs = (key: string): boolean =>
    (!isJson && tomlKeys.has(key)) || nearest(key.toLowerCase(), kindKeys) !== undefined;
  return keys.length > 0 && !keys.some(mayBeOurs);
}

function parseLoosely(text: string, isJson: boolean): unknown {
  try {
    return isJson || /^\s*\{/.test(text) ? JSON.parse(text) : parse(text);
  } catch {
    return undefined;
  }
}

export const noteForeign = (files: readonly ForeignFile[]): readonly string[] =>
  files.length === 0 ? [] : [`left out as files of other tools: ${files.map(({ file }) => file).join(", ")}`];

/**
 * The skipped file that may have been meant to declare this object, because its name or its text has the object's name. Such an object is not
 * pruned without a person.
 */
export function findMention(files: readonly ForeignFile[], { kind, name }: Named): string | undefined {
  // Workloads and blueprints are never JSON, so the package.json of an application says nothing about it.
  const mayBeJson = kind !== "workload" && kind !== "application";
  const isWord = new RegExp(`(?<![\\w-])${RegExp.escape(name)}(?![\\w-])`);
  const candidates = files.filter(({ file }) => mayBeJson || !/\.json$/i.test(file));
  return candidates.find(({ file, text }) => isWord.test(file.replace(/^.*\//, "")) || isWord.test(text))?.file;
}

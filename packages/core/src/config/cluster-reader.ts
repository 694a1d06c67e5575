/**
 * Resolves the references of a parsed cluster file, and explains its wrong keys. A fault's `hint` is what would be right.
 *
 * cluster-file.ts calls the reader in this order:
 * 1. `resolveReferences` fills in `${env:…}`, `${secrets:…}` and `~`, and takes the quotes off numbers and truth values.
 * 2. The Schema of the whole file decodes the result. The Schema alone decides whether keys and values are right.
 * 3. Only if the Schema refuses, `reportWrongKeys` finds out why. Unknown keys are reported first, and then missing and wrong ones, because
 *    a key is not reported as missing if an unknown key anywhere in the file was meant to be it.
 *
 * No fault repeats a value that came from a reference or that may hold a secret.
 */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import * as SchemaIssue from "effect/SchemaIssue";
import { nearest } from "../kernel/nearest.ts";
import { unquoted } from "../kernel/text/parse-amount.ts";
import { headerOf, isListSection, sections, structs } from "./cluster-schema.ts";
import type { KeyDoc } from "./cluster-values.ts";
import type { Path } from "./toml/positions.ts";
import { replaceReferences, type ReferenceSources } from "./references.ts";
import { isTable, type Table } from "./toml/file.ts";
import { exampleHint, TableReader } from "./toml/reader.ts";

type Field = Schema.Codec<unknown, unknown>;
type Section = { readonly fields: Readonly<Record<string, Field>> };

/** A key or section that is missing or wrong. */
interface RefusedKey {
  readonly path: Path;
  /** What the key's Schema expects. Absent for a section, and for a missing key. */
  readonly expected?: string;
}

const requiredSections: readonly unknown[] = ["cluster", "cloud"];
/** A wrong value is repeated in its fault only up to this length, as JSON. */
const shownCharsMax = 64;

export class ClusterReader extends TableReader<Section | Field> {
  /** The text of every value that had references, by key. */
  readonly references: Record<string, string> = {};
  /** The keys and sections that an unknown key was most likely meant to be. */
  readonly #meantKeys = new Set<string>();
  /** These wait until all unknown keys have been seen. */
  readonly #refusedKeys: RefusedKey[] = [];
  /** The file as it was written, with its references. */
  readonly #tree: Table;
  readonly #sources: ReferenceSources;

  constructor(tree: Table, sources: ReferenceSources) {
    super();
    this.#tree = tree;
    this.#sources = sources;
  }

  /** A copy of the tree with every reference replaced. A reference that cannot be resolved is a fault of its key. */
  resolveReferences(): Table {
    return this.#resolve(this.#tree, []) as Table;
  }

  /** Adds a fault for each unknown, missing or wrong key. A key whose reference has a fault already gets no second one. */
  reportWrongKeys(resolved: Table): void {
    // For each table, `readTable` calls `refuseUnknown` for its unknown keys, and then `readValue` or `readAbsent` for each known one.
    this.readTable(resolved, structs, []);
    for (const { path, expected = "" } of this.#refusedKeys) {
      if (this.hasFault(path.join("."))) continue;
      // Faults describe what the file says, and not what its references gave.
      const written = valueAt(this.#tree, path);
      if (written === undefined) this.#reportMissing(path);
      else this.#reportWrongValue(path, written, expected);
    }
  }

  hasFault(key: string): boolean {
    return this.faults.some(({ path }) => path.join(".") === key);
  }

  /** Whether an unknown key was meant to be this one. A misspelling in one entry of [[hosts]] counts for all its entries. */
  isMisspelt(path: Path): boolean {
    return this.#meantKeys.has(withoutEntry(path).join("."));
  }

  // Step 1: references

  #resolve(value: unknown, path: Path): unknown {
    // No key takes a date, but the Schema would take one for a table without keys. NaN fits nowhere; the fault names what was written.
    if (value instanceof Date) return Number.NaN;
    // "5" counts as 5, and "true" as true. The quotes come off before references are replaced, so `${env:…}` never gives a number.
    const type = findKeyDoc(path)?.type;
    const takesQuotedForm = type === "whole number" || type === "true or false";
    if (takesQuotedForm && hasType[type](unquoted(value))) return unquoted(value);
    if (typeof value === "string") return this.#resolveText(value, path);
    if (Array.isArray(value)) return value.map((item, index) => this.#resolve(item, [...path, index]));
    if (!isTable(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, this.#resolve(item, [...path, name])]));
  }

  #resolveText(written: string, path: Path): string {
    if (findKeyDoc(path)?.staysReference === true) return written;
    const key = path.join(".");
    const { text, secret: usesSecret, env: usesEnvironment, faults } = replaceReferences(written, this.#sourcesFor(key));
    for (const { message, expected } of faults) this.fault(path, message, expected);
    // An unknown key has no documentation. It is refused later as unknown, whatever it holds.
    const doc = findKeyDoc(path) ?? findContainerDoc(path);
    if (usesSecret && doc !== undefined && doc.secret !== true)
      this.fault(path, `${key} is stored and shown, so it cannot hold a secret`, "plain text or ${env:NAME}");
    if (usesSecret || usesEnvironment) this.references[key] = written;
    // Only "~" and "~/…" count, not "~user". The tilde may also have come from a reference.
    const startsAtHome = doc?.path === true && /^~(?:\/|$)/.test(text);
    return startsAtHome ? this.#expandHome(text, path) : text;
  }

  /**
   * The cluster secret is read byte for byte, by `readSecret`: decoded differently, it would give another CA and so another cluster. Every
   * other secret is a token, and is read by `readToken` if the sources have one.
   */
  #sourcesFor(key: string): ReferenceSources {
    if (key === "security.cluster_secret") return this.#sources;
    const { readSecret, readToken = readSecret } = this.#sources;
    return { ...this.#sources, readSecret: readToken };
  }

  /** The provider is compared as it was written, so one that `${env:…}` gives does not count as "local" here. */
  #expandHome(text: string, path: Path): string {
    const home = this.#sources.env["HOME"] ?? "";
    const isOnThisComputer = valueAt(this.#tree, ["cloud", "provider"]) === "local" || path[0] === "hosts";
    if (isOnThisComputer && home !== "") return home + text.slice(1);
    const cause = isOnThisComputer ? "the environment variable HOME is not set" : "this path is on the nodes, not here";
    this.fault(path, `~ has no meaning in ${path.at(-1)}: ${cause}`, "a path from / on");
    return text;
  }

  // Step 3: the walk over the keys. It only notes what is wrong, since the values come from decoding the whole file.

  protected readValue(written: unknown, key: Section | Field, path: Path): undefined {
    if (!("fields" in key)) this.#checkField(written, key, path);
    else if (isListSection(path.join("."))) this.#checkList(written, key, path);
    else this.#checkSection(written, key, path);
  }

  #checkField(written: unknown, field: Field, path: Path): void {
    const result = Schema.decodeUnknownResult(field)(written);
    if (Result.isFailure(result)) this.#refusedKeys.push({ path, expected: describeExpected(result.failure.issue) });
  }

  #checkList(written: unknown, section: Section, path: Path): void {
    if (!Array.isArray(written)) this.#refusedKeys.push({ path });
    else for (const [index, entry] of written.entries()) this.#checkSection(entry, section, [...path, index]);
  }

  #checkSection(written: unknown, section: Section, path: Path): void {
    if (isTable(written)) this.readTable(written, section.fields, path);
    else this.#refusedKeys.push({ path });
  }

  /** A key is required if its documentation names no default. The keys of an optional section that is absent are never asked for. */
  protected readAbsent(_key: unknown, path: Path): undefined {
    const isSection = path.length === 1;
    const isRequired = isSection ? requiredSections.includes(path[0]) : findKeyDoc(path)?.default === undefined;
    if (isRequired) this.#refusedKeys.push({ path });
  }

  protected refuseUnknown(path: Path, known: readonly string[]): undefined {
    const name = String(path.at(-1));
    const section = path.length === 1 ? undefined : String(path[0]);
    const unknown = section === undefined ? `${name} is not known` : `${name} is not known in ${headerOf(section)}`;
    const guess = guessMeantKey(name, section, known);
    if (guess !== undefined) this.#meantKeys.add(guess.key);
    this.fault(path, guess === undefined ? unknown : `${unknown}: ${guess.advice}`, `one of ${known.join(", ")}`);
  }

  // Step 3: the faults of the refused keys

  /** A missing section has no fault of its own: each of its required keys gets one. */
  #reportMissing(path: Path): void {
    if (this.isMisspelt(path)) return;
    const section = String(path[0]);
    const isSection = path.length === 1;
    if (!isSection) {
      const where = Object.hasOwn(this.#tree, section) ? ` in ${headerOf(section)}` : "";
      this.fault(path, `${path.at(-1)} is missing${where}`, exampleLine(path));
      return;
    }
    for (const [name, doc] of sections.get(section)?.keys ?? []) {
      if (doc.default === undefined)
        this.fault([section, name], `${name} is missing, and so is its section [${section}]`, exampleLine([section, name]));
    }
  }

  /** A value of the wrong type is not repeated. One of the right type is repeated, if it is short and cannot be a secret. */
  #reportWrongValue(path: Path, written: unknown, expected: string): void {
    const doc = findKeyDoc(path);
    // Only keys have documentation, so without one this is a section, or an entry of [[hosts]].
    if (doc === undefined) {
      const section = String(path[0]);
      this.fault(path, `[${section}] cannot be ${describeType(written)}`, `a section: ${headerOf(section)} and its keys below`);
      return;
    }
    const name = path.at(-1);
    if (!hasType[doc.type](written)) {
      this.fault(path, `${name} must be ${typeNames[doc.type]}`, `${doc.type}, ${exampleLine(path)}`);
      return;
    }
    const text = JSON.stringify(written);
    const mayBeSecret = doc.secret === true || doc.unshown === true || Object.hasOwn(this.references, path.join("."));
    const isShown = !mayBeSecret && text.length <= shownCharsMax;
    this.fault(path, isShown ? `${name} does not fit: ${text}` : `${name} does not fit`, expected);
  }
}

/**
 * What an unknown key was meant to be. A key of that exact name in any section but a list wins over a similar name in its own table, and
 * of several such sections the first. `section` is undefined for a name at the top of the file, where `known` are the sections.
 */
function guessMeantKey(name: string, section: string | undefined, known: readonly string[]) {
  const rightSection = [...sections.values()].find((other) => !isListSection(other.name) && other.keys.has(name));
  if (rightSection !== undefined)
    return { key: `${rightSection.name}.${name}`, advice: `it belongs in ${headerOf(rightSection.name)}` };
  const similar = nearest(name, known);
  if (similar === undefined) return undefined;
  if (section === undefined) return { key: similar, advice: `did you mean ${headerOf(similar)}?` };
  return { key: `${section}.${similar}`, advice: `did you mean ${similar}?` };
}

/** Undefined for a section, an unknown key, and an item inside a key's list or table. */
export function findKeyDoc(path: Path): KeyDoc | undefined {
  const [section, key, deeper] = withoutEntry(path);
  return deeper === undefined ? sections.get(String(section))?.keys.get(String(key)) : undefined;
}

/** The documentation of the list or table that holds the item at this path. */
function findContainerDoc(path: Path): KeyDoc | undefined {
  const doc = findKeyDoc(path.slice(0, -1));
  return doc?.type === "list of texts" || doc?.type === "table" ? doc : undefined;
}

/** Drops the entry's number from a path, because all entries of a list have the same keys. */
const withoutEntry = (path: Path): Path => (isListSection(path[0]) && typeof path[1] === "number" ? path.toSpliced(1, 1) : path);

export const exampleLine = (path: Path): string => exampleHint(path.at(-1), findKeyDoc(path)?.example ?? "");

export function valueAt(tree: unknown, path: Path): unknown {
  let value = tree;
  for (const part of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, part)) return undefined;
    value = (value as Record<string | number, unknown>)[part];
  }
  return value;
}

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1();
const describeExpected = (issue: SchemaIssue.Issue): string =>
  formatIssue(issue).issues[0]?.message.replace(/^Expected /, "") ?? "";

const typeNames: Readonly<Record<KeyDoc["type"], string>> = {
  text: "text in quotes",
  "whole number": "a whole number",
  "true or false": "true or false",
  table: "a table",
  "list of texts": "a list of texts",
};

const hasType: Readonly<Record<KeyDoc["type"], (value: unknown) => boolean>> = {
  text: (value) => typeof value === "string",
  "whole number": Number.isSafeInteger,
  "true or false": (value) => typeof value === "boolean",
  table: isTable,
  "list of texts": (value) => Array.isArray(value) && value.every((item) => typeof item === "string"),
};

function describeType(value: unknown): string {
  if (typeof value === "string") return "text";
  if (typeof value === "boolean") return "true or false";
  if (typeof value === "number") return Number.isInteger(value) ? "a whole number" : "a number";
  if (Array.isArray(value)) return "a list";
  return value instanceof Date ? "a date" : "a table";
}

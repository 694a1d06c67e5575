/** Decodes a parsed workload file key by key, so that one wrong key hides no other. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import type { Path } from "../../config/positions.ts";
import type { ReferenceSources } from "../../config/references.ts";
import { unquoted } from "../../kernel/text/parse-amount.ts";
import type { SpecFault } from "../spec/rules.ts";
import { EnvFiles } from "./env-file.ts";
import { interpolate } from "./interpolate.ts";
import {
  headerOf,
  sectionsByName,
  topKeys,
  type Decoded,
  type Key,
  type Keys,
  type Section,
  type WorkloadFile,
} from "./schema.ts";
import { moveUp } from "./slipped-keys.ts";
import { adviceFor, meantKey } from "./synonyms.ts";

/** The computer on which the file is read. Paths are as the file has them. */
export interface Surroundings {
  readonly env: ReferenceSources["env"];
  readonly isFile: (path: string) => boolean;
  readonly isFolder?: (path: string) => boolean;
  /** The text, or why it cannot be read. */
  readonly readText: (path: string) => string | { readonly cause: string };
}

type Table = Record<string, unknown>;
export const isTable = (value: unknown): value is Table =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Date);

const isTopKey = (name: string): boolean => Object.hasOwn(topKeys, name) || sectionsByName.has(name);

export class Reader {
  /** With paths of the file. */
  readonly faults: SpecFault[] = [];
  /** Of values that are valid, and may surprise. */
  readonly notes: string[] = [];
  /** Keys that are wrong or misspelt. What follows from their absence is not worth telling. */
  readonly #broken = new Set<string>();
  /** What has the form of a reference to the instance. */
  readonly candidates: { readonly path: Path; readonly inner: string }[] = [];
  readonly #around: Surroundings;
  readonly #references: ReadonlySet<string> | undefined;

  /** `references`: the candidates that an earlier reading has found to be references. */
  constructor(around: Surroundings, references?: ReadonlySet<string>) {
    this.#around = around;
    this.#references = references;
  }

  read(tree: Table): WorkloadFile {
    const file: WorkloadFile = this.#table(tree, topKeys, []);
    return {
      ...file,
      ...(file.env_file && { environment: { ...this.#envFiles(file.env_file, file.environment), ...file.environment } }),
      ...(this.#references && { references: true }),
    };
  }

  /** A table of another kind of file. The caller has dealt with keys that are not known. */
  readKeys<K extends Keys>(table: Table, keys: K, path: Path): Decoded<K> {
    return this.#table(table, keys, path);
  }

  isBroken(path: Path): boolean {
    return path.some((_, at) => this.#broken.has(path.slice(0, at + 1).join(".")));
  }

  fault(path: Path, message: string, hint: string): undefined {
    this.faults.push({ path, message, hint });
    this.#broken.add(path.join("."));
  }

  #table(written: Table, keys: Keys, path: Path): Table {
    const table: Table = {};
    for (const [name, value] of Object.entries(written)) {
      const key = Object.hasOwn(keys, name) ? keys[name] : undefined;
      const section = path.length === 0 ? sectionsByName.get(name) : undefined;
      const decoded = key
        ? this.#value(value, key, [...path, name])
        : section
          ? this.#section(value, section, name)
          : this.#unknown(name, value, keys, path);
      if (decoded !== undefined) table[name] = decoded;
    }
    for (const [name, key] of Object.entries(keys)) {
      if (key.secret === true && typeof table["source"] === "string") {
        if (name in table) this.fault([...path, "source"], `${name} is given as well`, "write only one of the two");
        else table[name] = this.#included(table["source"], key, [...path, "source"]);
      }
      if (key.otherwise === null && !(name in table) && !this.isBroken([...path, name]))
        this.fault([...path, name], `${name} is missing`, `for example: ${name} = ${key.example}`);
    }
    return table;
  }

  #section(written: unknown, { keys, entriesMax }: Section, name: string): unknown {
    if (entriesMax === undefined && isTable(written)) return this.#table(written, keys, [name]);
    if (entriesMax === undefined || !Array.isArray(written) || !written.every(isTable)) {
      const hint = `write ${headerOf(name)} on a line, and its keys below: ${Object.keys(keys).join(", ")}`;
      return this.fault([name], `${name} must be ${entriesMax === undefined ? "a table" : "a list of tables"}`, hint);
    }
    if (written.length > entriesMax)
      return this.fault([name, entriesMax], `there are ${written.length} ${name}`, `write at most ${entriesMax}`);
    return written.map((entry, at) => this.#table(entry, keys, [name, at]));
  }

  #value(written: unknown, key: Key, path: Path): unknown {
    const filled = this.#filled(written, key, path);
    if (this.isBroken(path)) return undefined;
    const decode = Schema.decodeUnknownOption(key.schema);
    // TOML has a reference only in quotes, also where a number is meant.
    const decoded = Option.orElse(decode(filled), () => decode(unquoted(filled)));
    if (Option.isSome(decoded) && !(written instanceof Date)) {
      const note = key.note?.(filled);
      if (note !== undefined) this.notes.push(`${path.at(-1)} = ${JSON.stringify(filled)} ${note}`);
      return decoded.value;
    }
    const [rule, example] = [`${path.at(-1)} must be ${key.rule}`, `for example: ${path.at(-1)} = ${key.example}`];
    const entries = isTable(filled) && Option.isSome(decode({})) ? Object.entries(filled) : [];
    const wrong = entries.filter(([name, item]) => Option.isNone(decode({ [name]: item })));
    if (wrong.length === 0) return this.fault(path, rule, key.remedy?.(filled) ?? example);
    for (const [name, item] of wrong) {
      const place = [...path, name];
      if (isTopKey(name) && typeof item !== "string") this.fault(place, `${name} stands in ${path.at(-1)}`, moveUp);
      // TOML forgets how a number was written: 1.10 is 1.1.
      else if (["number", "boolean"].includes(typeof item) && Option.isSome(decode({ [name]: "1" })))
        this.fault(place, `${name} must be a text`, `put it in quotes, such as ${name} = "${JSON.stringify(item)}"`);
      else this.fault(place, rule, example);
    }
    return undefined;
  }

  #filled(written: unknown, key: Key, path: Path): unknown {
    if (Array.isArray(written)) return written.map((item) => this.#filled(item, key, path));
    if (isTable(written))
      return Object.fromEntries(Object.entries(written).map(([name, item]) => [name, this.#filled(item, key, [...path, name])]));
    if (typeof written !== "string") return written;
    const references = key.refers && this.#references;
    const { text, faults, candidates } = interpolate(written, this.#around.env, key.secret === true, references);
    if (key.refers) for (const inner of candidates) this.candidates.push({ path, inner });
    for (const { message, expected } of faults) this.fault(path, message, `expected: ${expected}`);
    return text;
  }

  #envFiles(sources: readonly string[], overridden: WorkloadFile["environment"] = {}): WorkloadFile["environment"] {
    const [files, path] = [new EnvFiles(this.#around.env), ["env_file"]];
    for (const source of sources) {
      const text = this.#around.readText(source);
      if (typeof text !== "string")
        return this.fault(path, `cannot read ${source}: ${text.cause}`, "name a small text file, relative to the workload file");
      const fault = files.read(text);
      if (fault !== undefined) return this.fault(path, `${source}, line ${fault.line}: ${fault.message}`, fault.hint);
    }
    this.notes.push(...[...files.warnings].map((warning) => `env_file: ${warning}`));
    const variables = Object.entries(files.variables).filter(([name]) => !Object.hasOwn(overridden, name));
    return this.#value(Object.fromEntries(variables), topKeys.environment, path) as WorkloadFile["environment"];
  }

  #included(source: string, key: Key, path: Path): unknown {
    if (this.#around.isFolder?.(source) === true)
      return this.fault(
        path,
        `${source} is a folder`,
        `name one text file, or ship the folder: artifact = ${JSON.stringify(source)}`,
      );
    const text = this.#around.readText(source);
    if (typeof text !== "string")
      return this.fault(path, `cannot read ${source}: ${text.cause}`, "name a small text file, relative to the workload file");
    const filled = this.#filled(text, key, path);
    return Schema.is(key.schema)(filled) ? filled : this.fault(path, `${source} must be ${key.rule}`, "make it an artifact");
  }

  #unknown(name: string, value: unknown, keys: Keys, path: Path): undefined {
    const known = [...Object.keys(keys), ...(path.length === 0 ? sectionsByName.keys() : [])];
    const say = (hint: string, meant: Path = []): undefined => {
      this.#broken.add(meant.join("."));
      this.fault([...path, name], `${name} is not known${path.length === 0 ? "" : ` in ${headerOf(String(path[0]))}`}`, hint);
    };
    if (Object.hasOwn(topKeys, name) || (path.length > 0 && name === "instances")) return say(moveUp, [name]);
    const advice = path.length === 0 ? adviceFor(name) : undefined;
    if (advice !== undefined) return say(advice);
    const near = meantKey(name, known);
    if (near !== undefined) return say(`did you mean ${sectionsByName.has(near) ? headerOf(near) : near}?`, [...path, near]);
    if (isTable(value) && Object.keys(value).some((inner) => Object.hasOwn(topKeys, inner)))
      return say("move its keys to the top of the file, above the first [section]");
    const homes = [...sectionsByName].filter(([, section]) => Object.hasOwn(section.keys, name)).map(([home]) => headerOf(home));
    return say(
      path.length === 0 && homes.length > 0 ? `it belongs in ${homes.join(" or ")}` : `write one of ${known.join(", ")}`,
    );
  }
}

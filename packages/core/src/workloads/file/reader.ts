/** Decodes a parsed workload file, or the tables of a blueprint: fills in `${env:…}`, checks each value, and includes the files it names. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import type { Path } from "../../config/toml/positions.ts";
import type { ReferenceSources } from "../../config/references.ts";
import { isTable, type Table } from "../../config/toml/file.ts";
import { exampleHint, TableReader } from "../../config/toml/reader.ts";
import { unquoted } from "../../kernel/text/parse-amount.ts";
import { isSopsValue, sopsValueHint } from "../../kernel/text/sops-text.ts";
import type { Section } from "../spec/keys/declaration.ts";
import { rootKeys } from "../spec/keys/table.ts";
import { EnvFiles } from "./env-file.ts";
import type { IncludedText } from "./included-text.ts";
import { interpolate } from "./interpolate.ts";
import { headerOf, topKeys, type Decoded, type Key, type Keys, type WorkloadFile } from "./schema.ts";
import { moveUp } from "./slipped-keys.ts";
import { explainUnknownKey } from "./synonyms.ts";

/** The computer on which the file is read. Paths are as the file has them. */
export interface FileEnvironment {
  readonly env: ReferenceSources["env"];
  /** The hint for a variable that is not set, where nobody can set one. */
  readonly unsetHint?: string;
  readonly isFile: (path: string) => boolean;
  readonly isFolder?: (path: string) => boolean;
  /** The file of a disk's image may be gone. Whoever pins the workload then checks that the cluster knows the image. */
  readonly mayLackImages?: boolean;
  /** A program has written the text, so no key has slipped into the wrong table. */
  readonly isGenerated?: boolean;
  readonly readText: (path: string) => IncludedText;
}

export class WorkloadReader extends TableReader<Key | Section> {
  /** Warnings about values that are valid, and may surprise. */
  readonly notes: string[] = [];
  /** Texts that have the form of a reference to the instance, such as `${ports:web}`. `inner` is the part between the braces. */
  readonly candidates: { readonly path: Path; readonly inner: string }[] = [];
  /** Keys that are wrong or misspelt. What follows from their absence is not reported. */
  readonly #broken = new Set<string>();
  readonly #computer: FileEnvironment;
  readonly #references: ReadonlySet<string> | undefined;
  /** One secret in a command changes the stored form of all the file's commands. */
  #hasCommandSecrets = false;

  /** `references`: the candidates that an earlier reading has found to be references. */
  constructor(computer: FileEnvironment, references?: ReadonlySet<string>) {
    super();
    this.#computer = computer;
    this.#references = references;
  }

  read(tree: Table): WorkloadFile {
    this.#hasCommandSecrets = namesSecretInCommand(tree, rootKeys);
    const file: WorkloadFile = this.readTable(tree, rootKeys, []);
    return {
      ...file,
      ...(file.env_file && { environment: { ...this.#readEnvFiles(file.env_file, file.environment), ...file.environment } }),
      ...(this.#references && { references: true }),
      ...(this.#hasCommandSecrets && { commandSecrets: true }),
    };
  }

  /** In a table with `source`, that file gives the value of the key that may hold secrets: `content` or `user_data`. */
  readKeys<K extends Keys>(written: Table, keys: K, path: Path): Decoded<K> {
    const table = this.readTable(written, keys, path);
    const { source } = table;
    for (const [name, key] of Object.entries(keys)) {
      if (key.secret !== true || typeof source !== "string") continue;
      if (name in table) this.fault([...path, "source"], `${name} is given as well`, "write only one of the two");
      else table[name] = this.#includeFile(source, key, [...path, "source"]);
    }
    return table;
  }

  /** The tables of a list such as `[[ports]]`, not yet decoded. `hint` says how one is written. */
  readEntries(written: unknown, path: Path, max: number, hint: string): readonly Table[] | undefined {
    if (!Array.isArray(written) || !written.every(isTable))
      return this.fault(path, `${path.at(-1)} must be a list of tables`, hint);
    if (written.length <= max) return written;
    return this.fault([...path, max], `there are ${written.length} ${path.at(-1)}`, `write at most ${max}`);
  }

  /** Whether this key, or a table above it, is wrong or misspelt. */
  isBroken(path: Path): boolean {
    return path.some((_, at) => this.#broken.has(path.slice(0, at + 1).join(".")));
  }

  override fault(path: Path, message: string, hint: string): undefined {
    super.fault(path, message, hint);
    this.#broken.add(path.join("."));
  }

  /** As written, so that notes come in the order of the file. */
  protected override orderKeys(written: readonly string[], known: readonly string[]): readonly string[] {
    return [...written, ...known];
  }

  protected readValue(written: unknown, key: Key | Section, path: Path): unknown {
    if ("keys" in key) return this.#readSection(written, key, String(path[0]));
    const value = this.#interpolate(written, key, path);
    if (this.isBroken(path)) return undefined;
    const decode = Schema.decodeUnknownOption(key.schema);
    // TOML has a reference only in quotes, also where a number is meant.
    const decoded = Option.orElse(decode(value), () => decode(unquoted(value)));
    if (Option.isNone(decoded) || written instanceof Date) return this.#refuseValue(value, key, path);
    const note = key.note?.(value);
    if (note !== undefined) this.notes.push(`${path.at(-1)} = ${JSON.stringify(value)} ${note}`);
    return decoded.value;
  }

  protected readAbsent(key: Key | Section, path: Path): undefined {
    // Only a key whose `otherwise` is null is required. A section, which has `keys`, never is.
    if ("keys" in key || key.otherwise !== null || this.isBroken(path)) return;
    this.fault(path, `${path.at(-1)} is missing`, exampleHint(path.at(-1), key.example));
  }

  protected refuseUnknown(path: Path, known: readonly string[], written: unknown): undefined {
    const table = path.slice(0, -1);
    const name = String(path.at(-1));
    const { hint, meant } = explainUnknownKey(name, written, known, table);
    if (meant !== undefined) this.#broken.add(meant.join("."));
    this.fault(path, `${name} is not known${table.length === 0 ? "" : ` in ${headerOf(String(table[0]))}`}`, hint);
  }

  #readSection(written: unknown, { keys, entriesMax }: Section, name: string): unknown {
    const hint = `write ${headerOf(name)} on a line, and its keys below: ${Object.keys(keys).join(", ")}`;
    if (entriesMax !== undefined)
      return this.readEntries(written, [name], entriesMax, hint)?.map((entry, at) => this.readKeys(entry, keys, [name, at]));
    return isTable(written) ? this.readKeys(written, keys, [name]) : this.fault([name], `${name} must be a table`, hint);
  }

  /** In a table of free names, such as `environment`, each wrong entry is reported at its own line. */
  #refuseValue(value: unknown, key: Key, path: Path): undefined {
    const accepts = (table: Table): boolean => Option.isSome(Schema.decodeUnknownOption(key.schema)(table));
    const rule = `${path.at(-1)} must be ${key.rule}`;
    const example = exampleHint(path.at(-1), key.example);
    const entries = isTable(value) && accepts({}) ? Object.entries(value) : [];
    const wrong = entries.filter(([name, item]) => !accepts({ [name]: item }));
    if (wrong.length === 0) return this.fault(path, rule, key.remedy?.(value) ?? example);
    for (const [name, item] of wrong) {
      const entry = [...path, name];
      if (Object.hasOwn(rootKeys, name) && typeof item !== "string")
        this.fault(entry, `${name} stands in ${path.at(-1)}`, moveUp);
      // TOML forgets how a number was written: 1.10 is 1.1.
      else if (["number", "boolean"].includes(typeof item) && accepts({ [name]: "1" }))
        this.fault(entry, `${name} must be a text`, `put it in quotes, such as ${name} = "${JSON.stringify(item)}"`);
      else this.fault(entry, rule, example);
    }
  }

  /** A copy with `${env:…}` filled in, in texts at any depth. */
  #interpolate(written: unknown, key: Key, path: Path): unknown {
    if (Array.isArray(written)) return written.map((item) => this.#interpolate(item, key, path));
    if (isTable(written))
      return Object.fromEntries(
        Object.entries(written).map(([name, item]) => [name, this.#interpolate(item, key, [...path, name])]),
      );
    if (typeof written !== "string") return written;
    const references = key.refers && this.#references;
    const keepsSecrets = key.secret === true || (key.isCommand === true && this.#hasCommandSecrets);
    const { text, faults, candidates } = interpolate(written, this.#computer.env, keepsSecrets, references);
    if (key.refers) for (const inner of candidates) this.candidates.push({ path, inner });
    for (const { message, expected, isUnset } of faults)
      this.fault(path, message, (isUnset && this.#computer.unsetHint) ?? `expected: ${expected}`);
    if (isSopsValue(text)) this.fault(path, `${path.at(-1)} is encrypted with SOPS`, sopsValueHint);
    return text;
  }

  #readEnvFiles(sources: readonly string[], overridden: WorkloadFile["environment"] = {}): WorkloadFile["environment"] {
    const files = new EnvFiles(this.#computer.env);
    const path = ["env_file"];
    for (const source of sources) {
      const text = this.readText(source, path);
      if (text === undefined) return undefined;
      const fault = files.read(text);
      if (fault !== undefined) return this.fault(path, `${source}, line ${fault.line}: ${fault.message}`, fault.hint);
    }
    const unset = files.unset.find(({ owner }) => !Object.hasOwn(overridden, owner));
    if (unset !== undefined) {
      const hint = `set ${unset.name ?? "it"}, write \${NAME:-} for an empty value, or write $$ for a plain $`;
      return this.fault(path, `${unset.owner} uses a variable that is not set`, hint);
    }
    this.notes.push(...[...files.warnings].map((warning) => `env_file: ${warning}`));
    const variables = Object.entries(files.variables).filter(([name]) => !Object.hasOwn(overridden, name));
    return this.readValue(Object.fromEntries(variables), topKeys.environment, path) as WorkloadFile["environment"];
  }

  #includeFile(source: string, key: Key, path: Path): unknown {
    if (this.#computer.isFolder?.(source) === true) {
      const hint = `name one text file, or ship the folder: artifact = ${JSON.stringify(source)}`;
      return this.fault(path, `${source} is a folder`, hint);
    }
    const text = this.readText(source, path);
    if (text === undefined) return undefined;
    const content = this.#interpolate(text, key, path);
    return Schema.is(key.schema)(content) ? content : this.fault(path, `${source} must be ${key.rule}`, "make it an artifact");
  }

  /** The text of a file that the key at `path` names. */
  readText(source: string, path: Path): string | undefined {
    const text = this.#computer.readText(source);
    if (typeof text === "string") return text;
    const hint = text.hint ?? "name a small text file, relative to the workload file";
    return this.fault(path, `cannot read ${source}: ${text.cause}`, hint);
  }
}

/** `written` is a table with these keys, or a list of such tables. */
function namesSecretInCommand(written: unknown, keys: Readonly<Record<string, Key | Section>>): boolean {
  if (Array.isArray(written)) return written.some((entry) => namesSecretInCommand(entry, keys));
  if (!isTable(written)) return false;
  return Object.entries(written).some(([name, value]) => {
    const key = Object.hasOwn(keys, name) ? keys[name] : undefined;
    if (key === undefined) return false;
    if ("keys" in key) return namesSecretInCommand(value, key.keys);
    const words = key.isCommand === true ? [value].flat() : [];
    return words.some((word) => typeof word === "string" && /(?<!\$)\$\{secrets:/.test(word));
  });
}

/** Reads fleet files. Every fault is reported, each with its file and line. */
import * as Schema from "effect/Schema";
import { KeyTooLarge, scanPositions, type Path, type Position, type Positions } from "../../config/positions.ts";
import { parseTomlText } from "../../config/toml-text.ts";
import { fileKeyOf, type Fault, type Key, type Value } from "../objects/keys.ts";
import { nearest } from "../../kernel/nearest.ts";
import { unquoted } from "../../kernel/text/parse-amount.ts";
import { isTable } from "../../workloads/file/reader.ts";
import { parseJsonText } from "./json-text.ts";
import { allKinds, fleetFrom, kinds, objectText, type Fleet, type Kind } from "./kinds.ts";

export interface PlacedFault extends Position, Omit<Fault, "path"> {
  readonly file: string;
}

export interface Document {
  readonly file: string;
  readonly tree: Readonly<Record<string, unknown>>;
  readonly positions: Positions;
}

/** JSON if it begins as JSON does, else TOML. */
export function parseDocument(file: string, text: string): Document | PlacedFault {
  if (/^\s*\{/.test(text) || /\.json$/i.test(file)) {
    const parsed = parseJsonText(text);
    if ("message" in parsed) return { file, ...parsed, hint: 'expected JSON, such as { "classes": { "worker": {} } }' };
    const { value, positions } = parsed;
    return isTable(value)
      ? { file, tree: value, positions }
      : { file, line: 1, column: 1, message: "this is no object", hint: "put it in { }" };
  }
  const parsed = parseTomlText(text);
  if ("fault" in parsed) {
    const { expected, ...fault } = parsed.fault;
    return { file, ...fault, hint: `expected: ${expected}` };
  }
  try {
    return { file, tree: parsed.tree, positions: scanPositions(parsed.text) };
  } catch (error) {
    if (!(error instanceof KeyTooLarge)) throw error;
    return { file, ...error.position, message: error.message, hint: "shorten it" };
  }
}

export function readFleet(documents: readonly Document[]): { readonly fleet: Fleet; readonly faults: readonly PlacedFault[] } {
  const found = new Map(allKinds.map((kind) => [kind, new Map<string, { readonly spec: object; readonly file: string }>()]));
  const faults = documents.flatMap(({ file, tree, positions }) => {
    const reader = new Reader();
    for (const [kind, name, written] of reader.objects(tree)) {
      const [path, objects] = [[fileKeyOf(kind), name], found.get(kind) ?? new Map<string, never>()];
      const earlier = objects.get(name);
      if (objects.size === kinds[kind].max && earlier === undefined) {
        reader.fault(path, `there are more than ${kinds[kind].max} ${path[0]}`, "declare fewer");
        break;
      }
      if (earlier !== undefined)
        reader.fault(path, `${objectText(kind, name)} is also in ${earlier.file}`, "keep one of the two");
      else objects.set(name, { spec: reader.value(kinds[kind].value, written, path) ?? {}, file });
    }
    return reader.faults
      .map(({ path, ...fault }) => ({ file, ...positions.of(path), ...fault }))
      .toSorted((a, b) => a.line - b.line);
  });
  return { fleet: fleetFrom((kind) => Array.from(found.get(kind) ?? [], ([name, { spec }]) => [name, spec] as const)), faults };
}

/** For a fault that the cluster found. Null when no file has the object. */
export function placeFault(documents: readonly Document[], { path, ...fault }: Fault): PlacedFault | null {
  const document = documents.find(({ positions }) => positions.has(path.slice(0, 2)));
  return document === undefined ? null : { file: document.file, ...document.positions.of(path), ...fault };
}

/** What other tools, and commands, call our keys. */
const synonyms = new Map([
  ["install_profiles", "profiles"],
  ["node_classes", "classes"],
  ["class", "classes"],
  ["disk_policy", "disk_policies"],
  ["enrollment_rules", "rules"],
  ["fixed_nodes", "nodes"],
  ["root_device", "root"],
  ["serial_number", "serial"],
  ["min_size_gigabytes", "size"],
  ["device_name", "name"],
]);

class Reader {
  readonly faults: Fault[] = [];

  fault(path: Path, message: string, hint: string): undefined {
    this.faults.push({ path, message, hint });
  }

  *objects(tree: Document["tree"]): Iterable<readonly [Kind, string, unknown]> {
    for (const [key, objects] of Object.entries(tree)) {
      const kind = allKinds.find((each) => fileKeyOf(each) === key);
      if (key === "$schema" || objects === null) continue;
      if (kind === undefined) this.#unknown([key], allKinds.map(fileKeyOf));
      else if (!isTable(objects))
        this.fault([key], `${key} must be a table of objects by name`, `write [${key}.NAME], and its keys below`);
      else
        for (const [name, written] of Object.entries(objects)) {
          if (!isTable(written))
            this.fault([key, name], `${shown(name)} is no object`, `write [${key}.NAME], and its keys below`);
          else if (Schema.is(kinds[kind].name.schema)(name)) yield [kind, name, written];
          else this.fault([key, name], `${JSON.stringify(shown(name))} is not ${kinds[kind].name.rule}`, "rename it");
        }
    }
  }

  /** What is stored for it, or undefined after a fault. */
  value(value: Value & Partial<Key>, written: unknown, path: Path): object | undefined {
    const before = this.faults.length;
    const stored = this.#parts(value, written, path);
    if (this.faults.length > before) return undefined;
    for (const fault of value.check?.(stored as never) ?? []) this.fault([...path, ...fault.path], fault.message, fault.hint);
    return stored as object;
  }

  #parts(value: Value & Partial<Key>, written: unknown, path: Path): unknown {
    const name = path.findLast((part) => typeof part === "string");
    const wrong = (why = `${name} must be ${value.rule}`) =>
      this.fault(
        path,
        why,
        value.remedy?.(written) ??
          (value.example === undefined ? "write its keys in { }" : `for example: ${name} = ${value.example}`),
      );
    const { forms, item, keys } = value;
    if (item !== undefined) {
      const entries = isTable(written) ? [written] : written;
      if (!Array.isArray(entries) || entries.length > Number(value.json?.["maxItems"])) return wrong();
      return entries.map((entry, at) => this.value(item, entry, [...path, at]));
    }
    if (keys !== undefined) return isTable(written) ? this.#table(value, written, path) : wrong();
    if (forms !== undefined) {
      if (!isTable(written)) return wrong();
      const form = Object.entries(forms.tables).find(([chosen]) => chosen === written[forms.by])?.[1];
      return form === undefined
        ? wrong(`${name} needs a ${forms.by}: ${Object.keys(forms.tables).join(" or ")}`)
        : this.#table(form, written, path);
    }
    const readOf = value.read ?? ((same: unknown) => same);
    const bare = Array.isArray(written) ? written.map(unquoted) : unquoted(written);
    const read = [written, bare].map(readOf).find((each) => Schema.is(value.schema)(each)) ?? readOf(written);
    if (!(written instanceof Date) && Schema.is(value.schema)(read)) return isTable(read) ? { ...read } : read;
    const why = value.fault?.(read);
    return wrong(why && `${name}: ${why}`);
  }

  /** A null, as JSON and Nix have it, is a key that is left out. */
  #table({ keys = {}, aliases = {} }: Value, table: Readonly<Record<string, unknown>>, path: Path): object {
    const known = Object.keys(keys).map(fileKeyOf);
    const given = new Map<string, readonly [writtenAs: string, written: unknown]>();
    const meant = new Set<string | undefined>();
    for (const [name, written] of Object.entries(table).filter(([, value]) => value !== null)) {
      const alias = Object.hasOwn(aliases, name) ? aliases[name] : undefined;
      const key = alias?.key ?? name;
      const entries =
        alias && isTable(written)
          ? Object.entries(written).flatMap(([inner, value]) => (value === null ? [] : [alias.entry(inner, value)]))
          : null;
      if (!known.includes(key)) meant.add(this.#unknown([...path, name], known));
      else if (given.has(key))
        this.fault([...path, name], `${given.get(key)?.[0]} is given as well`, "write only one of the two");
      else given.set(key, [name, entries === null ? written : Object.fromEntries(entries)]);
    }
    const stored: Record<string, unknown> = {};
    for (const [name, key] of Object.entries(keys)) {
      const [writtenAs, written] = given.get(fileKeyOf(name)) ?? [fileKeyOf(name), key.default];
      if (written !== undefined) stored[name] = this.value(key, written, [...path, writtenAs]);
      else if (!key.isOptional) this.#missing(path, writtenAs, key, meant.has(writtenAs));
    }
    return stored;
  }

  #missing(path: Path, name: string, { example }: Key, isMisspelt: boolean): void {
    if (!isMisspelt) this.fault(path, `${name} is missing`, `for example: ${name} = ${example}`);
  }

  /** Gives the key that was probably meant. */
  #unknown(path: Path, known: readonly string[]): string | undefined {
    const name = shown(String(path.at(-1)));
    const plain = name.replaceAll(/(?<=[a-z])(?=[A-Z])|-/g, "_").toLowerCase();
    const near = nearest(synonyms.get(plain) ?? plain, known) ?? nearest(plain, known);
    this.fault(
      path,
      `${name} is not known here`,
      near === undefined ? `write one of ${known.join(", ")}` : `did you mean ${near}?`,
    );
    return near;
  }
}

const shown = (name: string): string => (name.length > 70 ? `${name.slice(0, 70)}…` : name);

/** Reads fleet files. Every fault is reported, each with its file and line. */
import * as Schema from "effect/Schema";
import type { Path, Position, Positions } from "../../config/toml/positions.ts";
import { isTable, parseTomlFile, type Table } from "../../config/toml/file.ts";
import { exampleHint, TableReader, unknownKeyHint } from "../../config/toml/reader.ts";
import { fileKeyOf, type Fault, type Key, type Value } from "../objects/keys.ts";
import { nearest } from "../../kernel/nearest.ts";
import { unquoted } from "../../kernel/text/parse-amount.ts";
import { parseJsonText } from "./json-text.ts";
import type { TableKind } from "./kinds.ts";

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
  const parsed = parseTomlFile(text);
  if (!("error" in parsed)) return { file, ...parsed };
  const { line, column, message, expected: hint } = parsed.error;
  return { file, line, column, message, hint };
}

type Tables = Readonly<Record<string, TableKind>>;
type Found = Map<string, { readonly spec: object; readonly document: Document }>;

/** The objects by their key in `tables`, and by name. */
export function readTables(documents: readonly Document[], tables: Tables) {
  const found = new Map(Object.keys(tables).map((kind): [string, Found] => [kind, new Map()]));
  const faults: readonly PlacedFault[] = documents.flatMap((document) => {
    const { file, tree, positions } = document;
    const reader = new FleetReader();
    for (const [kind, { max, noun, value }, name, written] of reader.objects(tree, tables)) {
      const path = [fileKeyOf(kind), name];
      const objects = found.get(kind) ?? new Map<string, never>();
      const earlier = objects.get(name);
      if (objects.size === max && earlier === undefined) {
        reader.fault(path, `there are more than ${max} ${path[0]}`, "declare fewer");
        break;
      }
      if (earlier !== undefined) reader.fault(path, `${noun} ${name} is also in ${earlier.document.file}`, "keep one of the two");
      else objects.set(name, { spec: reader.value(value, written, path) ?? {}, document });
    }
    return reader.faults
      .map(({ path, ...fault }) => ({ file, ...positions.of(path), ...fault }))
      .toSorted((a, b) => a.line - b.line);
  });
  return { found, faults };
}

/** For a file that is one table, and not objects by name. `value` is undefined after a fault. */
export function readDocument<A>({ file, tree, positions }: Document, table: Value<A>) {
  const reader = new FleetReader();
  const value = reader.value(table, tree, []) as A | undefined;
  const faults: readonly PlacedFault[] = reader.faults.map(({ path, ...fault }) => ({ file, ...positions.of(path), ...fault }));
  return { value, faults: faults.toSorted((a, b) => a.line - b.line) };
}

/** What other tools, and commands, call our keys. */
const synonyms = new Map([
  ["install_profiles", "profiles"],
  ["node_classes", "classes"],
  ["class", "classes"],
  ["disk_policy", "disk_policies"],
  ["enrollment_rules", "rules"],
  ["fixed_nodes", "nodes"],
  ["levels", "fencing"],
  ["root_device", "root"],
  ["serial_number", "serial"],
  ["min_size_gigabytes", "size"],
  ["device_name", "name"],
]);

/** `writtenAs` is the alias by which the file names the key. */
type WrittenKey = Key & { readonly writtenAs?: string };

class FleetReader extends TableReader<WrittenKey> {
  *objects(tree: Document["tree"], tables: Tables): Iterable<readonly [string, TableKind, string, unknown]> {
    for (const [key, objects] of Object.entries(tree)) {
      const [kind = "", table] = Object.entries(tables).find(([each]) => fileKeyOf(each) === key) ?? [];
      if (key === "$schema" || objects === null) continue;
      if (table === undefined) this.refuseUnknown([key], Object.keys(tables).map(fileKeyOf));
      else if (!isTable(objects))
        this.fault([key], `${key} must be a table of objects by name`, `write [${key}.NAME], and its keys below`);
      else
        for (const [name, written] of Object.entries(objects)) {
          if (!isTable(written))
            this.fault([key, name], `${shown(name)} is no object`, `write [${key}.NAME], and its keys below`);
          else if (Schema.is(table.name.schema)(name)) yield [kind, table, name, written];
          else this.fault([key, name], `${JSON.stringify(shown(name))} is not ${table.name.rule}`, "rename it");
        }
    }
  }

  /** What is stored for it, or undefined after a fault. */
  value(value: Value & Partial<Key>, written: unknown, path: Path): object | undefined {
    const before = this.faults.length;
    const stored = this.#readByShape(value, written, path);
    if (this.faults.length > before) return undefined;
    for (const fault of value.check?.(stored as never) ?? []) this.fault([...path, ...fault.path], fault.message, fault.hint);
    return stored as object;
  }

  /** Reads a list of tables, a table, a table of several forms, or a plain value, whichever `value` declares. */
  #readByShape(value: Value & Partial<Key>, written: unknown, path: Path): unknown {
    const name = path.findLast((part) => typeof part === "string");
    const example = value.example === undefined ? "write its keys in { }" : exampleHint(name, value.example);
    const wrong = (why = `${name} must be ${value.rule}`) => this.fault(path, why, value.remedy?.(written) ?? example);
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
    // The value is tried as it is written, and then unquoted. If neither fits the Schema, the fault is about the written one.
    const bare = Array.isArray(written) ? written.map(unquoted) : unquoted(written);
    const read = [written, bare].map(readOf).find((each) => Schema.is(value.schema)(each)) ?? readOf(written);
    if (!(written instanceof Date) && Schema.is(value.schema)(read)) return isTable(read) ? { ...read } : read;
    const why = value.fault?.(read);
    return wrong(why && `${name}: ${why}`);
  }

  /** A null, as JSON and Nix have it, is a key that is left out. The result has the stored names of the keys. */
  #table({ keys = {}, aliases = {} }: Value, table: Table, path: Path): object {
    const fileKeys = new Map<string, WrittenKey>(Object.entries(keys).map(([name, key]) => [fileKeyOf(name), key]));
    const given = new Map<string, unknown>();
    for (const [writtenAs, written] of withoutNulls(table)) {
      const alias = Object.hasOwn(aliases, writtenAs) ? aliases[writtenAs] : undefined;
      const name = alias?.key ?? writtenAs;
      const key = fileKeys.get(name);
      if (given.has(name)) {
        this.fault([...path, writtenAs], `${key?.writtenAs} is given as well`, "write only one of the two");
        continue;
      }
      if (key !== undefined) fileKeys.set(name, { ...key, writtenAs });
      given.set(
        name,
        alias && isTable(written) ? Object.fromEntries(withoutNulls(written).map((entry) => alias.entry(...entry))) : written,
      );
    }
    const read = this.readTable(Object.fromEntries(given), Object.fromEntries(fileKeys), path);
    return Object.fromEntries(
      Object.keys(keys).flatMap((name) => (fileKeyOf(name) in read ? [[name, read[fileKeyOf(name)]]] : [])),
    );
  }

  protected readValue(written: unknown, key: WrittenKey, path: Path): unknown {
    return this.value(key, written, key.writtenAs === undefined ? path : [...path.slice(0, -1), key.writtenAs]);
  }

  protected readAbsent(key: Key, path: Path): unknown {
    if (key.default !== undefined) return this.value(key, key.default, path);
    return key.isOptional
      ? undefined
      : this.fault(path.slice(0, -1), `${path.at(-1)} is missing`, exampleHint(path.at(-1), key.example));
  }

  /** Reports the key, and returns the known one that was probably meant. It also tries the name in snake case, and its synonym. */
  protected refuseUnknown(path: Path, known: readonly string[]): string | undefined {
    const name = shown(String(path.at(-1)));
    const plain = name.replaceAll(/(?<=[a-z])(?=[A-Z])|-/g, "_").toLowerCase();
    const meant = nearest(synonyms.get(plain) ?? plain, known) ?? nearest(plain, known);
    this.fault(path, `${name} is not known here`, unknownKeyHint(meant, known));
    return meant;
  }
}

const withoutNulls = (table: Table) => Object.entries(table).filter(([, value]) => value !== null);
const shown = (name: string): string => (name.length > 70 ? `${name.slice(0, 70)}…` : name);

/** Converts decoded keys to their stored fields and back, as each key's `stored` declares. */
import type { Table } from "../../../config/toml/file.ts";
import { isSameJson } from "../../../kernel/canonical-json.ts";
import type { Declarations, StoredField, WorkloadSection } from "./declaration.ts";

/** By the path of a key in the file, such as "image" or "volumes.0.image": the digest that is stored for it. */
type Pins = Readonly<Record<string, unknown>>;
/** Gives the text by which a file names the pin of this key. It is also called for a key without a pin. */
type NamePin = (pathInFile: string, pin: never) => string | undefined;

/** What `storeKeys` needs of a declaration. */
interface StoreStep {
  readonly name: string;
  readonly source: StoredField["source"];
  /** The path of the struct that the value goes into, and its field there. A merged section has no field. */
  readonly structPath: readonly string[];
  readonly fieldName: string;
  readonly default: unknown;
  readonly omitted: unknown;
  readonly toStored: StoredField["toStored"];
  /** Only for a section. */
  readonly keys: Declarations | undefined;
}

/**
 * The stored fields of a file, or of one table of a section. A struct exists only if one of its fields does. Keys that are converted by
 * code are left to the caller. `place` is the table's path in the file, such as "volumes.0.".
 */
export function storeKeys(keys: Declarations, decoded: object, pins: Pins = {}, place = ""): Table {
  const root: Table = {};
  for (const step of storeStepsOf(keys)) {
    let value = step.source === "pin" ? pins[place + step.name] : storeValue(step, (decoded as Table)[step.name]);
    if (value === undefined) continue;
    if (step.keys !== undefined) value = storeSection(step.keys, value as object, pins, step.name);
    let struct = root;
    for (const name of step.structPath) struct = (struct[name] ??= {}) as Table;
    if (step.source === "merge") Object.assign(struct, value);
    else struct[step.fieldName] = value;
  }
  return root;
}

/** Undefined if nothing is stored. */
function storeValue(step: StoreStep, decoded: unknown): unknown {
  if (decoded === undefined) return step.default;
  if (step.omitted !== undefined && isSameJson(decoded, step.omitted)) return undefined;
  return step.toStored === undefined ? decoded : step.toStored(decoded as never);
}

function storeSection(keys: Declarations, decoded: object, pins: Pins, name: string): unknown {
  if (Array.isArray(decoded)) return decoded.map((entry: object, index) => storeKeys(keys, entry, pins, `${name}.${index}.`));
  return storeKeys(keys, decoded, pins, `${name}.`);
}

const storeStepsByTable = new WeakMap<Declarations, readonly StoreStep[]>();

/** Showing a plan stores each workload some hundred times. Steps that are made once, and all have one shape, keep that fast. */
function storeStepsOf(keys: Declarations): readonly StoreStep[] {
  const known = storeStepsByTable.get(keys);
  if (known !== undefined) return known;
  const steps = Object.entries(keys).flatMap(([name, declaration]): StoreStep[] => {
    const { stored } = declaration;
    if (stored === null || stored.source === "code") return [];
    const { source, omitted, toStored } = stored;
    const structPath = source === "merge" ? stored.steps : stored.steps.slice(0, -1);
    const fieldName = stored.steps.at(-1) ?? "";
    const sectionKeys = "keys" in declaration ? declaration.keys : undefined;
    return [{ name, source, structPath, fieldName, default: stored.default, omitted, toStored, keys: sectionKeys }];
  });
  storeStepsByTable.set(keys, steps);
  return steps;
}

/**
 * The inverse of `storeKeys`: the keys as the reader would have decoded them. The result names every key in the order of `keys`, also
 * those that are undefined or converted by code, so that a key which the caller fills in keeps its place.
 */
export function loadKeys(keys: Declarations, struct: object, namePin: NamePin = () => undefined, place = ""): Table {
  const decoded: Table = {};
  for (const [name, declaration] of Object.entries(keys)) {
    const { stored } = declaration;
    decoded[name] = undefined;
    if (stored === null || stored.source === "code") continue;
    const value = stored.steps.reduce<unknown>((outer, step) => (outer as Table | undefined)?.[step], struct);
    if (stored.source === "pin") decoded[name] = namePin(place + name, value as never);
    // TOML has no null, so a stored null is written by leaving the key out.
    else if (value === undefined || value === null) continue;
    else if ("keys" in declaration) decoded[name] = loadSection(declaration, value, namePin, name);
    else decoded[name] = stored.toFile === undefined ? value : stored.toFile(value as never);
  }
  return decoded;
}

function loadSection({ keys }: WorkloadSection, stored: object, namePin: NamePin, name: string): unknown {
  if (Array.isArray(stored)) return stored.map((entry: object, index) => loadKeys(keys, entry, namePin, `${name}.${index}.`));
  return loadKeys(keys, stored, namePin, `${name}.`);
}

/**
 * What the declaration of a workload key holds. `key(value, example, otherwise, doc)` gives its form in the file and its row in the
 * reference. The members here add its stored form, who may set it, and its feature level. "Add a workload key" in
 * docs/internals/toml-files.md has the steps.
 */
import * as Schema from "effect/Schema";
import type { KeyText } from "../../../config/toml/keys.ts";
import type { Feature } from "../../../kernel/features.ts";
import type { Value } from "./values.ts";

/** A key as the reader and the reference page need it. The keys of a blueprint have only this part. */
export interface Key<A = unknown> extends Value<A>, KeyText {
  /** The value may hold `${secrets:…}`. */
  readonly secret?: true;
}
export type Keys = Readonly<Record<string, Key>>;

export interface Section {
  readonly doc: string;
  readonly keys: Keys;
  /** Only for a list of tables. */
  readonly entriesMax?: number;
}

/** What both a key and a section declare about the stored spec. */
interface Storing {
  readonly stored: StoredField | typeof notStored;
  /**
   * For a field that the previous release does not know. A cluster without the feature refuses a spec that has the field, because an
   * older member would drop it without a word. For a field of the template, the agent must have the feature too.
   */
  readonly feature?: Feature;
}

export interface WorkloadKey extends Key, Storing {
  readonly tenants: TenantAccess;
}
export type WorkloadKeys = Readonly<Record<string, WorkloadKey>>;

export interface WorkloadSection extends Section, Storing {
  readonly keys: WorkloadKeys;
}

export type Declarations = Readonly<Record<string, WorkloadKey | WorkloadSection>>;

/** For a text that may hold `${secrets:…}` and references to the instance. In its stored form, `$${` is a plain `${`. */
export const holdsSecrets = { secret: true, refers: true } as const;

// Who may set a key

/** Whether a tenant's people may set a key. The cluster's operators may set all. `note` follows the key in the manual's table. */
export type TenantAccess =
  | { readonly kind: "free" | "withinPolicy" | "operatorsByRule"; readonly note?: string | undefined }
  | { readonly kind: "operatorsOnly"; readonly refusedAs: string; readonly note?: undefined };

/** With this key a tenant cannot take or disturb anything of others. */
export const free = { kind: "free" } as const;
/** A tenant's spec that has the field is refused, with no further code. `refusedAs` completes "may not use …". */
export const operatorsOnly = (refusedAs: string): TenantAccess => ({ kind: "operatorsOnly", refusedAs });
/** The answer depends on the tenant's policy, so a rule in workloads/tenant or in the scheduler compares the two. */
export const withinPolicy = (note?: string): TenantAccess => ({ kind: "withinPolicy", note });
/** No policy grants the key, but the refusal depends on its value or on other keys, so a rule of its own decides. */
export const operatorsByRule = (note?: string): TenantAccess => ({ kind: "operatorsByRule", note });

// The stored form

export interface StoredField<Path extends string = string, S = Schema.Top | undefined> extends Conversion {
  /** With dots. A top-level key's or a section's path starts at the spec, and the path of a section's key starts at that section. */
  readonly path: Path;
  /** The path, split at its dots. */
  readonly steps: readonly string[];
  /** Undefined if the field is declared elsewhere. */
  readonly schema: S;
  /** Where the stored value comes from: see the functions below. */
  readonly source: "written" | "pin" | "merge" | "code";
}

interface Conversion {
  /**
   * Is stored when the file lacks the key. A default that depends on other keys stands in file/dependent-defaults.ts instead.
   * A required key has an empty one, so that the other keys of a file with errors can still be checked.
   */
  readonly default?: unknown;
  /** The written value that is not stored. A file that spells out its default so needs no higher feature level. */
  readonly omitted?: unknown;
  /** Both are only for a value that is stored in another form than the reader decodes. */
  readonly toStored?: (decoded: never) => unknown;
  readonly toFile?: (stored: never) => unknown;
}

export const optional = Schema.optionalKey;

/** The key's value is stored at this path. A field that is added after a release must be `optional`. */
export function field<Path extends string, S>(path: Path, schema: S, conversion: Conversion = {}): StoredField<Path, S> {
  return { path, steps: path.split("."), schema, source: "written", ...conversion };
}

/** The key names a file, artifact or image. The digest that the caller of `toSpec` has pinned for it is stored. */
export function pinnedField<Path extends string, S>(path: Path, schema: S): StoredField<Path, S> {
  return { ...field(path, schema), source: "pin" };
}

/** Several keys make up this field, so code in file/to-spec.ts builds it and code in file/write.ts takes it apart. */
export function convertedByCode<Path extends string, S>(path: Path, schema: S): StoredField<Path, S> {
  return { ...field(path, schema), source: "code" };
}

/** Such code stores the key inside the field of another key. */
export const partOf = (path: string): StoredField<string, undefined> => convertedByCode(path, undefined);

/** For a section whose fields stand in one struct with the fields of top-level keys. spec.ts joins their Schemas. */
export const mergedInto = (path: string): StoredField<string, undefined> => ({ ...field(path, undefined), source: "merge" });

/** The key only tells the reader or the command what to do. */
export const notStored = null;

/**
 * The fields for a `Schema.Struct`: those whose path is `prefix` and one more name. With the prefix "template.vm." the key at
 * "template.vm.engine" gives the field `engine`.
 */
export function storedFields<K extends Declarations, Prefix extends string = "">(keys: K, prefix: Prefix = "" as Prefix) {
  const fields: Record<string, Schema.Top> = {};
  for (const { stored } of Object.values(keys)) {
    if (stored?.schema === undefined || !stored.path.startsWith(prefix)) continue;
    const name = stored.path.slice(prefix.length);
    if (!name.includes(".")) fields[name] = stored.schema;
  }
  return fields as unknown as { readonly [N in keyof K as FieldName<K[N]["stored"], Prefix>]: SchemaOf<K[N]["stored"]> };
}

/** The same choice for the type checker. `never` leaves the key out. */
type FieldName<Stored, Prefix extends string> = Stored extends { path: `${Prefix}${infer Name}`; schema: object }
  ? Exclude<Name, `${string}.${string}`>
  : never;
type SchemaOf<Stored> = Stored extends { schema: infer S } ? S : never;

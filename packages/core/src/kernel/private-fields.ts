/**
 * Marks the fields of a Schema that viewers may not read, and finds them in a value (docs/internals/identity.md).
 * A field of any JSON that has no mark counts as private, because nobody has said what it holds.
 */
import * as Schema from "effect/Schema";
import type * as SchemaAST from "effect/SchemaAST";
import type { Identity } from "./event.ts";
import { isRecord } from "./json.ts";

/** A text, the path of a URL, a program with its arguments, or only arguments. */
export type PrivateValue = "text" | "path" | "command" | "arguments";
/** JSON whose Schema a higher domain has: an event, the spec of an object or of an operation, or a thing in the diff of a backup. */
export type Container = "event" | "objectSpec" | "operationSpec" | "changedThing";
export type Privacy = PrivateValue | Container | "unmarked";

/** Returns what stands in the field's place. `path` names an entry of a list by its name, so it is the same in two versions of a spec. */
export type Visit = (value: unknown, privacy: Privacy, path: string) => unknown;
type Mapper = (value: unknown, visit: Visit, path: string) => unknown;

export const mayReadValues = ({ role }: Pick<Identity, "role">): boolean => role !== "viewer";

export const privateField = <S extends Schema.Top>(privacy: PrivateValue | Container, schema: S): S["Rebuild"] =>
  schema.annotate({ privacy });

/** For JSON that holds no private value, or only what the caller has sent. */
export const publicField = <S extends Schema.Top>(schema: S): S["Rebuild"] => schema.annotate({ privacy: "public" });
export const PublicJson = publicField(Schema.Unknown);

export const hasPrivateFields = ({ ast }: Schema.Top): boolean => mapperOf(ast) !== null;

/** The value with each private field replaced. It need not fit the Schema. What has not changed keeps its identity. */
export function mapPrivateFields<V>({ ast }: Schema.Top, value: V, visit: Visit): V {
  const map = mapperOf(ast);
  return map === null ? value : (map(value, visit, "") as V);
}

/** Null for a Schema without private fields, so that its values are not walked. */
const mappers = new WeakMap<SchemaAST.AST, Mapper | null>();

function mapperOf(ast: SchemaAST.AST): Mapper | null {
  let mapper = mappers.get(ast);
  if (mapper === undefined) {
    mapper = buildMapper(ast);
    mappers.set(ast, mapper);
  }
  return mapper;
}

function buildMapper(ast: SchemaAST.AST): Mapper | null {
  const privacy = privacyOf(ast);
  if (privacy === "public") return null;
  if (privacy !== undefined) return (value, visit, path) => (value === null ? value : visit(value, privacy, path));
  if (ast._tag === "Objects") return buildObjectMapper(ast);
  if (ast._tag === "Union") return combine(ast.types);
  return ast._tag === "Arrays" ? buildListMapper(ast) : null;
}

/** The walk does not look into these. */
const opaqueTags: ReadonlySet<SchemaAST.AST["_tag"]> = new Set(["Unknown", "Any", "ObjectKeyword", "Declaration", "Suspend"]);

function privacyOf({ _tag, annotations, checks }: SchemaAST.AST): Privacy | "public" | undefined {
  // Effect puts an annotation on the check that is the last at that moment.
  const marks = [annotations, ...(checks ?? []).map((check) => check.annotations)].flatMap((each) => each?.["privacy"] ?? []);
  return (marks.at(-1) as Privacy | "public" | undefined) ?? (opaqueTags.has(_tag) ? "unmarked" : undefined);
}

/** Applies the marks of all alternatives, because hiding too much is the safe error. */
function combine(alternatives: readonly SchemaAST.AST[]): Mapper | null {
  const all = alternatives.flatMap((each) => mapperOf(each) ?? []);
  return all.length === 0 ? null : (value, visit, path) => all.reduce((mapped, map) => map(mapped, visit, path), value);
}

function buildObjectMapper({ propertySignatures, indexSignatures }: SchemaAST.Objects): Mapper | null {
  const byName = new Map(propertySignatures.map(({ name, type }) => [String(name), mapperOf(type)]));
  const ofOthers = combine(indexSignatures.map(({ type }) => type));
  const privateNames = [...byName].flatMap(([name, map]) => (map === null ? [] : name));
  if (privateNames.length === 0 && ofOthers === null) return null;
  return (value, visit, path) => {
    if (!isRecord(value)) return value;
    const changed: [string, unknown][] = [];
    for (const name of ofOthers === null ? privateNames : Object.keys(value)) {
      const map = byName.has(name) ? byName.get(name) : ofOthers;
      if (map == null || value[name] === undefined) continue;
      const mapped = map(value[name], visit, `${path}.${name}`);
      if (mapped !== value[name]) changed.push([name, mapped]);
    }
    return changed.length === 0 ? value : { ...value, ...Object.fromEntries(changed) };
  };
}

function buildListMapper({ elements, rest }: SchemaAST.Arrays): Mapper | null {
  const map = combine([...elements, ...rest]);
  if (map === null) return null;
  return (value, visit, path) => {
    if (!Array.isArray(value)) return value;
    const mapped = value.map((entry: unknown, at) => map(entry, visit, `${path}.${nameOfEntry(entry) ?? at}`));
    return mapped.every((entry, at) => entry === value[at]) ? value : mapped;
  };
}

function nameOfEntry(entry: unknown): string | undefined {
  const name = isRecord(entry) ? (entry["name"] ?? entry["path"]) : undefined;
  return typeof name === "string" ? name : undefined;
}

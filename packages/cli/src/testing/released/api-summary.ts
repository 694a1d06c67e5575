/**
 * What a program may rely on in an OpenAPI document, as short lists: routes, what they take and what they answer. Two summaries can be
 * compared where the documents cannot, because their texts and schema names change. Run with a document's path, it prints the summary.
 */
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}
interface Content {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}
interface Operation {
  readonly parameters?: readonly { readonly name: string; readonly required?: boolean }[];
  readonly requestBody?: Content;
  readonly responses?: Readonly<Record<string, Content>>;
}
interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

export interface RouteSummary {
  /** Names of parameters and `body.field`; those that must be given end in `!`. */
  readonly takes: readonly string[];
  /** Paths of the fields of a success, `backups[].commit`. */
  readonly answers: readonly string[];
}
export type ApiSummary = Readonly<Record<string, RouteSummary>>;

const depthMax = 6;

export function summariseApi(document: Document): ApiSummary {
  const resolve = (schema: Schema): Schema => {
    if (schema.$ref === undefined) return schema;
    const parts = schema.$ref.slice(2).split("/");
    const found = parts.reduce<unknown>(
      (at, part) => (at as Record<string, unknown>)[part.replaceAll("~1", "/").replaceAll("~0", "~")],
      document,
    );
    return resolve(found as Schema);
  };
  /** Also those that only some of the alternatives have. */
  const fieldsOf = (given: Schema, path = "", depth = 0): string[] => {
    if (depth > depthMax) return [];
    const schema = resolve(given);
    const parts = [...(schema.allOf ?? []), ...(schema.anyOf ?? []), ...(schema.oneOf ?? [])];
    const own = Object.entries(schema.properties ?? {}).flatMap(([name, value]) => {
      const field = path === "" ? name : `${path}.${name}`;
      return [field, ...fieldsOf(value, field, depth + 1)];
    });
    const items = schema.items === undefined ? [] : fieldsOf(schema.items, `${path}[]`, depth + 1);
    return [...own, ...items, ...parts.flatMap((part) => fieldsOf(part, path, depth))];
  };
  const schemasOf = ({ content }: Content): Schema[] => Object.values(content ?? {}).flatMap(({ schema }) => schema ?? []);
  const sorted = (names: readonly string[]): string[] => [...new Set(names)].toSorted();

  const summarise = (operation: Operation): RouteSummary => {
    const parameters = (operation.parameters ?? []).map(({ name, required }) => `${name}${required === true ? "!" : ""}`);
    const body = schemasOf(operation.requestBody ?? {}).flatMap((schema) => {
      const required = resolve(schema).required ?? [];
      return fieldsOf(schema).map((field) => `body.${field}${required.includes(field) ? "!" : ""}`);
    });
    const successes = Object.entries(operation.responses ?? {}).filter(([code]) => code < "300");
    const answers = successes.flatMap(([, response]) => schemasOf(response)).flatMap((schema) => fieldsOf(schema));
    return { takes: sorted([...parameters, ...body]), answers: sorted(answers) };
  };
  return Object.fromEntries(
    Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, summarise(operation)]),
    ),
  );
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  console.log(JSON.stringify(summariseApi(JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as Document), null, 1));
}

/** Where a line of a TOML text stands, and what its JSON Schema offers there. The text need not be valid: it is being typed. */
export type Path = readonly (string | number)[];

export interface JsonSchema {
  readonly description?: string;
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly JsonSchema[];
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly patternProperties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: JsonSchema | boolean;
}

const partsOf = (dotted: string): string[] => dotted.match(/"[^"]*"|[\w-]+/g)?.map((part) => part.replaceAll('"', "")) ?? [];

/** The table that is open after these lines. An entry of `[[services]]` is `["services", 0]`. */
function tableAfter(lines: readonly string[]): Path {
  const entries = new Map<string, number>();
  let table: Path = [];
  for (const line of lines) {
    const [, brackets, dotted] = /^\s*(\[\[?)([\w".\s-]+)\]\]?\s*(?:#.*)?$/.exec(line) ?? [];
    if (dotted === undefined) continue;
    const parts = partsOf(dotted);
    const path: Path[number][] = [];
    for (const [at, part] of parts.entries()) {
      path.push(part);
      const key = path.join("\n");
      if (brackets === "[[" && at === parts.length - 1) entries.set(key, (entries.get(key) ?? -1) + 1);
      const entry = entries.get(key);
      if (entry !== undefined) path.push(entry);
    }
    table = path;
  }
  return table;
}

/** Of the key or the table on a line, which counts from 1. */
export function pathAtLine(text: string, line: number): Path {
  const lines = text.split("\n").slice(0, line);
  return [...tableAfter(lines), ...partsOf(/^([\w".\s-]+)=/.exec(lines.at(-1) ?? "")?.[1] ?? "")];
}

const formsOf = (schema: JsonSchema): readonly JsonSchema[] => [schema, ...(schema.anyOf ?? []).flatMap(formsOf)];

/** The forms of a value, or of its items if it is a list. */
const entriesOf = (schema: JsonSchema): readonly JsonSchema[] =>
  formsOf(schema).flatMap((form) => (form.items === undefined ? form : formsOf(form.items)));

function schemaAt(schema: JsonSchema, [key, ...rest]: Path): JsonSchema {
  if (key === undefined) return schema;
  if (typeof key === "number") return schemaAt(schema, rest);
  const inner = entriesOf(schema).flatMap(
    ({ properties = {}, patternProperties = {}, additionalProperties: others }) =>
      (Object.hasOwn(properties, key) ? properties[key] : Object.values(patternProperties)[0]) ??
      (typeof others === "object" ? others : []),
  );
  return schemaAt({ anyOf: inner }, rest);
}

const keysOf = (schema: JsonSchema) => entriesOf(schema).flatMap(({ properties = {} }) => Object.entries(properties));

export interface Offer {
  readonly label: string;
  /** What is inserted. */
  readonly apply: string;
  readonly info?: string;
}

const described = (label: string, apply: string, { description }: JsonSchema): Offer => ({
  label,
  apply,
  ...(description !== undefined && { info: description.replaceAll(/\[([^\]]+)\]\([^)]*\)/g, "$1").replaceAll("`", "") }),
});

function headersOf(schema: JsonSchema, above = ""): readonly Offer[] {
  return keysOf(schema).flatMap(([key, inner]) => {
    if (!entriesOf(inner).some(({ type }) => type === "object")) return [];
    const header = formsOf(inner).some(({ items }) => items !== undefined) ? `[[${above}${key}]]` : `[${above}${key}]`;
    return [described(header, header, inner), ...headersOf(inner, `${above}${key}.`)];
  });
}

/** `before`: the text up to the cursor. An offer replaces the `typed` end of it. */
export function complete(schema: JsonSchema, before: string): { readonly typed: string; readonly offers: readonly Offer[] } {
  const lines = before.split("\n");
  const line = lines.pop()!;
  const [, header] = /^\s*(\[[[\w.-]*)$/.exec(line) ?? [];
  if (header !== undefined) return { typed: header, offers: headersOf(schema) };
  // Closed texts and inline tables say nothing of where the cursor is.
  const open = line.replaceAll(/"(?:[^"\\]|\\.)*"|'[^']*'/g, "0").replaceAll(/\{[^{}]*\}/g, "0");
  const table = [...tableAfter(lines), ...[...open.matchAll(/([\w.-]+)\s*=[^={]*\{/g)].flatMap(([, key]) => partsOf(key!))];
  const last = open.split(open.includes("{") ? /[{,]/ : "\n").at(-1)!;
  const [, dotted, key] = /^\s*((?:[\w-]+\.)*)([\w-]*)$/.exec(last) ?? [];
  if (key !== undefined) {
    const keys = keysOf(schemaAt(schema, [...table, ...partsOf(dotted!)]));
    return { typed: key, offers: keys.map(([name, inner]) => described(name, `${name} = `, inner)) };
  }
  const [, name, typed = ""] = /^\s*([\w.-]+)\s*=\s*("?[\w-]*)$/.exec(last) ?? [];
  const forms = name === undefined ? [] : formsOf(schemaAt(schema, [...table, ...partsOf(name)]));
  const values = forms.flatMap((form) => form.enum ?? (form.type === "boolean" ? [true, false] : []));
  return { typed, offers: [...new Set(values.map((value) => JSON.stringify(value)))].map((text) => described(text, text, {})) };
}

export function schemaKindOf(text: string): string {
  const hasBlueprintKey = /^\s*(?:\[+\s*)?(?:services|slices|jobs|deployment)\s*[\].=]/m.test(text);
  if (hasBlueprintKey) return "blueprint";
  const beginsWithTable = /^\s*\[/.test(text.replaceAll(/^\s*#.*/gm, ""));
  return beginsWithTable ? "fleet" : "workload";
}

/** YAML as a tree in which each value knows its file and line, also after files have been merged. */
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  visit,
  type Document,
  type Node as YamlNode,
} from "yaml";
import { explainScalar, explainSyntaxError } from "./pasted.ts";
import type { VariableUse } from "./variable-uses.ts";

export interface Place {
  readonly file: string;
  readonly line: number;
  /** "services.web.ports". */
  readonly key: string;
}

export type Scalar = string | number | boolean | null;
export type Entries = ReadonlyMap<string, Node>;

export interface Node {
  readonly place: Place;
  readonly value: Scalar | Node[] | Map<string, Node>;
  /** "!reset" and "!override" steer a merge. */
  readonly tag?: string | undefined;
  /** The parts of a text that come from `.env`, an env file or the shell. */
  readonly uses?: readonly VariableUse[];
}

/** The file cannot be read any further. No message quotes a value, which may be a password. */
export class ComposeFault extends Error {
  readonly place: Place;
  readonly remedy: string;

  constructor(place: Place, message: string, remedy: string) {
    super(message);
    this.place = place;
    this.remedy = remedy;
  }
}

/** Aliases multiply, and may name what holds them. */
const limits = { values: 100_000, depth: 32 };

export type Expand = (text: string, place: Place) => { readonly value: string } & Pick<Node, "uses">;

interface Source {
  readonly placeAt: (offset: number, key: string) => Place;
  readonly expand: Expand;
  readonly warn: (fault: ComposeFault) => void;
}

/** The documents of a file, at least one. Follows aliases and `<<`. `expand` fills the variables into a text. */
export function parseDocuments(text: string, file: string, expand: Expand, warn: Source["warn"]): readonly Node[] {
  const lines = new LineCounter();
  // yaml's own check of repeated keys takes quadratic time, and its `resolve` walks the whole document for each alias.
  const documents = parseAllDocuments(text, { schema: "failsafe", lineCounter: lines, prettyErrors: false, uniqueKeys: false });
  const placeAt = (offset: number, key: string): Place => ({ file, line: lines.linePos(offset).line, key });
  const [syntax] = documents.flatMap(({ errors }) => errors);
  if (syntax !== undefined) {
    const { line } = placeAt(syntax.pos[0], "");
    const cause = explainSyntaxError(text, line) ?? { line, message: syntax.message, remedy: "correct it" };
    throw new ComposeFault({ file, line: cause.line, key: "" }, `the YAML cannot be read: ${cause.message}`, cause.remedy);
  }
  if (documents.length === 0) return [{ place: { file, line: 1, key: "" }, value: null }];
  return documents.map((document) => convertDocument(document, { placeAt, expand, warn }));
}

function convertDocument(document: Document.Parsed, { placeAt, expand, warn }: Source): Node {
  const checkPasted = (text: string, place: Place, key: string): void => {
    const cause = explainScalar(text, key);
    if (cause?.isCertain === true) throw new ComposeFault(place, cause.message, cause.remedy);
    if (cause !== undefined) warn(new ComposeFault(place, `${cause.message}, as part of its text`, cause.remedy));
  };
  const anchors = new Map<string, YamlNode>();
  const targets = new Map<YamlNode, YamlNode | undefined>();
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  let room = limits.values;
  const offsetOf = (node: unknown): number => (node as YamlNode | null)?.range?.[0] ?? 0;
  const convert = (node: unknown, place: Place, depth: number): Node => {
    if (--room < 0 || depth > limits.depth)
      throw new ComposeFault(
        place,
        `the file has more than ${limits.values} values or ${limits.depth} levels`,
        "check its aliases",
      );
    if (isAlias(node)) {
      if (targets.get(node) === undefined) throw new ComposeFault(place, `there is no anchor &${node.source}`, "set it above");
      return convert(targets.get(node), place, depth + 1);
    }
    const tag = (node as YamlNode | null)?.tag;
    if (isSeq(node))
      return { place, tag, value: node.items.map((item) => convert(item, placeAt(offsetOf(item), place.key), depth + 1)) };
    if (isMap(node)) {
      const own = new Map<string, Node>();
      const merged: Node[] = [];
      for (const { key, value } of node.items) {
        const name = isScalar(key) ? String(key.value) : "?";
        const inner = placeAt(offsetOf(key), name === "<<" ? place.key : `${place.key}${place.key && "."}${name}`);
        checkPasted(name, inner, place.key);
        const found = convert(value, inner, depth + 1);
        if (own.has(name)) throw new ComposeFault(inner, `${inner.key} is given twice`, "keep one of the two");
        if (name === "<<") merged.push(...(Array.isArray(found.value) ? found.value : [found]));
        else own.set(name, found);
      }
      return { place, tag, value: new Map([...merged.toReversed().flatMap((one) => [...entriesOf(one)]), ...own]) };
    }
    if (!isScalar(node)) return { place, value: null };
    const written = typeof node.value === "string" ? node.value : "";
    if (node.type === "PLAIN") checkPasted(written, placeAt(offsetOf(node), place.key), place.key);
    const value = node.type === "PLAIN" && tag !== "tag:yaml.org,2002:str" ? resolvePlain(written) : written;
    return { place, tag, ...(typeof value === "string" ? expand(value, place) : { value }) };
  };
  return convert(document.contents, placeAt(document.range[0], ""), 0);
}

/** As Compose's YAML library does: `yes` is a text, and `0440` is octal. */
function resolvePlain(text: string): Scalar {
  if (/^(?:|~|null|Null|NULL)$/.test(text)) return null;
  if (/^(?:true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase() === "true";
  if (!/^(?:[-+]?(?:\d[\d_]*\.?\d*|\.\d+)(?:[eE][-+]?\d+)?|0x[\da-fA-F]+|0o[0-7]+)$/.test(text)) return text;
  const number = Number(text.replaceAll("_", "").replace(/^0(?=[0-7]+$)/, "0o"));
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER ? number : text;
}

export const isTable = (node: Node | undefined): boolean => node?.value instanceof Map;

const mustBe = ({ place }: Node, what: string): ComposeFault =>
  new ComposeFault(place, `${place.key || "the file"} must be ${what}`, "check its indentation; see: docker compose config");

/** Here and below, a value that is absent or null is empty. */
export function entriesOf(node: Node | undefined): Entries {
  if (node === undefined || node.value === null) return new Map();
  if (node.value instanceof Map) return node.value;
  throw mustBe(node, "a mapping");
}

/** A single text counts as a list of one. */
export function itemsOf(node: Node | undefined): readonly Node[] {
  if (node === undefined || node.value === null) return [];
  if (node.value instanceof Map) throw mustBe(node, "a list");
  return Array.isArray(node.value) ? node.value : [node];
}

export function scalarText(node: Node | undefined): string | undefined {
  if (node === undefined || node.value === null) return undefined;
  if (typeof node.value === "object") throw mustBe(node, "a single value");
  return String(node.value);
}

export const textsOf = (node: Node | undefined): readonly string[] => itemsOf(node).map((item) => scalarText(item) ?? "");
export const child = (node: Node | undefined, key: string): Node | undefined => entriesOf(node).get(key);
export const textAt = (node: Node | undefined, key: string): string | undefined => scalarText(child(node, key));

export function isTrue(node: Node | undefined, otherwise = false): boolean {
  const text = scalarText(node);
  if (node === undefined || text === undefined) return otherwise;
  if (!/^(?:true|yes|on|y|false|no|off|n)$/i.test(text)) throw mustBe(node, "true or false");
  return /^(?:t|y|on)/i.test(text);
}

/** A mapping in the place of `origin`. Fields that are undefined are left out. */
export function tableAt(origin: Node, fields: Iterable<readonly [string, Scalar | Node | undefined]>): Node {
  const { place, tag } = origin;
  const entries = [...fields].flatMap(([key, value]): [string, Node][] => {
    if (value === undefined) return [];
    return [
      [key, value !== null && typeof value === "object" ? value : { place: { ...place, key: `${place.key}.${key}` }, value }],
    ];
  });
  return { place, tag, value: new Map(entries) };
}

/** The same mapping, with these fields added, replaced or, if undefined, removed. */
export const withFields = (node: Node, fields: Readonly<Record<string, Scalar | Node | undefined>>): Node =>
  tableAt(node, new Map<string, Scalar | Node | undefined>([...entriesOf(node), ...Object.entries(fields)]));

/** Without places, and without nulls. */
export function toPlain({ value }: Node): unknown {
  if (Array.isArray(value)) return value.filter((item) => item.value !== null).map(toPlain);
  if (!(value instanceof Map)) return value;
  return Object.fromEntries([...value].flatMap(([key, item]) => (item.value === null ? [] : [[key, toPlain(item)]])));
}

/**
 * Turns a parsed YAML document into the plain values that shapes read. Aliases and `<<` are followed. No scalar is converted here: a quoted
 * or tagged one becomes a string, and a plain one becomes `Unquoted`, whose key decides its type. A plain empty value, `~` or `null`
 * becomes undefined, as if its key were left out.
 */
import { isAlias, isMap, isScalar, isSeq, visit, type Document, type Node, type Scalar, type YAMLMap } from "yaml";
import { isMapping, Unquoted, type Fault, type Path } from "../format/shape.ts";

/** After `tooLarge` the values are incomplete, so there is nothing to read. Any other fault leaves a tree that can still be checked. */
export type Tree = { readonly kind: "converted"; readonly value: unknown } | { readonly kind: "tooLarge" };

/** Aliases multiply, and one may name the node that holds it. So values are counted each time that they are reached, and an alias is one. */
const valuesMax = 100_000;
const depthMax = 32;

/** Adds to `faults` each repeated key, each alias without an anchor, and the fault of a tree that is too large. */
export function toTree(document: Document, faults: Fault[]): Tree {
  const converter = new Converter(findAliasTargets(document), faults);
  const value = converter.convert(document.contents, []);
  if (!converter.isTooLarge) return { kind: "converted", value };
  faults.push({ path: [], message: `has more than ${valuesMax} values or ${depthMax} levels` });
  return { kind: "tooLarge" };
}

/** Each alias names the last such anchor above it. One pass finds all, while yaml's own `resolve` walks the document for each alias. */
function findAliasTargets(document: Document): ReadonlyMap<Node, Node | undefined> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Node, Node | undefined>();
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

class Converter {
  /** Once this is set, every further node gives undefined at once. */
  isTooLarge = false;
  #valueCount = 0;
  readonly #aliasTargets: ReadonlyMap<Node, Node | undefined>;
  readonly #faults: Fault[];

  constructor(aliasTargets: ReadonlyMap<Node, Node | undefined>, faults: Fault[]) {
    this.#aliasTargets = aliasTargets;
    this.#faults = faults;
  }

  convert(node: unknown, path: Path): unknown {
    this.#valueCount += 1;
    if (this.#valueCount > valuesMax || path.length > depthMax) this.isTooLarge = true;
    if (this.isTooLarge) return undefined;
    if (isAlias(node)) return this.#followAlias(node, path);
    if (isSeq(node)) return node.items.map((item, index) => this.convert(item, [...path, index]));
    if (isMap(node)) return this.#convertMapping(node, path);
    return isScalar(node) ? convertScalar(node) : undefined;
  }

  /** An alias without an anchor is a fault, and gives undefined. */
  #followAlias(alias: Node, path: Path): unknown {
    const target = this.#aliasTargets.get(alias);
    if (target === undefined) this.#faults.push({ path, message: "names an anchor that is not set above it" });
    return this.convert(target, path);
  }

  /**
   * A repeated key is a fault, and its last value counts. `<<` merges a mapping, or a list of mappings, and may stand several times. With any
   * other value it is an ordinary key. The mapping's own keys win over merged ones, and an earlier merged mapping wins over a later one.
   */
  #convertMapping(mapping: YAMLMap, path: Path): Record<string, unknown> {
    const ownEntries = new Map<string, unknown>();
    const merged: Readonly<Record<string, unknown>>[] = [];
    for (const pair of mapping.items) {
      const name = isScalar(pair.key) ? String(pair.key.value) : "?";
      const keyPath = [...path, name];
      const value = this.convert(pair.value, keyPath);
      if (ownEntries.has(name)) this.#faults.push({ path: keyPath, message: "is given twice", hint: "keep one of the two" });
      const items: readonly unknown[] = Array.isArray(value) ? value : [value];
      if (name === "<<" && items.every(isMapping)) for (const item of items) merged.push(item);
      else ownEntries.set(name, value);
    }
    const mergedEntries = merged.toReversed().flatMap((other) => Object.entries(other));
    return Object.fromEntries([...mergedEntries, ...ownEntries]);
  }
}

function convertScalar(scalar: Scalar): string | Unquoted | undefined {
  const written = typeof scalar.value === "string" ? scalar.value : "";
  const isQuotedOrTagged = scalar.type !== "PLAIN" || scalar.tag !== undefined;
  if (isQuotedOrTagged) return written;
  return /^(?:|~|null|Null|NULL)$/.test(written) ? undefined : new Unquoted(written);
}

/** Reads a role's spec from YAML, with all of its errors at once (docs/reference/role-bundle-spec.md). */
import { isAlias, isMap, isScalar, isSeq, Lexer, LineCounter, parseDocument, visit, type Document, type Node } from "yaml";
import { isRecord } from "../../kernel/json.ts";
import { roleName } from "../format/parse-index.ts";
import type { Requirements } from "../format/role-index.ts";
import { sequenceOf } from "../format/sequence.ts";
import { formatFault, record, Unquoted, type Fault, type Path } from "../format/shape.ts";
import { listConflicts, listMissingPaths, type HasPath } from "./across-sections.ts";
import { codenameOf } from "./apt.ts";
import { specSections, type RoleSpec } from "./sections.ts";

/** A spec, and what follows from it. */
export interface Role {
  readonly name: string;
  readonly sequence: number;
  readonly target: Pick<Requirements, "os" | "architecture">;
  readonly spec: RoleSpec;
}

export interface SpecError {
  readonly line: number;
  readonly column: number;
  readonly message: string;
  readonly hint?: string | undefined;
}

const limits = { errors: 100, tokens: 50_000, values: 100_000, depth: 32 } as const;

/** `fileName`: without its ending. It is the role's name unless the spec has the key `role`. */
export function readSpec(
  text: string,
  fileName: string,
  hasPath: HasPath = () => true,
): Role | { readonly errors: readonly SpecError[] } {
  if (isTooLong(text)) {
    const hint = "a folder as the source of files takes one entry";
    return { errors: [{ line: 1, column: 1, message: `it has more than ${limits.tokens} words and signs`, hint }] };
  }
  const lines = new LineCounter();
  // Without a schema no value is converted: see `Unquoted`. yaml's own check of repeated keys takes quadratic time.
  const document = parseDocument(text, { schema: "failsafe", lineCounter: lines, prettyErrors: false, uniqueKeys: false });
  const refuse = (errors: readonly (Omit<SpecError, "line" | "column"> & { readonly offset: number })[]) => ({
    errors: errors
      .toSorted((a, b) => a.offset - b.offset)
      .slice(0, limits.errors)
      .map(({ offset, ...error }) => ({ line: lines.linePos(offset).line, column: lines.linePos(offset).col, ...error })),
  });
  // What follows a fault of syntax is mostly its echo.
  const [syntax] = [...document.errors, ...document.warnings];
  if (syntax !== undefined) {
    const why = syntax.code === "MULTIPLE_DOCS" ? "a second document starts here, and a file holds one role" : syntax.message;
    const hint = text.includes("\u00A0") ? "the file has no-break spaces, as from a web page: type plain ones" : undefined;
    return refuse([{ offset: syntax.pos[0], message: `the YAML cannot be read: ${why}`, hint }]);
  }
  const faults: Fault[] = [];
  const tree = toTree(document, faults);
  const role = tree === tooLarge ? undefined : readRole(tree ?? {}, fileName, hasPath, faults);
  if (role !== undefined) return role;
  return refuse(
    faults
      .slice(0, 10 * limits.errors)
      .map((fault) => ({ offset: offsetOf(document, fault.path), message: formatFault(fault), hint: fault.hint })),
  );
}

/** Asked before parsing, which takes seconds for a megabyte of short words. */
function isTooLong(text: string): boolean {
  let count = 0;
  for (const token of new Lexer().lex(text)) if (/[^\s\p{Cc}]/u.test(token) && ++count > limits.tokens) return true;
  return false;
}

function readRole(tree: unknown, fileName: string, hasPath: HasPath, faults: Fault[]): Role | undefined {
  const spec = record(specSections).read(tree, [], faults);
  if (!isRecord(tree) || tree instanceof Unquoted) return undefined;
  const fault = (key: string, message: string, hint: string) => void faults.push({ path: [key], message, hint });
  if (tree["debian"] === undefined && tree["ubuntu"] === undefined)
    fault("debian", "or ubuntu is missing", "for example: debian: {suites: [bookworm], architectures: [amd64]}");
  if (tree["debian"] !== undefined && tree["ubuntu"] !== undefined)
    fault("ubuntu", "stands beside debian, and a role bundle fits one release", "write a spec for each");
  const name = spec.role ?? roleName.read(fileName, [], []);
  if (tree["role"] === undefined && !name)
    fault("role", "is missing, and the file's name is not one of a role", "for example: role: gnb");
  const sequence = spec.sequence ?? sequenceOf(spec.bundle_version || "1");
  if (tree["sequence"] === undefined && sequence === undefined)
    fault(
      "sequence",
      "is missing, and bundle_version is not up to four numbers with dots",
      "write sequence: 1, and raise it with each version",
    );
  faults.push(...listConflicts(spec), ...listMissingPaths(spec, hasPath));
  const distribution = spec.debian ?? spec.ubuntu;
  if (faults.length > 0 || distribution === undefined || sequence === undefined) return undefined;
  const os = { id: spec.debian === undefined ? "ubuntu" : "debian", codename: codenameOf(distribution.suites[0] ?? "") } as const;
  return { name, sequence, spec, target: { os, architecture: distribution.architectures[0] ?? "amd64" } };
}

const tooLarge = Symbol("too large");

/** Follows aliases and `<<`. An empty value is undefined, as if its key were left out. */
function toTree(document: Document, faults: Fault[]): unknown {
  let room: number = limits.values;
  // In one pass: yaml's own `resolve` walks the whole document for each alias.
  const anchors = new Map<string, Node>();
  const targets = new Map<Node, Node | undefined>();
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  const convert = (node: unknown, path: Path): unknown => {
    // Aliases multiply, and may name what holds them.
    if (path.length > limits.depth) room = 0;
    if (--room < 0) return undefined;
    if (isAlias(node)) {
      if (targets.get(node) === undefined) faults.push({ path, message: "names an anchor that is not set above it" });
      return convert(targets.get(node), path);
    }
    if (isSeq(node)) return node.items.map((item, at) => convert(item, [...path, at]));
    if (isMap(node)) {
      const own = new Map<string, unknown>();
      const merged: unknown[] = [];
      for (const { key, value } of node.items) {
        const name = isScalar(key) ? String(key.value) : "?";
        const found = convert(value, [...path, name]);
        if (own.has(name)) faults.push({ path: [...path, name], message: "is given twice", hint: "keep one of the two" });
        if (name === "<<" && [found].flat().every((one) => isRecord(one) && !(one instanceof Unquoted))) merged.push(found);
        else own.set(name, found);
      }
      return Object.fromEntries([
        ...merged
          .flat()
          .toReversed()
          .flatMap((one) => Object.entries(one as object)),
        ...own,
      ]);
    }
    if (!isScalar(node)) return undefined;
    const written = typeof node.value === "string" ? node.value : "";
    if (node.type !== "PLAIN" || node.tag !== undefined) return written;
    return /^(?:|~|null|Null|NULL)$/.test(written) ? undefined : new Unquoted(written);
  };
  const tree = convert(document.contents, []);
  if (room >= 0) return tree;
  faults.push({ path: [], message: `has more than ${limits.values} values or ${limits.depth} levels` });
  return tooLarge;
}

/** Of the key, or of the nearest one above it that is written. */
function offsetOf(document: Document, path: Path): number {
  let node: unknown = document.contents;
  let offset: number = 0;
  for (const part of path) {
    const pair = isMap(node) ? node.items.findLast(({ key }) => isScalar(key) && key.value === part) : undefined;
    node = isSeq(node) ? node.items[Number(part)] : pair?.value;
    offset = ((pair?.key ?? node) as Node | undefined)?.range?.[0] ?? offset;
  }
  return offset;
}

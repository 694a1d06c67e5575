/**
 * Reads a role's spec from YAML (docs/reference/role-bundle-spec.md), and decides the role's name, sequence and target.
 *
 * The steps, of which each of the first three ends the reading if it fails:
 * 1. The text must not have too many tokens. This is asked first, because parsing a megabyte of short words takes seconds.
 * 2. The text must be YAML. Only its first error or warning is reported, since the later ones are mostly its echo.
 * 3. With its aliases followed, the tree must not be too large (yaml-tree.ts).
 * 4. Each section is read, and then the rules between sections are checked. All these faults are reported at once, together with repeated
 *    keys and unknown aliases from step 3, in the order of their lines.
 */
import { isMap, isScalar, isSeq, Lexer, LineCounter, parseDocument, type Document, type Node } from "yaml";
import { roleName } from "../format/parse-index.ts";
import type { Requirements } from "../format/role-index.ts";
import { sequenceOf } from "../format/sequence.ts";
import { formatFault, isMapping, record, type Fault, type Path } from "../format/shape.ts";
import { listConflicts, listMissingPaths, type HasPath } from "./across-sections.ts";
import { codenameOf } from "./apt.ts";
import { specSections, type RoleSpec } from "./sections.ts";
import { toTree } from "./yaml-tree.ts";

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

/** An error whose place is still an offset into the text. */
type ErrorAtOffset = Omit<SpecError, "line" | "column"> & { readonly offset: number };
/** The top-level keys as they were written, also those whose values are wrong. */
type Written = Readonly<Record<string, unknown>>;

const tokensMax = 50_000;
/** Of the first `locatedFaultsMax` faults that were found, the `errorsMax` that stand first in the file are reported. */
const locatedFaultsMax = 1_000;
const errorsMax = 100;

/** `fileName`: without its ending. It is the role's name unless the spec has the key `role`. */
export function readSpec(
  text: string,
  fileName: string,
  hasPath: HasPath = () => true,
): Role | { readonly errors: readonly SpecError[] } {
  if (hasTooManyTokens(text)) {
    const hint = "a folder as the source of files takes one entry";
    return { errors: [{ line: 1, column: 1, message: `it has more than ${tokensMax} words and signs`, hint }] };
  }

  const lines = new LineCounter();
  // The failsafe schema converts no value, so `1.10` stays as written. yaml's own check of repeated keys takes quadratic time.
  const document = parseDocument(text, { schema: "failsafe", lineCounter: lines, prettyErrors: false, uniqueKeys: false });
  const syntaxError = findSyntaxError(document, text);
  if (syntaxError !== undefined) return { errors: locateErrors([syntaxError], lines) };

  const faults: Fault[] = [];
  const tree = toTree(document, faults);
  if (tree.kind === "converted") {
    // An empty file is read as a mapping without keys, so that its errors name what is missing.
    const role = readRole(tree.value ?? {}, fileName, hasPath, faults);
    if (role !== undefined) return role;
  }
  const errors = faults
    .slice(0, locatedFaultsMax)
    .map((fault) => ({ offset: offsetOf(document, fault.path), message: formatFault(fault), hint: fault.hint }));
  return { errors: locateErrors(errors, lines) };
}

/** White space and the lexer's own control marks do not count. */
function hasTooManyTokens(text: string): boolean {
  let count = 0;
  for (const token of new Lexer().lex(text)) {
    if (/[^\s\p{Cc}]/u.test(token)) count += 1;
    if (count > tokensMax) return true;
  }
  return false;
}

/** A warning of the parser, such as an unknown tag, counts as an error too. */
function findSyntaxError(document: Document, text: string): ErrorAtOffset | undefined {
  const first = document.errors[0] ?? document.warnings[0];
  if (first === undefined) return undefined;
  const cause = first.code === "MULTIPLE_DOCS" ? "a second document starts here, and a file holds one role" : first.message;
  const hint = text.includes("\u00A0") ? "the file has no-break spaces, as from a web page: type plain ones" : undefined;
  return { offset: first.pos[0], message: `the YAML cannot be read: ${cause}`, hint };
}

/** Undefined if `faults` has any entry afterwards, also one that it had before. */
function readRole(tree: unknown, fileName: string, hasPath: HasPath, faults: Fault[]): Role | undefined {
  // `record` reports unknown, missing and wrong keys, and a tree that is no mapping. In `spec` a wrong key is absent or incomplete.
  const spec = record(specSections).read(tree, [], faults);
  if (!isMapping(tree)) return undefined;

  // The rules below ask `tree` whether a key was written, so that a key with a wrong value is not also reported as missing.
  faults.push(...distributionFaults(tree));

  // The faults of the file's name are discarded: a name that is not valid is just undefined.
  const name = spec.role ?? roleName.read(fileName, [], []);
  if (tree["role"] === undefined && !name)
    faults.push({
      path: ["role"],
      message: "is missing, and the file's name is not one of a role",
      hint: "for example: role: gnb",
    });

  // `sequenceOf` knows versions of up to four numbers with dots. A missing or wrong version has its own fault, so "1" stands in for it.
  const sequence = spec.sequence ?? sequenceOf(spec.bundle_version || "1");
  if (tree["sequence"] === undefined && sequence === undefined) {
    const message = "is missing, and bundle_version is not up to four numbers with dots";
    faults.push({ path: ["sequence"], message, hint: "write sequence: 1, and raise it with each version" });
  }

  // Sections that need each other, and files on this computer that the spec names.
  faults.push(...listConflicts(spec), ...listMissingPaths(spec, hasPath));

  if (faults.length > 0 || sequence === undefined) return undefined;
  const target = targetOf(spec);
  return target && { name, sequence, spec, target };
}

/** A spec has exactly one of `debian` and `ubuntu`. */
function distributionFaults(written: Written): readonly Fault[] {
  const hasDebian = written["debian"] !== undefined;
  const hasUbuntu = written["ubuntu"] !== undefined;
  if (!hasDebian && !hasUbuntu) {
    const hint = "for example: debian: {suites: [bookworm], architectures: [amd64]}";
    return [{ path: ["debian"], message: "or ubuntu is missing", hint }];
  }
  if (hasDebian && hasUbuntu) {
    const message = "stands beside debian, and a role bundle fits one release";
    return [{ path: ["ubuntu"], message, hint: "write a spec for each" }];
  }
  return [];
}

/** The first suite gives the codename, and the first architecture counts. Undefined if the spec has no valid distribution. */
function targetOf(spec: RoleSpec): Role["target"] | undefined {
  const distribution = spec.debian ?? spec.ubuntu;
  if (distribution === undefined) return undefined;
  const id = spec.debian === undefined ? "ubuntu" : "debian";
  const codename = codenameOf(distribution.suites[0] ?? "");
  return { os: { id, codename }, architecture: distribution.architectures[0] ?? "amd64" };
}

/**
 * The place of the key at this path, or else of the nearest key above it that is written. A repeated key has the place of its last
 * occurrence. Aliases and `<<` are not followed, so a fault inside them stands where they are used. Without any such key the offset is 0.
 */
function offsetOf(document: Document, path: Path): number {
  let node: unknown = document.contents;
  let offset = 0;
  for (const step of path) {
    const pair = isMap(node) ? node.items.findLast(({ key }) => isScalar(key) && key.value === step) : undefined;
    node = isSeq(node) ? node.items[Number(step)] : pair?.value;
    const keyOrItem = (pair?.key ?? node) as Node | undefined;
    offset = keyOrItem?.range?.[0] ?? offset;
  }
  return offset;
}

function locateErrors(errors: readonly ErrorAtOffset[], lines: LineCounter): readonly SpecError[] {
  const firstInFile = errors.toSorted((a, b) => a.offset - b.offset).slice(0, errorsMax);
  return firstInFile.map(({ offset, ...error }) => {
    const { line, col: column } = lines.linePos(offset);
    return { line, column, ...error };
  });
}

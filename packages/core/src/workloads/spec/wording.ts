/**
 * A template's *wording* is how it writes its variables, commands, headers and files: which parts stand in clear, and which are secrets.
 * Two wordings that give the same texts run the same instance (docs/internals/workloads.md). Agents load this file, so it
 * imports nothing of Effect.
 */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { listChecks } from "./checks.ts";
import { listCommands } from "./commands.ts";
import type { SpecFault } from "./fault.ts";
import { referenceForm } from "./references.ts";
import type { Template } from "./spec.ts";

export interface TemplateText {
  readonly kind: "variable" | "word" | "header" | "file";
  /** From the template to the text. */
  readonly path: SpecFault["path"];
  readonly text: string;
}

/** `text` is a literal without its escapes, the inside of a secret's braces, or a reference that the node fills in, as it is written. */
export interface Piece {
  readonly kind: "literal" | "secret" | "reference";
  readonly text: string;
}

export function listTexts(template: Template): readonly TemplateText[] {
  const ofTable = (kind: TemplateText["kind"], path: SpecFault["path"], table: Readonly<Record<string, string>> = {}) =>
    Object.keys(table)
      .toSorted()
      .map((name) => ({ kind, path: [...path, name], text: table[name] ?? "" }));
  return [
    ...ofTable("variable", ["environment"], template.environment),
    ...listCommands(template).flatMap(({ path, words }) =>
      words.map((text, at): TemplateText => ({ kind: "word", path: [...path, at], text })),
    ),
    ...listChecks(template).flatMap(([section, check]) => ofTable("header", [section, "headers"], check.headers)),
    ...template.files.map(({ content }, at): TemplateText => ({ kind: "file", path: ["files", at, "content"], text: content })),
  ];
}

/** A port behind a reference belongs to it, because the node puts an IPv6 address in brackets only there. */
const reference = String.raw`(?<reference>\$\{${referenceForm}\}(?::\d*)?)`;
const secretOrEscape = String.raw`\$(?<escaped>\$\{)|\$\{secrets:(?<secret>[^{}]*)\}`;
const patterns = {
  withSecrets: new RegExp(secretOrEscape, "g"),
  withBoth: new RegExp(`${secretOrEscape}|${reference}`, "g"),
  withReferences: new RegExp(String.raw`\$(?<escaped>\$\{${referenceForm}\})|${reference}`, "g"),
};

/** Reads a text as the node does. No literal is empty, and no two stand side by side. */
export function splitText({ references, commandSecrets }: Template, { kind, text }: TemplateText): readonly Piece[] {
  const takesSecrets = kind !== "word" || commandSecrets === true;
  if (!takesSecrets && references !== true) return joinLiterals([{ kind: "literal", text }]);
  const ofSecrets = references === true ? patterns.withBoth : patterns.withSecrets;
  const pieces: Piece[] = [];
  let end = 0;
  for (const { 0: whole, index, groups = {} } of text.matchAll(takesSecrets ? ofSecrets : patterns.withReferences)) {
    pieces.push({ kind: "literal", text: text.slice(end, index) + (groups["escaped"] ?? "") });
    if (groups["secret"] !== undefined) pieces.push({ kind: "secret", text: groups["secret"] });
    if (groups["reference"] !== undefined) pieces.push({ kind: "reference", text: whole });
    end = index + whole.length;
  }
  return joinLiterals([...pieces, { kind: "literal", text: text.slice(end) }]);
}

export function joinLiterals(pieces: readonly Piece[]): readonly Piece[] {
  const joined: Piece[] = [];
  for (const piece of pieces) {
    const last = joined.at(-1);
    if (piece.kind === "literal" && last?.kind === "literal") joined.splice(-1, 1, { ...last, text: last.text + piece.text });
    else if (piece.kind !== "literal" || piece.text !== "") joined.push(piece);
  }
  return joined;
}

export function withTexts(template: Template, texts: readonly TemplateText[]): Template {
  return texts.reduce((changed, { path, text }) => withValueAt(changed, path, text) as Template, template);
}

function withValueAt(whole: unknown, [key, ...rest]: SpecFault["path"], value: string): unknown {
  if (key === undefined) return value;
  if (Array.isArray(whole)) return whole.with(Number(key), withValueAt(whole[Number(key)], rest, value));
  const table = whole as Readonly<Record<string, unknown>>;
  return { ...table, [key]: withValueAt(table[key], rest, value) };
}

const listPaths = (template: Template) => listTexts(template).map(({ path }) => path);

/** Whether both have the same variables, as many words in each command, and so on. */
export const hasSameTextPlaces = (a: Template, b: Template): boolean =>
  a.references === b.references && isSameJson(listPaths(a), listPaths(b));

export const hasSameWording = (a: Template, b: Template): boolean =>
  a.references === b.references &&
  a.commandSecrets === b.commandSecrets &&
  a.hasOwnLiterals === b.hasOwnLiterals &&
  isSameJson(listTexts(a), listTexts(b));

/** `source` must have the same places for texts. */
export function withWording(template: Template, source: Template): Template {
  const { commandSecrets: _commandSecrets, hasOwnLiterals: _hasOwnLiterals, ...rest } = template;
  const { commandSecrets, hasOwnLiterals } = source;
  const flagged = { ...rest, ...(commandSecrets && { commandSecrets }), ...(hasOwnLiterals && { hasOwnLiterals }) };
  return withTexts(flagged, listTexts(source));
}

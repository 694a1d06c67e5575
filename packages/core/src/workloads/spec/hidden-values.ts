/**
 * What a viewer gets in place of a private value: a mark, and the references that the value has. So a viewer still sees which secrets and
 * services it uses, and a file that is written from it is valid.
 */
import type { Privacy } from "../../kernel/private-fields.ts";
import { referenceForm } from "./references.ts";

export const hiddenMark = "(hidden)";
/** In a plan, for a value that differs from the one before. */
export const changedMark = "(hidden, changed)";
/** In a viewer's own plan, for a value that the viewer has given. */
export const uncomparedMark = "(hidden, not compared)";

const markPattern = /^\/?(\(hidden(?:, changed|, not compared)?\))/;
const referencePattern = new RegExp(String.raw`(?<!\$)\$\{(?:secrets:[\w./@#-]+|${referenceForm})\}`, "g");
/** A whole command line that was written as one word does not have this form. */
const programPattern = /^[\w./+@:${}-]+$/;

/** Hiding a hidden value changes nothing. */
export function hideValue(value: unknown, privacy: Privacy, mark = hiddenMark): unknown {
  if (privacy === "path") return `/${findMark(value) ?? mark}`;
  if (typeof value === "string") return hideText(value, mark);
  if (!Array.isArray(value) || (privacy !== "command" && privacy !== "arguments")) return mark;
  const shownWords = privacy === "command" && programPattern.test(String(value[0])) ? 1 : 0;
  if (value.length <= shownWords) return value;
  return [...(value as readonly unknown[]).slice(0, shownWords), hideText(value.slice(shownWords).join(" "), mark)];
}

/** Whether the value has a mark in place of what it should hold. */
export const isHidden = (value: unknown): boolean => [value].flat().some((text) => findMark(text) !== undefined);

const findMark = (text: unknown): string | undefined => (typeof text === "string" ? markPattern.exec(text)?.[1] : undefined);

function hideText(text: string, mark: string): string {
  const references = [...new Set(text.match(referencePattern)?.map(withoutFreeText))];
  return references[0] === text ? text : [findMark(text) ?? mark, ...references].join(" ");
}

/** The item of a list of peers, and the two words of `founder?`, can be any text. */
const withoutFreeText = (reference: string): string =>
  reference.replace(/([{.]peers(?:\.\d+)?:).*/s, "$1<name>}").replace(/(:founder\?).*/s, "$1:}");

/** Turns what a condition has found into what an alert stores. */
import type { Finding, Severity } from "../../kernel/condition.ts";
import type { Remedy } from "../../kernel/remedy.ts";
import type { Statement } from "../alert/events.ts";
import { remediesMax } from "../alert/names.ts";

/** Findings quote programs and vendors, so they may hold any text. Each text of a statement is one line of limited length. */
export function statementFrom(finding: Finding, severity: Severity): Statement {
  const {
    summary,
    next,
    alternatives = [],
    effect = "other",
    origin = null,
    needsPerson = false,
    action = next.action,
  } = finding;
  const first = shorten({ ...next, ...(action && { action }) });
  return {
    severity,
    summary: toShortLine(summary, 400),
    next: { when: first.when, command: first.command },
    needsPerson,
    action: action ?? null,
    detail: {
      effect,
      origin: origin && toShortLine(origin, 300),
      remedies: [first, ...alternatives.map(shorten)].slice(0, remediesMax),
    },
  };
}

const shorten = ({ when, command, cost, action }: Remedy): Remedy => ({
  when: toShortLine(when, 200),
  command: toShortLine(command, 400),
  ...(cost && { cost: { kind: cost.kind, text: toShortLine(cost.text, 200) } }),
  ...(action && { action }),
});

/** Each run of control characters, line breaks and marks of text direction becomes one space. A line that is too long ends in "…". */
export function toShortLine(text: string, charsMax: number): string {
  const line = text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]+/gu, " ");
  const shortLine = line.length > charsMax ? `${line.slice(0, charsMax - 1)}…` : line;
  // The cut may have split a surrogate pair.
  return shortLine.toWellFormed();
}

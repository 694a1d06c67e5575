/** Patterns over the ids of alerts. The command loads this, so it imports no rules. */
import { someOf } from "../../kernel/text/some-of.ts";

/** This many subjects of a rule get an alert each. The others share one alert, called the overflow. */
export const separateMax = 100;
export const remediesMax = 5;

/** A rule's name stands for all its alerts. */
export const asPattern = (text: string): string => (text.includes(":") ? text : `${text}:*`);

/** `*` stands for any text. */
export function matches(pattern: string, text: string): boolean {
  const [first = "", ...parts] = pattern.split("*");
  const last = parts.pop();
  if (last === undefined) return text === first;
  if (!text.startsWith(first)) return false;
  let from = first.length;
  for (const part of parts) {
    const at = text.indexOf(part, from);
    if (at < 0) return false;
    from = at + part.length;
  }
  return text.length - last.length >= from && text.endsWith(last);
}

export const overflowSummary = (rule: string, subjects: readonly string[]): string =>
  `${rule} also fires for ${someOf(subjects, 3)}`.slice(0, 400);

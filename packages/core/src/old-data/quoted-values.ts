/**
 * Until 0.8.0, three kinds of message quoted a private value. They are in the log, and in the rows of placements, deployments, operations
 * and alerts, from where many answers repeat them.
 */
import { isRecord } from "../kernel/json.ts";

const quotedKeys = String.raw`[\w.-]*(?:command|args|before|after|join|leave|drill_check)|(?:health|readiness|roles\.[\w-]+)\.path`;

const quotes: readonly (readonly [RegExp, string])[] = [
  // A failed HTTP check had its path.
  [/GET \/.*? was answered with/gs, "the request was answered with"],
  // A host's failed probe had its arguments.
  [/(the probe \S+) (?!fails:).*? fails:/gs, "$1 fails:"],
  // The cause of an alert had the values of changed keys. They were cut short, so their end cannot be told.
  [new RegExp(`((?: set| changed|,) (?:${quotedKeys})) (?:from|to) ["[…].*`, "s"), "$1"],
];

/** Any JSON. What has not changed keeps its identity. */
export function withoutQuotedValues<V>(value: V): V {
  if (typeof value === "string") return quotes.reduce<string>((text, [quote, rest]) => text.replace(quote, rest), value) as V;
  if (!Array.isArray(value) && !isRecord(value)) return value;
  const entries = Object.entries(value).map(([key, inner]: [string, unknown]) => [key, withoutQuotedValues(inner)] as const);
  if (entries.every(([key, inner]) => Object.is(inner, (value as Record<string, unknown>)[key]))) return value;
  return (Array.isArray(value) ? entries.map(([, inner]) => inner) : Object.fromEntries(entries)) as V;
}

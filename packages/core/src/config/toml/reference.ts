/** Renders key tables for the pages of docs/reference/. */
import type { KeyText, Value } from "./keys.ts";

export type ReferenceKeys = Readonly<Record<string, KeyText & Pick<Value, "rule">>>;

export function renderKeyTable(title: string, about: string, keys: ReferenceKeys): string {
  const rows = Object.entries(keys).map(([name, { example, doc, rule, otherwise }]) => [
    `\`${name} = ${example}\``,
    doc,
    rule,
    otherwise ?? "**required**",
  ]);
  return `## ${title}\n${about}\n\n${renderTable(["key, with an example", "meaning", "value", "when left out"], rows)}`;
}

export function renderTable(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;
  return `${line(columns)}${"|---".repeat(columns.length)}|\n${rows.map(line).join("")}`;
}

/** A history in words. */
import type { EntryAnswer } from "../context/api.ts";
import { momentText } from "../terminal/moment.ts";
import { printable } from "../terminal/printable.ts";
import { renderTable, type Column } from "../terminal/table.ts";

export interface Step {
  readonly entry: EntryAnswer;
  readonly text: string;
}

const columns: readonly Column<Step>[] = [
  { title: "INDEX", cell: ({ entry }) => String(entry.index), right: true },
  { title: "TIME", cell: ({ entry }) => momentText(entry.at) },
  { title: "EVENT", cell: ({ text }) => printable(text), long: "wrap" },
];

export const renderSteps = (steps: readonly Step[], room: number): string => renderTable(columns, steps, false, room);

/** The connections that the private network has refused, or would. */
import type { ShownRefusal } from "@aether/core/internal/network/status/shapes";
import { formatPort, formatRemedy } from "@aether/core/internal/network/status/wording";
import { printable } from "../terminal/printable.ts";
import { renderTable, type Column } from "../terminal/table.ts";

const columns: readonly Column<ShownRefusal>[] = [
  { title: "CALLER", cell: ({ caller }) => printable(caller) },
  { title: "CALLEE", cell: ({ callee }) => printable(callee) },
  { title: "PORT", cell: formatPort, right: true },
  { title: "TIMES", cell: ({ count }) => String(count), right: true, spare: 1 },
  { title: "WAS", cell: ({ wasAllowed }) => (wasAllowed ? "counted" : "refused") },
  { title: "TO ALLOW IT", cell: (refusal) => printable(formatRemedy(refusal)), long: "wrap" },
];

/** Empty without any. */
export const formatRefusals = (refusals: readonly ShownRefusal[], wide: boolean, room: number | undefined): string =>
  refusals.length === 0 ? "" : renderTable(columns, refusals, wide, room);

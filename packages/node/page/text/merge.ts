/** Applies the frames of the overview's stream. */
import type { NodeLine, Overview, OverviewFrame } from "@aether/core/internal/monitoring/overview/shapes";

const entriesMax = 200;

let collator: Intl.Collator | undefined;
/** The first collator of a browser's process is slow to make, and must not delay the sign-in. */
export const byName = (a: string, b: string): number => (collator ??= new Intl.Collator("en", { numeric: true })).compare(a, b);

/** Nodes are kept sorted by name, so that each keeps its place on the map. Parts that have not changed keep their identity. */
export function merged(before: Overview | null, frame: OverviewFrame): Overview {
  const last = before?.entries.at(-1)?.index ?? 0;
  const added = frame.entries?.filter(({ index }) => index > last) ?? [];
  const entries =
    before !== null && added.length === 0 ? before.entries : [...(before?.entries ?? []), ...added].slice(-entriesMax);
  if (frame.t === "overview") return { ...frame, entries, nodes: sorted(frame.nodes) };
  return { ...before!, ...frame, entries, nodes: changedNodes(before!.nodes, frame.nodes, frame.removedNodes) };
}

const sorted = (nodes: readonly NodeLine[]): readonly NodeLine[] => nodes.toSorted(([a], [b]) => byName(a, b));

function changedNodes(before: readonly NodeLine[], changed: readonly NodeLine[] = [], removed: readonly string[] = []) {
  if (changed.length + removed.length === 0) return before;
  const nodes = new Map(before.map((node) => [node[0], node]));
  for (const node of changed) nodes.set(node[0], node);
  const hasNew = nodes.size > before.length;
  for (const name of removed) nodes.delete(name);
  return hasNew ? sorted([...nodes.values()]) : [...nodes.values()];
}

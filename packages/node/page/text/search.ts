/** What the search finds, and in which order. */
import type { Place } from "./place.ts";

export interface Hit {
  /** "Volume", or "Action" for one that belongs to no object. */
  readonly kind: string;
  readonly name: string;
  readonly to: Partial<Place>;
  /** Also searched, and shown beside the name. */
  readonly detail?: string;
  readonly state?: string;
  /** Of a workload that is a release or a job, and is changed only with its application. */
  readonly application?: string | undefined;
  /** The labels of the buttons on its page. Each is found as "LABEL NAME", and leads to that button. */
  readonly actions?: readonly string[];
  /** The object has no page of its own: its buttons are in the row of a table that begins with its name. */
  readonly isRow?: boolean;
  /** The label of a button at `to`, to which the hit itself leads. */
  readonly button?: string;
}

/** A hit, or one of its actions. */
export interface Result {
  readonly hit: Hit;
  readonly title: string;
  readonly button: string | undefined;
}

export interface Indexed {
  readonly hit: Hit;
  /** In lower case. */
  readonly name: string;
  readonly text: string;
}

/** The command line's words for what a button does. */
const synonyms: Readonly<Record<string, string>> = { Terminal: "shell exec", Screen: "console", Logs: "output" };

export const indexHit = (hit: Hit): Indexed => ({
  hit,
  name: hit.name.toLowerCase(),
  text: `${hit.name} ${hit.kind} ${hit.detail ?? ""} ${hit.state ?? ""}`.toLowerCase(),
});

/**
 * The best of those that hold every word, in any letter case, and how many there are. An action is found if a word begins a word of its
 * label. Among equals the shorter name comes first, and then the order of `index`.
 */
export function findHits(index: readonly Indexed[], query: string, limit: number): { results: readonly Result[]; count: number } {
  const words: readonly string[] = query.toLowerCase().match(/\S+/g) ?? [];
  const found: (Result & { readonly rank: number })[] = [];
  /** By label: the words that it leaves to be found in the object. Thousands of objects share a few labels. */
  const rests = new Map<string, readonly string[]>();
  const restOf = (label: string): readonly string[] => {
    if (!rests.has(label))
      rests.set(
        label,
        words.filter((word) => !` ${label.toLowerCase()} ${synonyms[label] ?? ""}`.includes(` ${word}`)),
      );
    return rests.get(label)!;
  };
  for (const entry of index) {
    const { hit, text } = entry;
    if (words.every((word) => text.includes(word)))
      found.push({ hit, title: hit.name, button: hit.button, rank: rankOf(entry, words) });
    for (const label of hit.actions ?? []) {
      const rest = restOf(label);
      if (rest.length < words.length && rest.every((word) => text.includes(word)))
        found.push({ hit, title: `${label} ${hit.name}`, button: label, rank: rankOf(entry, rest) + 500 });
    }
  }
  return { results: found.sort((a, b) => a.rank - b.rank).slice(0, limit), count: found.length };
}

/** The lowest is the best: the whole name, its start, a part of it, something beside it. */
function rankOf({ name }: Indexed, words: readonly string[]): number {
  if (words.length === 0) return 2_000;
  const ranks = words.map((word) => rankOfWord(name, word));
  return 1_000 * (name === words.join(" ") ? 0 : Math.min(...ranks)) + Math.min(name.length, 499);
}

function rankOfWord(name: string, word: string): number {
  if (name === word) return 0;
  if (name.startsWith(word)) return 1;
  if (name.includes(word)) return 2;
  return 3;
}

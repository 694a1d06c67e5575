/** "Did you mean": the nearest known word, if it is near enough to be a typing mistake, or begins with what was typed. */
import { editDistance } from "@aether/core/internal/kernel/nearest";

export function suggest(word: string, known: readonly string[]): string | undefined {
  const limit = typosAllowedIn(word);
  const near = known
    .map((candidate) => ({ candidate, distance: editDistance(word, candidate) }))
    .filter(({ candidate, distance: far }) => far <= limit || (word.length >= 3 && candidate.startsWith(word)))
    .toSorted((a, b) => a.distance - b.distance);
  return near[0]?.candidate;
}

function typosAllowedIn(word: string): number {
  if (word.length <= 3) return 1;
  return word.length <= 7 ? 2 : 3;
}

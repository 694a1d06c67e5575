/**
 * Shell patterns with *, ? and [a-z], matched by the shift-and algorithm: each place in the pattern is one bit, so a match takes one pass
 * over the text.
 */

export interface Glob {
  /** For each character that the pattern names, the places that accept it. */
  readonly accepting: ReadonlyMap<string, bigint>;
  /** The places that accept any character, and those after which any characters may follow. */
  readonly any: bigint;
  readonly stars: bigint;
  readonly last: bigint;
}

const globCharsMax = 64;

/** The pattern, or what is wrong with it. */
export function parseGlob(pattern: string): Glob | string {
  if (pattern.length > globCharsMax) return `a pattern has at most ${globCharsMax} characters`;
  const accepting = new Map<string, bigint>();
  let any = 0n;
  let stars = 0n;
  let last = 1n;
  for (const [piece] of pattern.matchAll(/\[[^\]]+\]|[^]/gu)) {
    if (piece === "*") {
      stars |= last;
      continue;
    }
    last <<= 1n;
    const characters = piece.startsWith("[") ? expandBrackets(piece) : [piece];
    if (characters === null) return "brackets list characters or ranges of letters or digits, such as [0-9a-f]";
    if (piece === "?") any |= last;
    for (const character of characters) accepting.set(character, (accepting.get(character) ?? 0n) | last);
  }
  return { accepting, any, stars, last };
}

export function matchesGlob({ accepting, any, stars, last }: Glob, text: string): boolean {
  let places = 1n;
  for (const character of text) {
    places = ((places << 1n) & (any | (accepting.get(character) ?? 0n))) | (places & stars);
    if (places === 0n) return false;
  }
  return (places & last) !== 0n;
}

const ranged = "0123456789abcdefghijklmnopqrstuvwxyz";

function expandBrackets(brackets: string): readonly string[] | null {
  if (/^\[(?:$|[!^])/.test(brackets)) return null;
  const members = Array.from(brackets.slice(1, -1).matchAll(/([0-9a-z])-([0-9a-z])|[^]/gu), ([piece, from, to]) =>
    from === undefined || to === undefined ? [piece] : ranged.slice(ranged.indexOf(from), ranged.indexOf(to) + 1).split(""),
  );
  return members.some((range) => range.length === 0) ? null : members.flat();
}

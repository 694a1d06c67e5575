/** The last change to what esbuild has written, and the same change to its source map. */
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec";

/** esbuild escapes all but comments and regular expressions. One wide character there makes V8 keep the whole source at two bytes each. */
const wideCharacter = /[\u0080-\uFFFF]/g;

const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

export const finishText = (text: string): string => text.replaceAll(wideCharacter, escape);

/** From the mappings of `text`, those of `finishText(text)`. */
export function finishMappings(text: string, mappings: string): string {
  if (text.search(wideCharacter) === -1) return mappings;
  const lines = text.split("\n");
  return encode(decode(mappings).map((segments, index) => moveSegments(lines[index] ?? "", segments)));
}

/** A segment's first number is its column. The last character comes first, so that each is compared with columns that include no escape before it. */
function moveSegments(line: string, segments: SourceMapSegment[]): SourceMapSegment[] {
  for (const { 0: character, index } of [...line.matchAll(wideCharacter)].toReversed())
    for (const segment of segments) if (segment[0] > index) segment[0] += escape(character).length - 1;
  return segments;
}

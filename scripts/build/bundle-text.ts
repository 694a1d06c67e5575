/** The last changes to what esbuild has written, and the same changes to its source map. */
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec";

/** esbuild escapes all but comments and regular expressions. One wide character there makes V8 keep the whole source at two bytes each. */
const wideCharacter = /[\u0080-\uFFFF]/;
/**
 * A daemon has no whitespace, and would be one line, which Node prints whole with an uncaught error. The line is broken before the path of
 * each module, so a stack frame leads to its source without a map too: a module's functions stand at the end of the line before its path.
 */
const moduleStart = /=__(?:esm|commonJS)\(\{(?=")/;
const changedPlaces = new RegExp(`${wideCharacter.source}|${moduleStart.source}`, "g");

const rewrite = (found: string): string =>
  wideCharacter.test(found) ? `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}` : `${found}\n`;

export const finishText = (text: string): string => text.replaceAll(changedPlaces, rewrite);

/** From the mappings of `text`, those of `finishText(text)`. */
export function finishMappings(text: string, mappings: string): string {
  if (text.search(changedPlaces) === -1) return mappings;
  const lines = text.split("\n");
  return encode(decode(mappings).flatMap((segments, index) => moveSegments(lines[index] ?? "", segments)));
}

/** The segments of each line that `line` becomes. A segment's first number is its column. */
function moveSegments(line: string, segments: readonly SourceMapSegment[]): SourceMapSegment[][] {
  const lines: SourceMapSegment[][] = [[]];
  let shift = 0;
  let next = 0;
  const moveUpTo = (column: number): void => {
    for (let segment = segments[next]; segment !== undefined && segment[0] < column; segment = segments[++next]) {
      segment[0] += shift;
      lines.at(-1)?.push(segment);
    }
  };
  for (const { 0: found, index } of line.matchAll(changedPlaces)) {
    const end = index + found.length;
    moveUpTo(end);
    if (wideCharacter.test(found)) {
      shift += rewrite(found).length - found.length;
    } else {
      lines.push([]);
      shift = -end;
    }
  }
  moveUpTo(Infinity);
  return lines;
}

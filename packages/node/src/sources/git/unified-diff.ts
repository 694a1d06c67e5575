/** Writes the change of one file as a unified diff that `git apply` takes. */

const contextLinesMax = 3;

/**
 * The diff has one hunk, from the first to the last line that differs: equal lines between them are removed and added again.
 * `after` is null for a deleted file. An unchanged file gives an empty text.
 */
export function formatDiff(file: string, before: string, after: string | null): string {
  if (before === after) return "";
  const oldLines = splitLines(before);
  const newLines = splitLines(after ?? "");
  const { atStart, atEnd } = countCommonLines(oldLines, newLines);

  const hunkStart = Math.max(0, atStart - contextLinesMax);
  const oldChangeEnd = oldLines.length - atEnd;
  const leading = oldLines.slice(hunkStart, atStart);
  const removed = oldLines.slice(atStart, oldChangeEnd);
  const added = newLines.slice(atStart, newLines.length - atEnd);
  const trailing = oldLines.slice(oldChangeEnd, oldChangeEnd + contextLinesMax);

  const formatRange = (all: readonly string[], changed: readonly string[]): string => {
    // Lines count from 1, but the range of an empty file begins at 0.
    const firstLine = all.length === 0 ? 0 : hunkStart + 1;
    return `${firstLine},${leading.length + changed.length + trailing.length}`;
  };
  return [
    `--- ${formatName("a", file)}\n`,
    `+++ ${after === null ? "/dev/null" : formatName("b", file)}\n`,
    `@@ -${formatRange(oldLines, removed)} +${formatRange(newLines, added)} @@\n`,
    markLines(" ", leading),
    markLines("-", removed),
    markLines("+", added),
    markLines(" ", trailing),
  ].join("");
}

/** Each line keeps its line end. */
function splitLines(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

/** No line counts for both ends. */
function countCommonLines(oldLines: readonly string[], newLines: readonly string[]): { atStart: number; atEnd: number } {
  const shorterLength = Math.min(oldLines.length, newLines.length);
  let atStart = 0;
  while (atStart < shorterLength && oldLines[atStart] === newLines[atStart]) atStart++;
  let atEnd = 0;
  while (atStart + atEnd < shorterLength && oldLines.at(-1 - atEnd) === newLines.at(-1 - atEnd)) atEnd++;
  return { atStart, atEnd };
}

/** A name with a quotation mark, a backslash or a control character is quoted. */
function formatName(side: "a" | "b", file: string): string {
  const name = `${side}/${file}`;
  return /["\\\p{Cc}]/u.test(file) ? JSON.stringify(name) : name;
}

function markLines(mark: string, lines: readonly string[]): string {
  return lines
    .map((line) => (line.endsWith("\n") ? `${mark}${line}` : `${mark}${line}\n\\ No newline at end of file\n`))
    .join("");
}

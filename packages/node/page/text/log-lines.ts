/** Cuts a program's output into lines that a page can show. */
// oxlint-disable-next-line no-control-regex -- colours and cursor movements of terminals
const escapes = /\u001B\[[0-?]*[ -/]*[@-~]|\r/g;

/** A longer line is cut into several, so that output without line feeds cannot grow without limit. */
export const lineCharsMax = 4_000;

export const plainText = (line: string): string => line.replaceAll(escapes, "");

/** `rest` is the start of a line whose end has not come: put it before the next text. */
export function splitLines(text: string): { readonly lines: readonly string[]; readonly rest: string } {
  const lines = text
    .split("\n")
    .flatMap((line) =>
      line.length <= lineCharsMax
        ? line
        : Array.from({ length: Math.ceil(line.length / lineCharsMax) }, (_, at) =>
            line.slice(at * lineCharsMax, (at + 1) * lineCharsMax),
          ),
    );
  return { rest: lines.pop()!, lines };
}

/** Finds the text as it is typed, in any letter case. `split` with it gives what has matched at the odd places. */
export const phrasePattern = (phrase: string): RegExp => new RegExp(`(${phrase.replaceAll(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`, "i");

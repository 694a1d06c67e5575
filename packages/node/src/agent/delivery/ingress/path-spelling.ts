/**
 * Routes match a path by its spelling, but programs decode it, ignore case, merge slashes or drop parameters. These patterns, for PCRE and
 * JavaScript alike and without regard to case, let both proxies find the guarded path behind any such spelling.
 */

const slash = String.raw`(?:/|\x5c|%2f|%5c)`;
/** Where a program may take a segment to end: at parameters, or at a query or fragment that decoding brings out. */
const suffix = "(?:;|#|%3b|%3f|%23)";

export const spellingPatterns = {
  /** What programs resolve in different ways: . and .. as segments, a hidden slash in a parameter, NUL, and a % that begins no escape. */
  ambiguous: [
    String.raw`${slash}(?:[.]|%2e){1,2}(?:$|${slash}|${suffix})`,
    String.raw`${suffix}[^/]*(?:\x5c|%2f|%5c)`,
    "%00",
    "%(?![0-9a-f]{2})",
  ].join("|"),
  segmentSuffix: `${suffix}[^/]*`,
  slashes: String.raw`[/\x5c]+`,
};

const ambiguous = new RegExp(spellingPatterns.ambiguous, "i");
const segmentSuffix = new RegExp(spellingPatterns.segmentSuffix, "gi");
const slashes = new RegExp(spellingPatterns.slashes, "g");

export const isAmbiguous = (path: string): boolean => ambiguous.test(path);

/** The path as the most lenient program reads it, with one slash at its end. Each character of the result is one byte. */
export const canonicalPrefix = (path: string): string =>
  `${path}/`
    .replaceAll(segmentSuffix, "")
    .replaceAll(/%([\da-f]{2})/gi, (_escape, digits: string) => String.fromCodePoint(Number.parseInt(digits, 16)))
    .replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase())
    .replaceAll(slashes, "/");

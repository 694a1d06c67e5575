/** Reads that take any failure for "nothing there". They block, so they suit small files and those that the kernel answers from memory. */
import { readdirSync, readFileSync } from "node:fs";

/** Empty when it cannot be read. */
export function textIn(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** Shorter names come first, so that cpu2 stands before cpu10. */
export function namesIn(folder: string, pattern: RegExp): readonly string[] {
  try {
    return readdirSync(folder)
      .filter((name) => pattern.test(name))
      .toSorted((a, b) => a.length - b.length || (a < b ? -1 : 1));
  } catch {
    return [];
  }
}

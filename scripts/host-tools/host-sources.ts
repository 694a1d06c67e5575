/** The shipped code that runs programs on a node's host. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isWithin, listFiles, root } from "../suites/tree.ts";

/** By path below packages/, without comments. */
export function readSources(...places: readonly string[]): ReadonlyMap<string, string> {
  const files = listFiles().filter(
    (file) =>
      places.some((place) => isWithin(file, `packages/${place}`)) &&
      /\.(?:ts|sh)$/.test(file) &&
      !/\.test\.ts$|\/testing\//.test(file),
  );
  const read = (file: string): string =>
    readFileSync(join(root, file), "utf8").replaceAll(/^ *(?:\/\*\*[^]*?\*\/|\/\/.*|# .*)/gm, "");
  return new Map(files.map((file) => [file.slice("packages/".length), read(file)]));
}

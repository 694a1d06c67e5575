/**
 * Which folders of a package import which, read from its sources. domains.js says what counts as a folder.
 * `node scripts/lint/folders.js PACKAGE` prints the order, lowest first.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isDeclaration, partOf } from "./domains.js";

export const isTest = (file) => /\.test\.ts$|(^|\/)testing\//.test(file);
export const folderOf = (path) => path.split("/")[0];

/** For each folder below `src`: the folders that it imports, each with one file that does. Types and `import()` count. */
export function folderGraph(src) {
  const graph = new Map();
  for (const file of readdirSync(src, { recursive: true, encoding: "utf8" }).toSorted()) {
    const path = join(basename(dirname(src)), "src", file);
    const from = partOf(path);
    if (!file.endsWith(".ts") || isTest(file) || from === null) continue;
    if (!graph.has(from)) graph.set(from, new Map());
    const code = readFileSync(join(src, file), "utf8").replaceAll(/^\s*(\/\/|\/?\*).*$/gm, "");
    for (const [, specifier] of code.matchAll(/\b(?:from|import)\s*\(?\s*"(\.[^"]+\.ts)"/g)) {
      const target = join(dirname(path), specifier);
      const to = partOf(target);
      if (to !== null && to !== from && !isDeclaration(target)) graph.get(from).set(to, file);
    }
  }
  return graph;
}

/** The shortest circle that an import from one folder of another closes, as `[from, to, …, from]`; null if there is none. */
export function circleThrough(graph, from, to) {
  const ways = new Map([[to, [from, to]]]);
  for (const [folder, way] of ways) {
    if (folder === from) return way;
    for (const next of graph.get(folder)?.keys() ?? []) if (!ways.has(next)) ways.set(next, [...way, next]);
  }
  return null;
}

/** Each layer imports only those before it. The folders of a circle stand in one layer. */
function layersOf(graph) {
  const left = new Set(graph.keys());
  const layers = [];
  const waits = (from) =>
    [...left].some((to) => circleThrough(graph, to, from) !== null && circleThrough(graph, from, to) === null);
  while (left.size > 0) {
    const layer = [...left].filter((folder) => !waits(folder));
    for (const folder of layer) left.delete(folder);
    layers.push(layer);
  }
  return layers;
}

if (process.argv[1] === import.meta.filename) {
  for (const name of process.argv.slice(2)) {
    const layers = layersOf(folderGraph(join(import.meta.dirname, "../../packages", name, "src")));
    console.log([name, ...layers.map((layer) => `  ${layer.join(", ")}`)].join("\n"));
  }
}

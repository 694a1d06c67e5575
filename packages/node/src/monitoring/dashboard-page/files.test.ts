import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { viewLines } from "../../../page/text/views.ts";
import { bundlePage } from "./bundle.ts";
import { pageFiles } from "./files.ts";

it("every file that the page names is served", async () => {
  const files = await pageFiles();
  const named = [...String(files.get("/")?.body).matchAll(/(?:src|href)="([^"]+)"/g)].map(([, path]) => path ?? "");
  expect(named).toEqual(expect.arrayContaining(["/icon.svg", "/page.css", "/page.js", expect.stringMatching(/^\/chunk-/)]));
  expect(named.filter((path) => !files.has(path))).toEqual([]);
  expect(files.get("/page.js")?.type).toBe("text/javascript; charset=utf-8");
});

it("the first screen parses under 100 KB of JavaScript, which is sent in under 40 KB and at most 6 files", async () => {
  const files = await pageFiles();
  const outputs = (await bundlePage()).metafile!.outputs;
  const first = new Set(["page/page.js"]);
  for (const output of first)
    for (const { path, kind } of outputs[output]!.imports) if (kind === "import-statement") first.add(path);
  const scripts = [...first].map((output) => files.get(output.slice("page".length))!);
  expect(scripts.length).toBeLessThanOrEqual(6);
  expect(scripts.reduce((sum, { body }) => sum + body.length, 0)).toBeLessThan(100_000);
  expect(scripts.reduce((sum, { gzip }) => sum + gzip.length, 0)).toBeLessThan(40_000);
});

it("each file of the folder views has its line in the table, and exports a view", () => {
  const folder = join(import.meta.dirname, "../../../page/views");
  const files = readdirSync(folder);
  expect(files.toSorted()).toEqual([...viewLines.keys()].map((name) => `${name}.tsx`).toSorted());
  expect(files.filter((file) => !readFileSync(join(folder, file), "utf8").includes("export const view: View"))).toEqual([]);
});

it("the whole page, which every member keeps in memory, is under 1.5 MB", async () => {
  const files = [...(await pageFiles()).values()];
  expect(files.reduce((sum, { body }) => sum + body.length, 0)).toBeLessThan(1_500_000);
});

it("no source of the page turns text into markup", () => {
  const folder = join(import.meta.dirname, "../../../page");
  const sources = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => /\.tsx?$/.test(file));
  const markup = /innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|createContextualFragment/i;
  expect(sources.filter((file) => markup.test(readFileSync(join(folder, file), "utf8")))).toEqual([]);
});

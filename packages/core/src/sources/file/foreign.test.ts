import { expect, it } from "vitest";
import { findMention, isForeign } from "./foreign.ts";

it.each([
  ["package.json", '{ "name": "shop", "scripts": {} }'],
  ["web/tsconfig.build.json", '{ // strict\n "compilerOptions": {}, }'],
  ["Cargo.toml", "[package]\n[profile.release]"],
  ["fly.toml", 'app = "shop"\n[build]\n[[services]]'],
  ["openapi.json", '{ "openapi": "3.1.0", "info": {}, "paths": {} }'],
  ["cities.json", "[1, 2]"],
  ["linter.toml", "[lint]\nselect = []"],
])("%s is another tool's", (file, text) => {
  expect(isForeign({ file, text })).toBe(true);
});

it.each([
  ["shop.toml", "[[servcies]]"],
  ["web.toml", 'name = "web"\nprogram = "x"'],
  ["web.toml", 'Comand = "x"'],
  ["web.toml", 'command = "x'],
  ["web.toml", ""],
  ["fleet.json", '{ "clases": {} }'],
  ["fleet.json", '{ "pools": '],
  ["fleet.json", "{}"],
  ["fleet.json", "null"],
  ["web.json", '{ "name": "web", "image": "nginx" }'],
  ["app.json", '{ "$schema": "fleet.json", "pools": {} }'],
  ["book.toml", 'name = "book"\ngenerated_secrets = ["book/db"]\nrenamed_from = "wiki"\n[[volumes]]\n[[services]]'],
  ["hugo.toml", 'command = "hugo server"\nmemory = "1GiB"\n[health]'],
])("%s with %j is read as Aether's", (file, text) => {
  expect(isForeign({ file, text })).toBe(false);
});

it("a skipped file mentions an object by its name or in its text", () => {
  const files = [
    { file: "live/hugo.toml", text: "comand = 1" },
    { file: "live/package.json", text: '{ "name": "shop", "x": { "batch": {} } }' },
  ];
  const objects = ["workload/hugo", "workload/live", "application/shop", "pool/batch", "pool/bat"].map((id) => id.split("/"));
  const found = objects.map(([kind = "", name = ""]) => findMention(files, { kind, name }));
  expect(found).toEqual(["live/hugo.toml", undefined, undefined, "live/package.json", undefined]);
});

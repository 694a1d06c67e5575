/** Each program that the product embeds passes its language's own check. The linter and the type checker read those in TypeScript. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { listEmbeddedPaths } from "../../packages/node/src/base/build/embed-programs.ts";
import { listFiles, root } from "../suites/tree.ts";

const product = listFiles().filter(
  (file) => /^packages\/\w+\/(?:src|page)\//.test(file) && !/\/testing\/|\.test\.ts$/.test(file),
);
const read = (file: string): string => readFileSync(join(root, file), "utf8");

const checkers = [
  { program: "shellcheck", options: [], pattern: /\.(?:ba)?sh$/ },
  { program: "zsh", options: ["-n"], pattern: /\.zsh$/ },
  { program: "perl", options: ["-Mstrict", "-Mwarnings=FATAL,all", "-c"], pattern: /\.pl$/ },
  { program: "luacheck", options: ["--std=lua53", "--no-self", "--max-line-length=150"], pattern: /\.lua$/ },
];

for (const { program, options, pattern } of checkers) {
  it.skipIf(spawnSync(program, ["--version"]).status !== 0)(
    `programs pass ${program} (npm run test:tools installs it)`,
    () => {
      const files = product.filter((file) => pattern.test(file));
      const results = files.map((file) => spawnSync(program, [...options, file], { cwd: root, encoding: "utf8" }));
      expect(files).not.toEqual([]);
      expect(results.filter(({ status }) => status !== 0).map(({ stdout, stderr }) => stdout + stderr)).toEqual([]);
    },
    180_000,
  );
}

function listUsedPaths(file: string): readonly string[] {
  if (file.endsWith(".sh")) return read(file).match(/(?<=^ *\. )\.\S+\.sh$/gm) ?? [];
  return /\.tsx?$/.test(file) && read(file).includes("embed(import.meta.url") ? listEmbeddedPaths(read(file)) : [];
}

it("every program is used, and every used one has a check", () => {
  const used = product.flatMap((file) => listUsedPaths(file).map((path) => join(dirname(file), path)));
  const checked = product.filter((file) => file.endsWith(".program.ts") || checkers.some(({ pattern }) => pattern.test(file)));
  expect([...new Set(used)].toSorted()).toEqual(checked.toSorted());
});

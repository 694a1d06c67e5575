/** Each program that the product embeds passes its language's own check. The linter and the type checker read those in TypeScript. */
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { isCode, isScript, listImports } from "../check/imports.ts";
import { listFiles, root } from "../suites/tree.ts";

const product = listFiles().filter(
  (file) => /^packages\/\w+\/(?:src|page)\//.test(file) && !/\/testing\/|\.test\.ts$/.test(file),
);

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

it("every script is used, and every used one has a check", () => {
  const used = product
    .filter((file) => isCode(file) || isScript(file))
    .flatMap((file) => listImports(file))
    .filter(isScript);
  const checked = product.filter((file) => checkers.some(({ pattern }) => pattern.test(file)));
  expect([...new Set(used)].toSorted()).toEqual(checked.toSorted());
});

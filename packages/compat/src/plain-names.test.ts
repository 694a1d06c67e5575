import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const root = join(import.meta.dirname, "../../..");

/** What the compiler says of a program outside this repository's configuration. */
function compile(program: string): string {
  const directory = mkdtempSync(join(root, ".plain-names-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const compilerOptions = { module: "NodeNext", strict: true, noEmit: true, allowImportingTsExtensions: true, types: [] };
  writeFileSync(join(directory, "program.mts"), program);
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  return spawnSync(join(root, "node_modules/.bin/tsc"), ["-p", directory], { encoding: "utf8" }).stdout;
}

const compileWith = (module: string): string =>
  compile(`import type { World } from "${module}";\nexport const count = (world: World) => world.count("setting");\n`);

it("a world takes a plain name through the released paths, and not through today's", { timeout: 60_000 }, () => {
  expect(compileWith("@aether/core/kernel/world")).toBe("");
  expect(compileWith("@aether/core/internal/kernel/world")).toContain("TS2345");
});

it("a typed program reads the list of nouns from any released controller", { timeout: 60_000 }, () => {
  const program = `
    import type { Controller } from "@aether/core/kernel/controller";
    import type { Noun } from "@aether/core/kernel/noun";
    export const countWatched = (controller: Controller): number => controller.watches.length;
    export const controllerOf = (noun: Noun): Controller | undefined => noun.controller;
  `;
  expect(compile(program)).toBe("");
});

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const root = join(import.meta.dirname, "../../..");

/** What the compiler says of a program outside this repository's configuration that passes a name to a world. */
function compileWith(module: string): string {
  const directory = mkdtempSync(join(root, ".plain-names-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const program = `import type { World } from "${module}";\nexport const count = (world: World) => world.count("setting");\n`;
  const compilerOptions = { module: "NodeNext", strict: true, noEmit: true, allowImportingTsExtensions: true, types: [] };
  writeFileSync(join(directory, "program.mts"), program);
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  return spawnSync(join(root, "node_modules/.bin/tsc"), ["-p", directory], { encoding: "utf8" }).stdout;
}

it("a world takes a plain name through the released paths, and not through today's", { timeout: 60_000 }, () => {
  expect(compileWith("@aether/core/kernel/world")).toBe("");
  expect(compileWith("@aether/core/internal/kernel/world")).toContain("TS2345");
});

/** The modules that the packages name in `exports` are a promise: docs/internals/contracts.md. Rewrite the snapshot with AETHER_WRITE_DOCS=1. */
import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const root = resolve(import.meta.dirname, "..");
const read = (path: string): string => readFileSync(resolve(root, path), "utf8");

/** The client is built; the part of its declarations that is not made from the routes is this file. */
const clientTypes = "./src/base/context/client-types.ts";

const modules = globSync("packages/*/package.json", { cwd: root })
  .toSorted()
  .flatMap((manifest) => {
    const { name, exports = {} } = JSON.parse(read(manifest)) as { name: string; exports?: Record<string, unknown> };
    return Object.entries(exports)
      .filter(([path]) => !path.endsWith("*"))
      .map(([path, target]) => ({
        specifier: name + path.slice(1),
        file: join(dirname(manifest), typeof target === "string" ? target : clientTypes),
      }));
  });

it("lists every public module in contracts.md", () => {
  const page = read("docs/internals/contracts.md");
  expect(modules.filter(({ specifier }) => !page.includes(`\`${specifier}\``))).toEqual([]);
});

it("finds the declarations of the public modules unchanged", () => {
  const out = mkdtempSync(join(tmpdir(), "aether-declarations-"));
  onTestFinished(() => rmSync(out, { recursive: true, force: true }));
  const emit = { noEmit: false, noCheck: true, declaration: true, emitDeclarationOnly: true, removeComments: true };
  const compilerOptions = { ...emit, rootDir: root, outDir: out, typeRoots: [join(root, "node_modules/@types")] };
  const files = modules.map(({ file }) => join(root, file));
  writeFileSync(
    join(out, "tsconfig.json"),
    JSON.stringify({ extends: join(root, "tsconfig.json"), compilerOptions, files, include: [] }),
  );
  // It also writes those of all that they import, and may fail at some: only a public module must have declarations.
  const { stdout } = spawnSync(join(root, "node_modules/.bin/tsc"), ["-p", out], { cwd: root, encoding: "utf8" });
  expect(stdout.split("\n").filter((line) => modules.some(({ file }) => line.startsWith(file)))).toEqual([]);
  // Where a type comes from is no part of the promise.
  const declarationsOf = (file: string) => read(join(out, file.replace(/\.ts$/, ".d.ts"))).replaceAll(/^import .*\n/gm, "");
  const now = modules.map(({ specifier, file }) => `// ${specifier}\n${declarationsOf(file)}`).join("\n");
  const snapshot = "fixtures/api/public-modules.txt";
  if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(join(root, snapshot), now);
  expect(now).toBe(read(snapshot));
}, 120_000);

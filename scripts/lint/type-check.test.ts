/** `npm test` runs no tsc, so a linter that stopped reporting the compiler's errors would go unnoticed. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { lintArguments } from "../suites/jobs.ts";
import { root } from "../suites/tree.ts";

it("the linter fails on a type error", () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-types-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = {
    ".gitignore": "node_modules\n",
    ".oxlintrc.json": JSON.stringify({ options: { typeAware: true } }),
    "tsconfig.json": JSON.stringify({ compilerOptions: { lib: ["ES5"] }, include: ["*.ts"] }),
    "rule.ts": 'export const limit: number = "none";',
  };
  mkdirSync(join(folder, ".git"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));

  const args = [...lintArguments, "--format", "unix", "."];
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8" });
  expect(stdout).toMatch(/rule\.ts.*TS2322/);
  expect(status).toBe(1);
});

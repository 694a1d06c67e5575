import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mallocUnitLines, mallocVariables } from "@aether/core/internal/kernel/malloc-variables";
import { expect, it, onTestFinished } from "vitest";
import { keepMallocVariablesFromChildren, withMallocVariables } from "./own-malloc.ts";

it("the packages' unit sets the allocator's variables", () => {
  const unit = readFileSync(join(import.meta.dirname, "../../../../../packaging/aetherd.service"), "utf8");
  expect(unit).toContain(mallocUnitLines);
});

it("a service without them starts once more, with them and with its arguments", { timeout: 60_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-malloc-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const script = join(folder, "daemon.mjs");
  writeFileSync(
    script,
    `import { restartWithMallocVariables } from ${JSON.stringify(join(import.meta.dirname, "own-malloc.ts"))};
    restartWithMallocVariables();
    console.log(process.env.MALLOC_MMAP_THRESHOLD_, ...process.execArgv, ...process.argv.slice(2));`,
  );
  const run = (env: NodeJS.ProcessEnv): string =>
    execFileSync(process.execPath, ["--no-warnings", script, "--config", "a b"], { env, encoding: "utf8" });
  expect(run({ INVOCATION_ID: "1" })).toBe("32768 --no-warnings --config a b\n");
  expect(run({ INVOCATION_ID: "1", AETHER_MALLOC_SET: "1" })).toMatch(/^undefined /);
});

it("children get none of them, the next daemon gets all, and an operator's value stays", () => {
  const env = { ...mallocVariables, MALLOC_MMAP_MAX_: "1", PATH: "/bin" };
  keepMallocVariablesFromChildren(env);
  expect(env).toEqual({ MALLOC_MMAP_MAX_: "1", PATH: "/bin" });
  expect(withMallocVariables(env)).toEqual({ ...mallocVariables, ...env });
});

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { mallocUnitLines, mallocVariables } from "@aether/core/internal/kernel/malloc-variables";
import { expect, it } from "vitest";
import { keepMallocVariablesFromChildren, withMallocVariables } from "./own-malloc.ts";

it("the packages' unit sets the allocator's variables", () => {
  const unit = readFileSync(join(import.meta.dirname, "../../../../../packaging/aetherd.service"), "utf8");
  expect(unit).toContain(mallocUnitLines);
});

it("children get none of them, the next daemon gets all, and an operator's value stays", () => {
  const env = { ...mallocVariables, MALLOC_MMAP_MAX_: "1", PATH: "/bin" };
  keepMallocVariablesFromChildren(env);
  expect(env).toEqual({ MALLOC_MMAP_MAX_: "1", PATH: "/bin" });
  expect(withMallocVariables(env)).toEqual({ ...mallocVariables, ...env });
});

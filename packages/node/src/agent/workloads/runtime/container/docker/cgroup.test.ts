import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { hasEmptied } from "./cgroup.ts";

it.each([
  ["has not begun", 0, "", false],
  ["runs", 1_500, "41\n", false],
  ["has ended", 1_500, "", true],
])("the cgroup tells a container that %s", (_, micros, procs, isOver) => {
  const cgroup = mkdtempSync(join(tmpdir(), "aether-cgroup-"));
  onTestFinished(() => rmSync(cgroup, { recursive: true }));
  writeFileSync(join(cgroup, "cpu.stat"), `usage_usec ${micros}\nuser_usec 0\n`);
  writeFileSync(join(cgroup, "cgroup.procs"), procs);
  expect(hasEmptied(cgroup)).toBe(isOver);
});

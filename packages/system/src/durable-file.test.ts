import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { makeFolder } from "./durable-file.ts";

it("makes a folder whose parent somebody else makes meanwhile", async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-folder-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const making = makeFolder(join(root, "agents/n1"), 0o700);
  // The first attempt fails in the thread pool while this thread stands still.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  mkdirSync(join(root, "agents"));
  await making;
  expect(readdirSync(join(root, "agents"))).toEqual(["n1"]);
});

import { execFileSync } from "node:child_process";
import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { needsDisk } from "./scratch.ts";

it("a test and its child processes keep their folders in the scratch folder", () => {
  const ofChild = execFileSync(process.execPath, ["-p", "os.tmpdir()"], { encoding: "utf8" }).trim();
  for (const folder of [tmpdir(), ofChild]) expect(folder).toBe(process.env["AETHER_TEST_SCRATCH"]);
});

it("tests of durability keep the disk, and those that copy Node do not", () => {
  expect(needsDisk("/a/packages/node/src/daemon/failpoints.process.test.ts")).toBe(true);
  expect(needsDisk("/a/packages/store/src/log/open.test.ts")).toBe(true);
  expect(needsDisk("/a/packages/cli/src/cluster/upgrade/upgrade.process.test.ts")).toBe(false);
});

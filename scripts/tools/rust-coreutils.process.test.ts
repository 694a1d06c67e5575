/**
 * Runs other suites' tests of workloads and volumes again, with the Rust coreutils of Ubuntu 26.04's kind. They are mounted at
 * /usr/local/sbin in a namespace of this test, because the shim and other users' commands do not use the agent's PATH.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { describe, expect, it } from "vitest";
import { root } from "../suites/tree.ts";
import { rustCoreutils } from "./environment.ts";

const timeout = 900_000;
const files = [
  "storage/volumes/volumes.test.ts",
  "storage/volumes/exec.process.test.ts",
  "storage/drivers/folder.process.test.ts",
  "storage/drivers/qcow2.process.test.ts",
  "storage/backup/files.process.test.ts",
  "storage/backup/jobs.process.test.ts",
  "storage/migration/copier.process.test.ts",
  "workloads/runtime/host-files.test.ts",
  "workloads/runtime/launcher.process.test.ts",
  "workloads/runtime/process.process.test.ts",
  "workloads/runtime/container/filling/fill.process.test.ts",
  "workloads/runtime/vm/disks.process.test.ts",
];

function runWithThem(...command: readonly string[]) {
  const script = 'mount --bind "$0" /usr/local/sbin && PATH=/usr/local/sbin:$PATH exec "$@"';
  const env = { ...process.env, AETHER_TESTS_BUILT: "yes", NO_COLOR: "1" };
  return runToEnd("unshare", ["--mount", "sh", "-c", script, rustCoreutils, ...command], { cwd: root, env, timeout });
}

const canRun = process.getuid?.() === 0 && existsSync(join(rustCoreutils, "dd"));

describe.skipIf(!canRun)("with the Rust coreutils (needs root and rust-coreutils)", { timeout }, () => {
  it("a shell finds them, and not GNU's", async () => {
    const { error, stdout } = await runWithThem("sh", "-c", "dd --version");
    expect([error, stdout]).toEqual([null, expect.not.stringContaining("Free Software Foundation")]);
  });

  it.for(files)("%s passes", async (file) => {
    const vitest = ["node_modules/vitest/vitest.mjs", "run"];
    const { error, stdout, stderr } = await runWithThem(process.execPath, ...vitest, `packages/node/src/agent/${file}`);
    expect(error === null, `${stdout}\n${stderr}`).toBe(true);
  });
});

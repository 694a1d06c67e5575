import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { toolEnvironment } from "../../workloads/runtime/tool.ts";
import { addressFolder } from "./kernel.ts";

const env = toolEnvironment();
const hasNat =
  spawnSync("unshare", ["--net", "nft", "add table t; add chain t c { type nat hook output priority 0; }"], { env }).status === 0;

it.skipIf(!hasNat)(
  "lasting addresses lead to another node through nftables, also after a boot without a leader",
  { timeout: 200_000 },
  async () => {
    const scratch = mkdtempSync(join(tmpdir(), "aether-addresses-"));
    onTestFinished(async () => {
      for (const name of ["a", "b"]) await addressFolder(join(scratch, name)).clear();
      rmSync(scratch, { recursive: true });
    });
    const stories = join(import.meta.dirname, "testing/kernel-stories.ts");
    await expect(
      promisify(execFile)("unshare", ["--net", process.execPath, stories, scratch], { env, timeout: 180_000 }),
    ).resolves.toBeDefined();
  },
);

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { addressFolder, httpRelayFolder } from "../delivery/addresses/kernel.ts";
import { toolEnvironment } from "../workloads/runtime/tool.ts";
import { networkFolder } from "./router/names.ts";
import { canMakeSite } from "./testing/site.ts";

it.skipIf(!canMakeSite)(
  "names, lasting addresses and entrances lead through a real router, for those whom the files name",
  { timeout: 150_000 },
  async () => {
    const scratch = mkdtempSync(join(tmpdir(), "aether-delivery-"));
    onTestFinished(async () => {
      for (const folderOf of [httpRelayFolder, addressFolder, networkFolder]) await folderOf(scratch).clear();
      rmSync(scratch, { recursive: true });
    });
    const script = 'mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns; ip link set lo up; exec "$@"';
    const stories = [process.execPath, join(import.meta.dirname, "testing/delivery-stories.ts"), scratch];
    const words = ["--net", "--mount", "sh", "-ec", script, "sh", ...stories];
    await expect(promisify(execFile)("unshare", words, { env: toolEnvironment(), timeout: 120_000 })).resolves.toBeDefined();
  },
);

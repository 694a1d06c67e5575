import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { lackOfIsolation } from "../agent/workloads/bid/risks.ts";
import { assignmentOf } from "../agent/workloads/runtime/testing/task.ts";
import { toolEnvironment } from "../agent/workloads/runtime/tool.ts";
import { endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { openWork, order } from "./testing/open-work.ts";

const lack = spawnSync("unshare", ["--net", "true"]).status === 0 ? await lackOfIsolation("process") : "it needs root";

function newDataDir(): string {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-tenants-"));
  onTestFinished(() => endWorkIn(dataDir, "kill").then(() => rmSync(dataDir, { recursive: true })));
  return dataDir;
}

it.skipIf(lack !== null)(
  `a tenant's process gets no traffic at another's port, and does not keep its owner out${lack === null ? "" : ` (skipped: ${lack})`}`,
  { timeout: 200_000 },
  async () => {
    const words = ["--net", process.execPath, join(import.meta.dirname, "testing/tenant-stories.ts"), newDataDir()];
    await expect(promisify(execFile)("unshare", words, { env: toolEnvironment(), timeout: 180_000 })).resolves.toBeDefined();
  },
);

it.skipIf(lack !== null)(
  `whoever fills the node's disk for others is stopped, and nobody else${lack === null ? "" : ` (skipped: ${lack})`}`,
  { timeout: 200_000 },
  async () => {
    const words = [
      "--net",
      "--mount",
      process.execPath,
      join(import.meta.dirname, "testing/disk-pressure-story.ts"),
      newDataDir(),
    ];
    await expect(promisify(execFile)("unshare", words, { env: toolEnvironment(), timeout: 180_000 })).resolves.toBeDefined();
  },
);

it("a node without root neither bids for a tenant's process nor takes one, until an operator accepts that", async () => {
  const work = await openWork(newDataDir());
  const root = vi.spyOn(process as Required<typeof process>, "getuid").mockReturnValue(1_000);
  const needs = ["isolation:process"];
  const requests = [{ pool: "default", reservation: assignmentOf().reservation, needs }];
  const lacks = async () => Object.values((await work.bid({ v: 1, pools: {}, requests }, 20_000)).lacks);
  const why =
    "it cannot keep tenants apart: its agent does not run as root; to accept that: aether node label box allow-unconfined-tenants=yes";
  try {
    expect(await lacks()).toEqual([why]);
    order(work, { "placement/web.0.aa": assignmentOf({}, { tenant: "shop", isolation: needs }) });
    await expect
      .poll(() => work.observe().states["placement/web.0.aa"], { timeout: 20_000 })
      .toMatchObject({ phase: "refused", message: why });
    order(work, { "agent/box": { labels: { "allow-unconfined-tenants": "yes" } } });
    expect(await lacks()).toEqual([]);
  } finally {
    root.mockRestore();
    await work.close();
  }
});

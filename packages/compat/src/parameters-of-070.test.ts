/** Exports that need more today, called with the parameters of 0.7.0. */
import { mkdtempSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Roll } from "@aether/cli/upgrade/roll";
import { agentFrameBytesMax } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { missingVolumes } from "@aether/core/workload/restore-impact";
import { Receipts } from "@aether/node/agent/receipts";
import { Replicator } from "@aether/node/agent/replication/replicator";
import { settleLine } from "@aether/node/backup/copies";
import type { MirrorSource } from "@aether/node/backup/mirror";
import { RepositoryHome } from "@aether/node/backup/repository-home";
import type { AgentClock } from "@aether/node/internal/agent/ports";
import { folderDriver } from "@aether/node/internal/agent/storage/drivers/folder";
import { commitOn } from "@aether/node/internal/cluster/backup/testing/commit-on";
import { expect, expectTypeOf, it, onTestFinished, vi } from "vitest";

function makeFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "aether-compat-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

it("settleLine takes a commit's id, and fetches that commit from a member", async () => {
  const home = new RepositoryHome(makeFolder());
  const other = new RepositoryHome(makeFolder());
  const commit = await commitOn(other, "recorded");
  const source: MirrorSource = {
    listing: () => other.listing(false),
    read: async function* (name) {
      yield await readFile(join(other.dir, "objects/pack", name));
    },
  };
  expect(await settleLine(home, commit, [{ node: "n2", member: 2, source }], false)).toBe("");
  expect(await home.head()).toBe(commit);
});

it("missingVolumes takes only the plan", () => {
  const used = { noun: "volume", id: "db.0.data", wanted: { used: true } };
  const unused = { noun: "volume", id: "db.1.data", wanted: { used: false } };
  expect(missingVolumes([used, unused])).toEqual(["db.0.data"]);
});

it("Receipts needs no log to pass over a state that is too large", () => {
  const receipts = new Receipts({ boot: "first", clock: { now: () => 1 } as AgentClock });
  const frame = receipts.next({ generation: 0, index: 1 }, { large: "x".repeat(agentFrameBytesMax), small: "x" });
  expect(frame?.states).toEqual({ small: "x" });
});

it("a Replicator needs no view to report a replica", async () => {
  const dataDir = makeFolder();
  const log = { info: vi.fn<() => void>(), warn: vi.fn<() => void>() };
  const replicator = new Replicator({
    node: "a2",
    dataDir,
    log,
    launcher: { locate: () => expect.unreachable() },
    driver: async () => folderDriver(dataDir),
    tasks: () => [],
    onChange: () => undefined,
  });
  onTestFinished(() => replicator.close());
  const order = { driver: "folder", wanted: "kept", index: 7, holders: { primary: "a1", replica: "a2", promoted: null } };
  replicator.obey(new Map([["db.0.data", order as VolumeOrder]]));
  await replicator.idle("db.0.data");
  expect(replicator.states).toEqual({ "volume/db.0.data": { index: 7, leftovers: [] } });
});

it("a Roll needs no onStaged", () => {
  expectTypeOf<Omit<Roll, "onStaged">>().toExtend<Roll>();
});

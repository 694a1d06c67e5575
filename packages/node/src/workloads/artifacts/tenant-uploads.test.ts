import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { ArtifactFolder } from "../../agent/workloads/artifacts/folder.ts";
import { Market } from "../scheduler/testing/market.ts";
import { TenantUploads } from "./tenant-uploads.ts";

const digestOf = (n: number): string => `sha256:${String(n).padStart(64, "0")}`;
let m: Market;

function setQuota(quota: object): string {
  const answer = m.try({ type: "SetTenant", id: "shop", tenant: { quota, vlan: null } });
  return answer.ok ? "ok" : answer.rejection.reason;
}

function tag(n: number, bytes: number, name = "app@shop"): string {
  const fields = { bytes, by: "", heldAt: m.clock.now(), tag: { name, version: String(n), file: "app", temporary: false } };
  const answer = m.try({ type: "TagArtifact", id: digestOf(n), ...fields }, memberOf("n1"));
  return answer.ok ? "ok" : answer.rejection.message;
}

beforeEach(() => {
  m = new Market();
  setQuota({ diskBytes: 100 });
});

it("a tenant's artifacts together stay within its quota of disk space, and the same content counts once", () => {
  expect([tag(1, 60), tag(1, 60, "copy@shop"), tag(2, 500, "own"), tag(3, 40)]).toEqual(["ok", "ok", "ok", "ok"]);
  expect(tag(4, 1)).toBe("an artifact of 1 B exceeds the quota of tenant shop, which holds 100 B of 100 B");
});

it("a quota of artifacts takes the place of that of disk space", () => {
  expect([setQuota({ diskBytes: 100, artifactBytes: 300 }), tag(1, 300)]).toEqual(["ok", "ok"]);
});

it("unfinished uploads count, and an abandoned one is deleted when its room is needed", async () => {
  const dir = mkdtempSync(join(tmpdir(), "aether-uploads-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const folder = new ArtifactFolder(dir);
  let now = 0;
  const uploads = new TenantUploads(folder, () => now);
  const admit = async (n: number, bytes: number) => (await uploads.admit(m.world, "shop", digestOf(n), bytes))?.message ?? "ok";
  expect([await admit(1, 101), await admit(1, 70), await admit(1, 70)]).toEqual([expect.stringContaining("exceeds"), "ok", "ok"]);
  await folder.append(digestOf(1), Buffer.alloc(50), 70);
  expect(await admit(2, 40)).toContain("holds 70 B of 100 B with its uploads under way");
  now += 60_000;
  expect([await admit(3, 30), await folder.received(digestOf(1))]).toEqual(["ok", 50]);
  expect([await admit(2, 40), await folder.received(digestOf(1))]).toEqual(["ok", 0]);
});

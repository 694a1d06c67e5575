import { describe, expect, it } from "vitest";
import { formatRecovery, isUnplaceable, planRecovery, type Survivors } from "./plan.ts";

type Volume = Parameters<typeof planRecovery>[0];

const backups = [100, 200].map((at) => ({ id: `b${at}`, at }));
const sourceOf = (volume: Partial<Volume>, survivors: Partial<Survivors> = {}) =>
  planRecovery(
    { id: "db.0.data", replication: null, ...volume },
    { backups, answeringNodes: ["n2"], hasReadyPeers: false, ...survivors },
  ).source;
const withReplica = (asOf: number, maxLossMs: number | null = null) => ({
  replication: {
    node: "n2",
    asOf,
    maxLossMs,
    everyMs: 10,
    bytes: 1,
    lossMs: 1,
    fault: null,
    promotable: false,
    promoting: false,
  },
});
const withCopy = (state: "current" | "outdated") => ({
  copies: ["n1", "n2"].map((node) => ({ node, state, onTrial: false, link: null, percent: null, fault: null })),
});

describe("a lost volume", () => {
  it("comes from the newer of its replica and its last backup", () => {
    expect(sourceOf(withReplica(250))).toEqual({ kind: "replica", node: "n2", at: 250 });
    expect(sourceOf(withReplica(150))).toEqual({ kind: "backup", backup: "b200", at: 200 });
  });

  it("names its backup by the id that all lists show, which is the application's", () => {
    const set = { id: "5041aabc", instances: 1, inStep: true };
    const source = sourceOf({}, { backups: [{ id: "8c9d35ec", at: 0, set }] });
    expect(formatRecovery({ volume: "db.0.data", name: "notes/data", source }, 0)).toContain("from backup 5041aabc, ");
  });

  it("is not restored over a replica that the cluster may promote by itself", () => {
    expect(sourceOf(withReplica(150, 60_000)).kind).toBe("replica");
  });

  it("comes from its backup if the replica's node is silent, and without one is not offered for removal", () => {
    expect(sourceOf(withReplica(250), { answeringNodes: [] }).kind).toBe("backup");
    expect(sourceOf(withReplica(250), { answeringNodes: [], backups: [] })).toMatchObject({ command: "aether node show n2" });
  });

  it("comes from a synchronous copy only if that is current", () => {
    expect(sourceOf(withCopy("current"))).toEqual({ kind: "copy", node: "n2" });
    expect(sourceOf(withCopy("outdated"))).toMatchObject({ command: "aether volume choose db.0.data n2" });
  });

  it("gets no old data while its peers are ready", () => {
    expect(sourceOf({}, { hasReadyPeers: true }).kind).toBe("none");
  });
});

it("only a job that no node can take is given up, after 30 s", () => {
  expect(isUnplaceable({ unplaced: true }, 29_000)).toBe(false);
  expect(isUnplaceable({ unplaced: true }, 31_000)).toBe(true);
  expect(isUnplaceable({}, 31_000)).toBe(false);
});

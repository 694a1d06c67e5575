/** The catalogue and the nodes' roles, by their rules. */
import { describe, expect, it } from "vitest";
import { digestOf } from "../../identity/signature/subject.ts";
import { makeKey } from "../../identity/signature/testing/keys.ts";
import { AgentLabelled } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { planRollout } from "../../maintenance/rollout/plan.ts";
import { secretGrants } from "../../registry.ts";
import { artifactBackup } from "../../workloads/artifact/restore.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { RemoveRoleBundle } from "../catalogue/commands.ts";
import { depotLimits } from "../catalogue/names.ts";
import { catalogueBackup } from "../catalogue/restore.ts";
import { roleBundles } from "../catalogue/state.ts";
import { chooseBundleFor } from "./assignment.ts";
import { mayReadRoleBlob } from "./state.ts";
import { ada, bob, DepotBench, gnb } from "./testing/depot-bench.ts";

describe("the catalogue", () => {
  it("keeps a blob while any bundle has it, and lets those of an abandoned push expire", () => {
    const bench = new DepotBench();
    const first = bench.push(1, ["shared", "old"]);
    bench.push(1, ["shared"], { role: "sdcore" });
    bench.upload(2, ["abandoned"]);
    expect(["shared", "old", "abandoned"].map((one) => bench.fate(one))).toEqual(["kept", "kept", "expires"]);
    bench.must(RemoveRoleBundle.of(first, {}));
    expect(["shared", "old"].map((one) => bench.fate(one))).toEqual(["kept", "gone"]);
  });

  it("refuses a bundle that lacks a blob, a second one of a sequence, and an index that is not the signed one", () => {
    const bench = new DepotBench();
    const first = bench.push(1, ["shared"]);
    const late = bench.upload(2, ["shared"]);
    expect(bench.try(bench.upload(1, ["other"]))).toMatchObject({ hint: "build it with a higher sequence" });
    expect(bench.try({ ...late, index: `${late.index} ` })).toMatchObject({
      message: expect.stringContaining("signed something else"),
    });
    bench.must(RemoveRoleBundle.of(first, {}));
    expect(bench.try(late)).toMatchObject({ message: "the members lack 3 of its blobs" });
  });

  it("counts keys and not signatures", () => {
    const bench = new DepotBench(2);
    expect(bench.try(bench.upload(1, [], { keys: [ada, ada] }))).toMatchObject({
      message: expect.stringContaining("1 of the 2"),
    });
    const id = bench.push(1, [], { keys: [ada, bob, makeKey("eve")] });
    expect(bench.world.get(roleBundles, id)?.row.signatures).toHaveLength(2);
  });

  it("takes the most blobs in one entry", () => {
    const bench = new DepotBench();
    bench.push(
      1,
      Array.from({ length: depotLimits.blobs - 2 }, (_, at) => `file-${at}`),
    );
    expect(bench.fate("file-7")).toBe("kept");
  });

  it("keeps a restored blob for good, although a push that was given up has brought it", () => {
    const bench = new DepotBench();
    bench.push(1, ["one"]);
    const row = bench.world.get(artifacts, digestOf("one"))!.row;
    const now = { ...row, tags: row.tags.map((tag) => ({ ...tag, temporary: true })) };
    expect(artifactBackup.restore(digestOf("one"), now, row)).toMatchObject([{ temporary: false }]);
  });

  it("is not restored without its blobs", () => {
    const bench = new DepotBench();
    const bare = new DepotBench();
    const id = bench.push(1, ["one"]);
    bare.apply(catalogueBackup.restore(id, undefined, bench.world.get(roleBundles, id)?.row) as never);
    expect(catalogueBackup.check?.(bare.world, bare.world, new Set([id]))).toMatchObject({ hint: "restore the artifacts too" });
    expect(catalogueBackup.check?.(bench.world, bench.world, new Set([id]))).toBeNull();
  });
});

describe("a node's role", () => {
  it("brings the newest bundle to a bare host, none to a member, and ends with the label", () => {
    const bench = new DepotBench();
    for (const name of ["a", "n2"]) bench.install(name, gnb);
    expect(bench.offered("a")).toBeNull();
    const newest = bench.push(2, ["new"]);
    bench.push(1, ["old"]);
    bench.push(3, ["core"], { role: "sdcore" });
    expect([bench.offered("a"), bench.offered("n2")]).toEqual([newest, null]);
    const mayRead = () => ["old", "core"].map((content) => mayReadRoleBlob(bench.world, "a", digestOf(content)));
    expect(mayRead()).toEqual([true, false]);
    bench.apply([AgentLabelled.of("a", { profile: defaultProfile })]);
    expect([bench.offered("a"), mayRead()]).toEqual([undefined, [false, false]]);
  });

  it("has one event for each step, however the receipts are merged or repeated", () => {
    const bench = new DepotBench();
    bench.install("a", gnb);
    bench.offered("a");
    const steps = ["fetch", "debs", "files"].map((step) => ({ step, text: "" }));
    expect(bench.reportRole("a", { steps: steps.slice(0, 1) })).toEqual(["NodeRoleReported", "fetch"]);
    expect(bench.reportRole("a", { steps, state: "failed" })).toEqual(["debs", "files", "NodeRoleReported"]);
    expect(bench.reportRole("a", { steps, state: "failed" })).toEqual([]);
    expect(bench.reportRole("a", { steps: steps.slice(0, 1), run: "b" })).toEqual(["NodeRoleReported", "fetch"]);
  });

  it("keeps a rollout from nodes of another role and from those that pull, and gives new ones no version that has failed", () => {
    const bench = new DepotBench();
    const first = bench.push(1, ["old"]);
    bench.install("a", gnb).running = { id: first, label: "gnb:1.1" };
    bench.install("core", { "role-bundle": "sdcore" });
    bench.install("pulls", gnb);
    bench.offered("a");
    bench.reportRole("a", { state: "installed", installed: { id: first, role: "gnb", version: "1.1" } });
    const second = bench.push(2, ["new"]);
    bench.host("a").faults.set(second, "unhealthy");
    bench.deploy('system = { driver = "bundle", role = "gnb" }');
    bench.settle();
    expect(planRollout(bench.world, "workers", {})).toMatchObject({
      leftOut: [
        { node: "core", why: "it has the role sdcore" },
        { node: "pulls", why: expect.stringContaining("has yet to install") },
      ],
    });
    expect([bench.status().state, bench.host("a").tried, bench.offered("pulls")]).toEqual(["halted", [second], first]);
    // A host that is yet to join, and is pushed its role.
    expect(chooseBundleFor(bench.world, "gnb", bench.world.get(agents, "pulls")!.row.profile)).toBe(first);
  });

  it("gives a node the password of its own role, and of no other", () => {
    const bench = new DepotBench();
    bench.install("a", gnb);
    bench.install("plain", {});
    bench.push(1, []);
    const path = "role-bundles/gnb/onramp-password";
    const granted = ["a", "plain"].map((node) => secretGrants.flatMap((grant) => grant.pathsFor(bench.world, node)));
    expect([granted, secretGrants.flatMap((grant) => grant.usersOf(bench.world, path))]).toEqual([[[path], []], ["role gnb"]]);
  });
});

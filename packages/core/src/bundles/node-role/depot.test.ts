/** The catalogue and the nodes' roles, by their rules. */
import { describe, expect, it } from "vitest";
import { digestOf } from "../../identity/signature/subject.ts";
import { makeKey, type TestKey } from "../../identity/signature/testing/keys.ts";
import { AgentLabelled } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { planRollout } from "../../maintenance/rollout/plan.ts";
import { RolloutBench } from "../../maintenance/rollout/testing/rollout-bench.ts";
import { checkKeyLevels } from "../../metal/fleet-file/decide.ts";
import { fleetIn } from "../../metal/fleet-file/testing/files.ts";
import { secretGrants } from "../../registry.ts";
import { RulesBench } from "../../testing/rules-bench.ts";
import { ArtifactTagged } from "../../workloads/artifact/events.ts";
import { blobTag } from "../../workloads/artifact/names.ts";
import { artifactBackup } from "../../workloads/artifact/restore.ts";
import { artifacts, expiryOf } from "../../workloads/artifact/state.ts";
import { PushRoleBundle, RemoveRoleBundle } from "../catalogue/commands.ts";
import { depotLimits } from "../catalogue/names.ts";
import { catalogueBackup } from "../catalogue/restore.ts";
import { roleBundles } from "../catalogue/state.ts";
import { encodeRoleIndex } from "../format/parse-index.ts";
import { chooseBundleFor, nodeRoleController } from "./assignment.ts";
import { ReportNodeRole } from "./commands.ts";
import type { RoleReceipt } from "./events.ts";
import { mayReadRoleBlob, nodeRoles } from "./state.ts";

const ada = makeKey("ada");
const bob = makeKey("bob");
const gnb = { "role-bundle": "gnb" };

class DepotBench extends RolloutBench {
  constructor(threshold = 1) {
    super();
    this.must({ type: "RecordCertificate", id: "ops", role: "operator", issue: 0, until: 1e14 });
    this.must({ type: "SetSigners", id: "current", policy: { signers: [ada.signer, bob.signer], threshold } });
    this.controllers.push(nodeRoleController);
  }

  /** Uploads the blobs of a bundle whose files have these contents, and gives the command that pushes it. */
  upload(sequence: number, contents: readonly string[], { role = "gnb", keys = [ada] as readonly TestKey[] } = {}) {
    const fileOf = (name: string) => ({ name, digest: digestOf(name), bytes: name.length });
    const bytes = encodeRoleIndex({
      format: 1,
      role,
      version: `1.${sequence}`,
      sequence,
      requires: { launcher: "0.6.0", os: { id: "debian", codename: "bookworm" }, architecture: "amd64", diskBytes: 0 },
      components: [{ kind: "files", settings: {}, files: contents.toSorted().map(fileOf) }],
      launcher: fileOf("launcher"),
      sbom: fileOf("sbom"),
      provenance: { spec: digestOf("spec"), lock: digestOf("lock") },
    });
    const index = Buffer.from(bytes).toString();
    for (const content of [index, "launcher", "sbom", ...contents]) {
      const id = digestOf(content);
      const tag = { temporary: true, uploaded: 1, by: "operator:ops", bytes: content.length };
      if (this.world.get(artifacts, id) === undefined) this.apply([ArtifactTagged.of(id, { ...blobTag(id), ...tag })]);
    }
    return PushRoleBundle.of(digestOf(bytes), { index, signatures: keys.map((key) => key.sign("aether-bundle", index)) });
  }

  push(...words: Parameters<DepotBench["upload"]>): string {
    const command = this.upload(...words);
    this.must(command);
    return command.id;
  }

  reportRole(node: string, state: Partial<RoleReceipt>): readonly string[] {
    const idle = { state: "installing", why: "", installed: null, drift: [], driftCount: 0, run: "a", steps: [] } as const;
    const report = ReportNodeRole.of(node, { stamp: this.stamp(node), state: { ...idle, ...state } });
    return this.must(report, { name: node, role: "agent" }).events.map((event) =>
      typeof event["step"] === "string" ? event["step"] : event.type,
    );
  }

  offered(node: string): string | null | undefined {
    this.rounds(2);
    return this.world.get(nodeRoles, node)?.row.bundle;
  }

  /** Of the blob with this content. */
  fate(content: string): "kept" | "expires" | "gone" {
    const row = this.world.get(artifacts, digestOf(content))?.row;
    if (row === undefined) return "gone";
    return expiryOf(row) === null ? "kept" : "expires";
  }
}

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

  it("is refused in a class below feature level 6", () => {
    const refusal = checkKeyLevels(new RulesBench().world, fleetIn('[classes.radio]\nrole_bundle = "gnb"'));
    expect(refusal?.message).toContain("role_bundle of class radio needs feature level 6");
  });
});

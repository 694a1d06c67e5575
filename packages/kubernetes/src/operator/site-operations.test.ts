/**
 * A site's operations against Aether's own rules, with nodes that do as they are told. A real flip and DRBD volumes need guests, so the
 * process test sees neither complete.
 */
import { allOperators } from "@aether/core/internal/cluster/cluster/access";
import { GenerationBegun } from "@aether/core/internal/cluster/generation/events";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { OperationBench } from "@aether/core/internal/maintenance/operation/testing/operation-bench";
import { registry } from "@aether/core/internal/registry";
import { NodeFactsReported } from "@aether/core/internal/sites/facts/events";
import { siteStatus } from "@aether/core/internal/sites/status/status";
import { listSnapshotsOn } from "@aether/core/internal/storage/backup/blank-snapshots";
import { drbdController } from "@aether/core/internal/storage/drbd/controller";
import { DrbdCopyReported } from "@aether/core/internal/storage/drbd/events";
import { copiesOf, reportOf } from "@aether/core/internal/storage/drbd/state";
import { VolumeJobEnded } from "@aether/core/internal/storage/job/events";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { VolumeBound, VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { AetherError } from "../aether/connection.ts";
import { nextStatus, outcomeOf } from "../reconcile/outcome.ts";
import { reconcileFlip, reconcileUpgrade, type FlipSpec } from "./site-operations.ts";

const nodes = ["a", "b"];
const volume = "db.0.data";

class Site extends OperationBench {
  /** Whose access file the namespace has. */
  person = "k8s";
  #objects = 0;

  constructor() {
    super(nodes);
    this.apply([GenerationBegun.of(generationId, { generation: 1, clusterId })]);
    this.must({ type: "AddOperator", id: "ann", role: "operator" });
    this.must({ type: "AddOperator", id: "k8s", role: "operator", program: true });
  }

  /** Returns what runs a pass of a new object, and resolves with its status. */
  create(reconcile: typeof reconcileFlip | typeof reconcileUpgrade, spec: object) {
    const object = { metadata: { uid: String(++this.#objects) }, spec, status: {} };
    const pass = { object, connect: () => this.#connect(), watch: () => {}, addFinalizer: () => true };
    return async (): Promise<Readonly<Record<string, unknown>>> => {
      const outcome = await reconcile(pass as never).catch((error: Error) => outcomeOf(error) ?? Promise.reject(error));
      if (outcome !== undefined) object.status = nextStatus(object as never, outcome, false);
      return object.status;
    };
  }

  get openIds(): readonly string[] {
    return this.world.by(operations, "is", "open").map(({ id }) => id);
  }

  approve(...names: readonly string[]): void {
    const [id = ""] = this.openIds;
    for (const name of names)
      this.must({ type: "ApproveOperation", id, digest: this.show(id).digest }, { name, role: "operator" });
  }

  #connect() {
    const starter = (type: string) => ({
      start: async (id: string, { body }: { readonly body: object }) => {
        const input = { type, id, ...body };
        const parsed = registry.command(type)!.parse(input);
        if ("rejected" in parsed) throw new AetherError("invalid", String(parsed.message), "");
        const decision = this.try(input, { name: this.person, role: "operator" });
        if ("rejected" in decision) throw new AetherError(decision.reason, decision.message, "");
      },
    });
    const get = async (id: string) => {
      if (this.world.get(operations, id) === undefined) throw new AetherError("not_found", "", "");
      return this.show(id);
    };
    const listVolumes = () => [...this.world.all(volumes)].map((each) => showVolume(this.world, each, this.now));
    return {
      access: () => ({ clusterId, name: this.person }),
      operators: { list: async () => ({ operators: allOperators(this.world).map(({ id, row }) => ({ name: id, ...row })) }) },
      workloads: {
        volumes: async () => ({ volumes: listVolumes() }),
        volume: async (id: string) =>
          listVolumes().find((each) => each.id === id) ?? Promise.reject(new AetherError("not_found", "", "")),
      },
      operations: { get, list: async () => ({ operations: this.openIds.map((id) => this.show(id)) }) },
      siteStatus: { get: async () => siteStatus(this.world) },
      bondFlips: starter("FlipBond"),
      replicationUpgrades: starter("UpgradeReplication"),
    };
  }
}

const withReady = (status: string, reason: string) => ({
  conditions: expect.arrayContaining([expect.objectContaining({ type: "Ready", status, reason })]),
});

describe("a BondModeFlipPlan", () => {
  const flip: FlipSpec = { bond: "bond0", to: "balance-rr" };

  function reportBond(site: Site, node: string, mode: string): void {
    const ports = ["eth1", "eth2"].map((name) => ({ name, up: true }));
    const primary = mode === "active-backup" ? "eth1" : null;
    const bond = { name: "bond0", mode, up: true, mtu: 1_500, primary, active: primary, ports, lacp: null };
    site.report(node, { hasFacts: true });
    const facts = { bonds: [bond], drbd: [], tools: [] };
    site.apply([NodeFactsReported.of(node, { stamp: site.stamp(node), contact: site.agent(node).contactIndex, facts })]);
  }

  /** The nodes never end the step `stuckAt`. */
  function arrange(stuckAt?: string): Site {
    const site = new Site();
    for (const node of nodes) reportBond(site, node, "active-backup");
    site.answer = (node, { step }) => {
      if (step === "flip") reportBond(site, node, flip.to);
      return { outcome: step === stuckAt ? "working" : "done", facts: { addresses: [`10.0.0.${nodes.indexOf(node) + 1}/24`] } };
    };
    return site;
  }

  it("succeeds after two approvals, and at once when it is created again", async () => {
    const site = arrange();
    const reconcile = site.create(reconcileFlip, flip);
    expect(await reconcile()).toMatchObject({ phase: "Unapproved", approvedBy: [] });
    site.approve("ops", "ann");
    expect(await reconcile()).toMatchObject({ phase: "Running", ...withReady("False", "Running") });
    site.until();
    expect(await reconcile()).toMatchObject({
      phase: "Succeeded",
      approvedBy: ["ops", "ann"],
      ...withReady("True", "Succeeded"),
    });

    const recreated = site.create(reconcileFlip, flip);
    expect(await recreated()).toMatchObject({ phase: "Succeeded", ...withReady("True", "Succeeded") });
    // Somebody has flipped back.
    for (const node of nodes) reportBond(site, node, "active-backup");
    expect([(await recreated())["phase"], site.openIds]).toEqual(["Succeeded", []]);
  });

  it("requests nothing while the namespace's access file could approve", async () => {
    const site = arrange();
    site.person = "ann";
    const reconcile = site.create(reconcileFlip, flip);
    expect([await reconcile(), site.openIds]).toMatchObject([{ phase: "Pending", ...withReady("False", "Refused") }, []]);
    site.person = "k8s";
    expect(await reconcile()).toMatchObject({ phase: "Unapproved" });
  });

  it("does not succeed by the mode of a flip that may still go back", async () => {
    const site = arrange("flip");
    await site.create(reconcileFlip, flip)();
    site.approve("ops", "ann");
    site.until(() => JSON.stringify(siteStatus(site.world)).includes(flip.to));
    expect(await site.create(reconcileFlip, flip)()).toMatchObject({ phase: "Pending" });
  });

  it("waits while only one end is known to have the mode", async () => {
    const site = arrange();
    const reconcile = site.create(reconcileFlip, { ...flip, nodes });
    reportBond(site, "a", flip.to);
    expect(await reconcile()).toMatchObject({ phase: "Pending" });
    reportBond(site, "b", flip.to);
    site.contact("b", "suspected");
    expect(await reconcile()).toMatchObject({ phase: "Pending" });
  });

  it.for([
    [["eth1"], "Succeeded"],
    [["eth1", "eth2"], "Failed"],
  ] as const)("for the present mode and the primary ports %j ends at once: %s", async ([primary, phase]) => {
    const reconcile = arrange().create(reconcileFlip, { bond: "bond0", to: "active-backup", primary });
    expect(await reconcile()).toMatchObject({ phase });
  });
});

describe("a ReplicationUpgrade", () => {
  function arrange(): Site {
    const site = new Site();
    site.controllers.push(drbdController);
    for (const [at, node] of nodes.entries()) site.report(node, { drbd: { address: `10.0.0.${at + 1}`, version: "8.4.11" } });
    addVolume(site, "db");
    return site;
  }

  function addVolume(site: Site, workload: string): void {
    site.must({
      type: "DeclareWorkload",
      id: workload,
      spec: specOf({}, { singleton: true, volumes: [{ name: "data", path: "data", sizeBytes: 2 ** 30, driver: "drbd" }] }),
    });
    site.apply([
      VolumeBound.of(`${workload}.0.data`, { node: "a", driver: "drbd", sizeBytes: 2 ** 30, tenant: null }),
      VolumeUsed.of(`${workload}.0.data`, {}),
    ]);
  }

  function runJobs(site: Site): void {
    for (const { id, row } of site.world.by(volumeJobs, "open", "yes")) {
      const { task } = row;
      const snapshots =
        task.kind === "snapshot"
          ? [{ name: task.name ?? "", at: site.now, consistency: "snapshot", scheduled: false } as const]
          : [];
      site.apply([VolumeJobEnded.of(id, { state: "succeeded", outcome: {} }), listSnapshotsOn(volume, "a", snapshots)]);
    }
  }

  /** Each node answers the volume's present order, and a copy catches up at once. */
  function reportCopies(site: Site): void {
    const { row } = site.world.get(volumes, volume)!;
    const copies = row.drbd?.copies ?? [];
    for (const copy of copies.filter(({ node }) => reportOf(site.world, row, node) === undefined)) {
      const links = copies
        .filter((other) => other !== copy && other.state !== "preparing")
        .map(
          ({ node, verification }) =>
            ({ node, state: "in-sync", ...(verification !== undefined && { verified: verification }) }) as const,
        );
      const disk = copy.state === "preparing" ? "inconsistent" : "usable";
      const state = {
        index: row.index,
        isPrimary: copy.node === row.node,
        needsToBeAlone: false,
        disk,
        type: "device",
        links,
        fault: null,
      } as const;
      site.apply([DrbdCopyReported.of(volume, { node: copy.node, stamp: site.stamp(copy.node), state })]);
    }
  }

  it("requests what its spec says, begins only after two people besides the operator have approved, and succeeds", async () => {
    const site = arrange();
    const spec = { copies: 2, volumes: [volume], nodes: ["b"], bandwidth: "20Mi", maxLatency: "80ms" };
    const reconcile = site.create(reconcileUpgrade, spec);
    const plan = { limits: { bytesPerSecond: 20 * 2 ** 20, maxLatencyMs: 80 }, volumes: [{ id: volume, from: "a", to: ["b"] }] };
    expect(await reconcile()).toMatchObject({ phase: "Unapproved", approvedBy: [], plan });
    site.approve("ops");
    expect(await reconcile()).toMatchObject({ phase: "Unapproved", approvedBy: ["ops"] });
    site.approve("ann");
    for (let round = 0; round < 50 && site.openIds.length > 0; round++) {
      expect(await reconcile()).toMatchObject({ phase: "Running", approvedBy: ["ops", "ann"] });
      runJobs(site);
      reportCopies(site);
      site.round();
    }
    expect(await reconcile()).toMatchObject({ phase: "Succeeded", ...withReady("True", "Succeeded") });
    expect(copiesOf(site.world.get(volumes, volume)!.row)).toBe(2);
  });

  async function arrangeUpgraded(): Promise<Site> {
    const site = arrange();
    await site.create(reconcileUpgrade, { copies: 2 })();
    site.approve("ops", "ann");
    for (let round = 0; round < 50 && site.openIds.length > 0; round++) {
      runJobs(site);
      reportCopies(site);
      site.round();
    }
    return site;
  }

  it.for([{}, { volumes: [volume] }])(
    "with %j succeeds at once when it is created again, and holds no later volume",
    async (spec) => {
      const site = await arrangeUpgraded();
      const recreated = site.create(reconcileUpgrade, { copies: 2, ...spec });
      expect(await recreated()).toMatchObject({ phase: "Succeeded", ...withReady("True", "Succeeded") });
      addVolume(site, "later");
      expect([(await recreated())["phase"], site.openIds]).toEqual(["Succeeded", []]);
    },
  );

  it("plans only those of its volumes that lack a copy", async () => {
    const site = await arrangeUpgraded();
    addVolume(site, "later");
    const reconcile = site.create(reconcileUpgrade, { copies: 2, volumes: [volume, "later.0.data"] });
    expect(await reconcile()).toMatchObject({ phase: "Unapproved", plan: { volumes: [{ id: "later.0.data" }] } });
  });

  it("fails without a volume, and for a value out of range", async () => {
    const statuses = [
      await new Site().create(reconcileUpgrade, { copies: 2 })(),
      await arrange().create(reconcileUpgrade, { copies: 2, volumes: [volume, "gone.0.data"] })(),
      await arrange().create(reconcileUpgrade, { copies: 2, bandwidth: "1Ki" })(),
    ];
    const failure = (text: string) => ({
      phase: "Failed",
      conditions: expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining(text) })]),
    });
    expect(statuses).toMatchObject(["no DRBD volume", "no volume gone.0.data", "bytesPerSecond"].map(failure));
  });

  it("requests nothing while the namespace's access file could approve", async () => {
    const site = arrange();
    site.person = "ann";
    expect([await site.create(reconcileUpgrade, { copies: 2 })(), site.openIds]).toMatchObject([
      withReady("False", "Refused"),
      [],
    ]);
  });
});

/** How a machine's volume changes its primary: in a drain, and in a live migration. */
import { describe, expect, it } from "vitest";
import { agents } from "../../cluster/agent/state.ts";
import { MigrationBench, type NodeName } from "../../migration/vm/testing/migration-bench.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { localVolume } from "../../migration/vm/testing/machine.ts";
import { successors } from "../../workloads/successor/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { volumes } from "../volume/state.ts";
import { whyDrainWaits } from "./drain.ts";
import * as events from "./events.ts";
import type { CopyState, DrbdReport } from "./order.ts";
import { showWorkload } from "../../scheduling/workload/show.ts";
import { keptByRestore } from "../backup/testing/kept-data.ts";

const id = "db.0.data";
const limits = { bytesPerSecond: 2 ** 25, maxLatencyMs: 50 };

/** `db` runs on a1, and a2 has a current copy. */
class Site extends MigrationBench {
  #sequence = 1_000_000;

  constructor(type: DrbdReport["type"]) {
    super({ singleton: true, volumes: [{ ...localVolume, driver: "drbd" }] });
    const hostOf = (node: NodeName) => ({
      incarnation: this.world.get(agents, node)!.row.incarnation,
      address: `10.0.0.${node[1]}`,
    });
    this.apply([
      events.DrbdConfigured.of(id, { ...hostOf("a1"), port: 17_000, limits }),
      events.DrbdCopyAdded.of(id, { node: "a2", ...hostOf("a2"), slot: 1, limits }),
      events.DrbdCopyAdopted.of(id, { node: "a2" }),
    ]);
    this.mark("a2", "current");
    this.reportState("a1", { isPrimary: true, type });
  }

  get row() {
    return this.world.get(volumes, id)!.row;
  }

  mark(node: NodeName, state: CopyState): void {
    this.apply([events.DrbdCopyMarked.of(id, { node, state })]);
  }

  reportState(node: "a1" | "a2", changes: Partial<DrbdReport> = {}): void {
    const links = [{ node: node === "a1" ? "a2" : "a1", state: "in-sync" }] as const;
    const state = { index: this.row.index, isPrimary: false, needsToBeAlone: false, disk: "usable", type: null, links } as const;
    const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: ++this.#sequence };
    this.apply([events.DrbdCopyReported.of(id, { node, stamp, state: { ...state, fault: null, ...changes } })]);
    this.review();
  }

  override review(): void {
    super.review();
    if (this.world.get(volumes, id) !== undefined) this.try({ type: "ReviewDrbd", id }, memberOf("n1"));
  }
}

describe("a live migration", () => {
  it("has a second primary from its beginning to its commit", () => {
    const site = new Site("device");
    site.migrate();
    expect(site.row.drbd?.secondPrimary).toBeNull();
    site.settle("transfer");
    expect([site.row.node, site.row.drbd?.secondPrimary]).toEqual(["a1", "a2"]);
    site.settle();
    expect([site.row.node, site.row.drbd?.secondPrimary, site.guests]).toEqual(["a2", null, ["a2 running"]]);
  });

  it.for([
    ["its target gives up", (site: Site) => site.nodes.a2.giveUp()],
    ["the target's copy falls behind", (site: Site) => site.mark("a2", "outdated")],
  ] as const)("leaves one primary when %s", ([, harm]) => {
    const site = new Site("device");
    site.migrate();
    site.settle("transfer");
    harm(site);
    site.settle();
    expect([site.row.node, site.row.drbd?.secondPrimary, site.guests]).toEqual(["a1", null, ["a1 running"]]);
  });

  it("does not go on with three copies", () => {
    const site = new Site("device");
    site.migrate();
    site.settle("transfer");
    const { incarnation } = site.world.get(agents, "a3")!.row;
    site.apply([events.DrbdCopyAdded.of(id, { node: "a3", incarnation, address: "10.0.0.3", slot: 2, limits })]);
    site.settle();
    expect([site.row.node, site.row.drbd?.secondPrimary, site.migrate()]).toEqual([
      "a1",
      null,
      expect.stringContaining("three copies"),
    ]);
  });

  it("never lets two kernels mount a file system", () => {
    expect(new Site("folder").migrate()).toContain("is a file system");
  });
});

describe("a drain", () => {
  /** The machine cannot migrate, so it moves by a stop. */
  function drained(prepare = (_site: Site): void => undefined): Site {
    const site = new Site("folder");
    const { spec } = site.world.get(workloads, "db")!.row;
    site.try({ type: "DeclareWorkload", id: "db", spec: { ...spec, onDrain: "stop" } });
    prepare(site);
    site.try({ type: "DrainAgent", id: "a1" });
    site.settle();
    return site;
  }

  it("waits until the primary has demoted itself, and only then is the other copy promoted", () => {
    const site = drained();
    site.reportState("a2");
    site.reportState("a1", { isPrimary: true });
    expect([site.guests, site.row.node, whyDrainWaits(site.world, "a1")]).toEqual([
      [],
      "a1",
      `${id} is moving to its copy on a2`,
    ]);
    site.reportState("a1");
    expect([site.row.node, whyDrainWaits(site.world, "a1")]).toEqual(["a2", null]);
  });

  it("chooses the node of the other copy as the successor's, before the instance stops", () => {
    const site = drained();
    expect(site.world.get(successors, "db.0")?.row.node).toBe("a2");
  });

  it("lets the instance run on while the other copy catches up", () => {
    const site = drained((each) => each.mark("a2", "outdated"));
    expect([site.guests, whyDrainWaits(site.world, "a1")]).toEqual([["a1 running"], expect.stringContaining("a2 has caught up")]);
  });

  it.for([
    ["has diverged", (site: Site) => site.mark("a2", "diverged")],
    ["is silent", (site: Site) => site.contact("a2", "lost")],
  ] as const)("does not wait for a copy that %s", ([, harm]) => {
    const site = drained((each) => {
      each.mark("a2", "outdated");
      harm(each);
    });
    expect([site.guests, whyDrainWaits(site.world, "a1")]).toEqual([[], null]);
  });

  it("of a secondary waits while the primary, whose disk has failed, writes through it", () => {
    const site = new Site("device");
    expect(whyDrainWaits(site.world, "a2")).toBeNull();
    site.reportState("a1", { isPrimary: true, disk: "missing" });
    site.try({ type: "DrainAgent", id: "a2" });
    expect(site.world.get(agents, "a2")?.row.evacuating).toBe(true);
    expect(whyDrainWaits(site.world, "a2")).toContain("the only current copy");
  });
});

it("the last copy keeps its slot, which is its node id in DRBD 9", () => {
  const site = new Site("device");
  site.migrate();
  site.settle();
  site.apply([events.DrbdCopyRemoved.of(id, { node: "a1" })]);
  site.apply([events.DrbdConfigured.of(id, { incarnation: 1, address: "10.0.0.2", port: 17_000, limits })]);
  expect(site.row.drbd?.copies).toMatchObject([{ node: "a2", slot: 1 }]);
});

it("a workload names the snapshots that another primary would not have", () => {
  const site = new Site("folder");
  site.apply([keptByRestore(id, "a1")]);
  const shown = showWorkload(site.world, site.world.get(workloads, "db")!, site.now);
  expect(shown.volumes).toMatchObject([{ stayingSnapshots: ["before-restore-0000000a"] }]);
});

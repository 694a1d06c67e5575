/** What a rollout spares: instances that cannot move, daemons with a budget, and the budgets of other deployments. */
import { describe, expect, it } from "vitest";
import { GenerationBegun } from "../../cluster/generation/events.ts";
import { generationId } from "../../cluster/generation/state.ts";
import { clusterId, memberOf } from "../../testing/rules-bench.ts";
import { AuctionFailed } from "../../workloads/auction/events.ts";
import { imageUploaded, machineRecord, machineTemplate } from "../../migration/vm/testing/machine.ts";
import { PlacementForgotten, PlacementReported } from "../../workloads/placement/events.ts";
import { placements } from "../../workloads/placement/state.ts";
import { samples as placementSamples } from "../../workloads/placement/testing/samples.ts";
import { samples as auctionSamples } from "../../workloads/auction/testing/samples.ts";
import { migrationOf } from "../../scheduling/mobility/migratable.ts";
import { requestMigration } from "../../migration/vm/request.ts";
import { planWorkload } from "../../scheduling/plan/plan.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { DeclareWorkload } from "../../workloads/workload/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { PauseOperation } from "../operation/commands.ts";
import { showPlan } from "./show.ts";
import type { ModelledHost } from "./testing/modelled-host.ts";
import { image, RolloutBench } from "./testing/rollout-bench.ts";

const quick = ['soak = "0s"', 'confirm_within = "60s"'];
const nixos = `system = { driver = "nixos", store_path = "/nix/store/${"0".repeat(32)}-box" }`;
const switching = [nixos, 'activation = "switch"', ...quick];

const declare = (bench: RolloutBench, name: string, spec: Partial<WorkloadSpec> = {}) =>
  bench.must(DeclareWorkload.unparsed(name, { spec: specOf(spec) }));

/** Makes the instance ready on the node, and gives its placement's id. */
function place(bench: RolloutBench, instance: string, node: string, more: object = {}): string {
  const made = placementSamples[0]!;
  const reported = placementSamples[1] as typeof PlacementReported.Type;
  const id = `${instance}.5f3a9c1e`;
  const { incarnation } = bench.agent(node);
  const { revision, run, spec } = bench.world.get(workloads, instance.split(".")[0]!)!.row;
  const { exclusive: _exclusive, tenant: _tenant, ...plain } = made as typeof made & { exclusive?: true; tenant?: string };
  bench.apply([
    { ...plain, id, node, incarnation, revision, run, workloadType: spec.type, ...more },
    PlacementReported.of(id, { stamp: reported.stamp, state: { ...reported.state, run } }),
  ]);
  return id;
}

const reaches = (bench: RolloutBench, line: string): void =>
  bench.until(() => bench.operation !== "" && bench.nodes(bench.operation).some((one) => one.startsWith(line)));

function withDatabase(bench = new RolloutBench("a1")) {
  declare(bench, "db");
  return { bench, db: place(bench, "db.0", [...bench.hosts.keys()][0]!, { exclusive: true }) };
}

describe("a switch", () => {
  it("leaves an instance that cannot move running, and its node on duty", () => {
    const { bench, db } = withDatabase();
    bench.deploy(...switching);
    bench.round();
    expect(showPlan(bench.world, "workers", {})).toMatchObject({ waves: [[{ down: [] }]] });
    bench.settle();
    expect([bench.status().current, bench.world.get(placements, db)?.row.stop]).toEqual([1, null]);
  });

  it("goes back if that instance is not ready on the new system, and drains nothing for that", () => {
    const { bench, db } = withDatabase();
    const duties = new Set<string>();
    bench.deploy(...switching);
    reaches(bench, "a1 trial");
    bench.apply([PlacementForgotten.of(db, {})]);
    bench.until(() => duties.add(bench.agent("a1").duty).size > 0 && bench.status().state === "halted");
    expect([bench.show(bench.operation), [...duties]]).toMatchObject([
      { state: "rolled-back", why: "a1: its instances failed on the new system; not ready yet: db.0" },
      ["on-duty"],
    ]);
  });

  function withWeb() {
    const bench = new RolloutBench("a1");
    declare(bench, "web");
    const web = place(bench, "web.0", "a1");
    bench.deploy(...switching);
    reaches(bench, "a1 vacate");
    bench.rounds(10);
    // The bench holds no auctions, so a vacancy shows as an obstacle.
    const vacancies = () => planWorkload(bench.world, bench.world.get(workloads, "web")!, bench.now).obstacles.length;
    return { bench, web, vacancies };
  }

  it("first moves the instances that can move, and stops asking for that when it is paused", () => {
    const { bench, vacancies } = withWeb();
    expect([bench.nodes(bench.operation), vacancies()]).toEqual([["a1 vacate on-duty"], 1]);
    bench.must(PauseOperation.of(bench.operation, {}));
    bench.rounds(2);
    expect(vacancies()).toBe(0);
  });

  it("leaves one that no other node takes, and checks that too", () => {
    const { bench, web, vacancies } = withWeb();
    const failed = auctionSamples.find(({ type }) => type === AuctionFailed.type)!;
    bench.apply([{ ...failed, id: "web", others: [{ reason: "trial", nodes: 1 }] }]);
    reaches(bench, "a1 instances");
    bench.settle();
    expect([bench.status().current, bench.world.get(placements, web)?.row.stop, vacancies()]).toEqual([1, null, 0]);
  });
});

describe("packages", () => {
  function install(reboot: ModelledHost["packagesReboot"]) {
    const { bench, db } = withDatabase();
    const seen = new Set<string | undefined>();
    bench.host("a1").packagesReboot = reboot;
    bench.deploy('system = { driver = "packages", packages = { curl = "8.0-1" } }', ...quick);
    reaches(bench, "a1 stage");
    bench.until(() => seen.add(bench.nodes(bench.operation)[0]).has("a1 instances on-duty"));
    return { bench, db, seen: [...seen].slice(2, -1) };
  }

  it("that need no reboot are installed without a drain", () => {
    const { bench, db, seen } = install("never");
    bench.settle();
    expect(seen).toEqual(["a1 vacate on-duty", "a1 trial on-duty", "a1 gate on-duty"]);
    expect([bench.status().current, bench.world.get(placements, db)?.row.stop]).toEqual([1, null]);
  });

  it("that ask for a reboot only while they are installed get it, after a drain", () => {
    const { bench, seen } = install("unforeseen");
    expect(seen.slice(1)).toEqual([
      "a1 trial on-duty",
      "a1 drain-for-reboot draining",
      "a1 drain-for-reboot decommissioned",
      "a1 reboot decommissioned",
      "a1 gate decommissioned",
    ]);
    place(bench, "db.0", "a1", { exclusive: true });
    bench.settle();
    expect([bench.nodes(bench.operation), bench.host("a1").boots]).toEqual([["a1 done on-duty"], 1]);
  });

  function onMember(): RolloutBench {
    const bench = new RolloutBench("n2");
    bench.host("n2").packagesReboot = "unforeseen";
    bench.deploy('system = { driver = "packages", packages = { curl = "8.0-1" } }', ...quick);
    reaches(bench, "n2 drain-for-reboot");
    return bench;
  }

  it("reboot a member that late only if the quorum can still spare it", () => {
    const spared = onMember();
    const needed = onMember();
    needed.must({ type: "RecordContact", id: "n3", contact: "lost" }, memberOf("n1"));
    for (const bench of [spared, needed]) bench.until(() => bench.show(bench.operation).state !== "running");
    expect([spared.nodes(spared.operation), spared.host("n2").boots]).toEqual([["n2 done on-duty"], 1]);
    expect([needed.show(needed.operation).why, needed.host("n2").boots]).toEqual([expect.stringContaining("no quorum"), 0]);
  });
});

it("the drain of a rollout migrates a machine, and does not stop it", () => {
  const bench = new RolloutBench("a1");
  bench.apply([GenerationBegun.of(generationId, { generation: 1, clusterId }), imageUploaded]);
  bench.must(DeclareWorkload.unparsed("vm", { spec: specOf({}, machineTemplate) }));
  const id = place(bench, "vm.0", "a1");
  const { stamp, state } = bench.world.get(placements, id)!.row.report!;
  bench.apply([PlacementReported.of(id, { stamp, state: { ...state, machine: machineRecord } })]);
  const plan = () => planWorkload(bench.world, bench.world.get(workloads, "vm")!, bench.now);
  expect(plan().departures).toEqual([]);
  bench.deploy(image(2), ...quick);
  reaches(bench, "a1 drain draining");
  expect(plan()).toMatchObject({ departures: [{ id }], events: [] });
  // The rollout holds the node, which must not keep the migration from starting.
  const request = requestMigration(plan().departures[0]!, "drain");
  bench.must(request, memberOf("n1"));
  expect(migrationOf(bench.world, id)).toBe(request.id);
});

it("the plan of a reboot names the instances that will be down, also where the driver cannot switch", () => {
  const { bench } = withDatabase();
  declare(bench, "web");
  place(bench, "web.0", "a1");
  bench.deploy(image(2), 'activation = "switch"', "approval = true");
  bench.rounds(3);
  expect(showPlan(bench.world, "workers", {})).toMatchObject({ waves: [[{ down: ["db.0"] }]] });
});

it("the only member is refused a reboot with what to do instead, and takes a switch", () => {
  const bench = new RolloutBench({ members: 1 }, "n1");
  bench.deploy(nixos, ...quick);
  bench.rounds(5);
  expect(bench.status().blocker?.hint).toContain("aether node pin n1");
  bench.deploy(...switching);
  bench.settle();
  expect(bench.status()).toMatchObject({ current: 1, history: [{ end: "completed" }] });
});

describe("a daemon", () => {
  const names = ["a1", "a2", "a3", "a4"];

  /** It is ready wherever a node is on duty, except on `broken`. Gives the most nodes that lacked it. */
  function rollOver(spec: Partial<WorkloadSpec>, broken = "") {
    const bench = new RolloutBench(...names);
    const lacking = [0];
    declare(bench, "logs", { type: "daemon", ...spec });
    const keepRunning = (): void => {
      const absent = names.filter((node) => bench.world.countBy(placements, "node", node) === 0);
      lacking.push(absent.length);
      for (const node of absent.filter((one) => bench.agent(one).duty === "on-duty"))
        place(bench, `logs.${node}`, node, { exclusive: true, ...(node === broken && { run: 99 }) });
    };
    keepRunning();
    lacking.length = 0;
    bench.deploy(image(2), "waves = []", "max_unavailable = 4", ...quick);
    for (let left = 150; left > 0; left--) {
      bench.round();
      keepRunning();
    }
    return { bench, most: Math.max(...lacking) };
  }

  it.each([
    ["states none", {}, 4],
    ["states 1", { maxUnavailable: 1, limitsRollouts: true }, 1],
    ["states 2", { maxUnavailable: 2 }, 2],
  ] as const)("that %s for max_unavailable is down on so many nodes at most", (_, spec, wanted) => {
    const { bench, most } = rollOver(spec);
    expect([most, bench.status().current]).toEqual([wanted, 4]);
  });

  it("that has used its budget elsewhere holds the rollout up, which says so", () => {
    const { bench } = rollOver({ maxUnavailable: 1, limitsRollouts: true }, "a4");
    expect([bench.versions, bench.show(bench.operation).blocker?.why]).toEqual([
      ["installed", "installed", "installed", "2"],
      "a1 cannot begin: the daemon logs has max_unavailable = 1, and is down on a4",
    ]);
  });
});

it.each([
  ["reboots", [image(2), ...quick]],
  ["switches", switching],
])("a budget holds for all nodes that its deployment selects, also while another deployment %s some of them", (_, lines) => {
  const bench = new RolloutBench("a1", "a2", "a3");
  const together = new Set<number>();
  for (const name of ["g1", "g2"]) bench.install(name, { gpu: "yes" });
  bench.deploy(...lines, "[host_deployments.gpu]", ...lines, 'labels.gpu = "yes"');
  bench.until(() => {
    together.add([...bench.hosts.values()].filter(({ isOnTrial }) => isOnTrial).length);
    return bench.versions.every((version) => version !== "installed");
  });
  expect(Math.max(...together)).toBe(1);
});

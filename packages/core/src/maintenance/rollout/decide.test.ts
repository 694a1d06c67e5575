/** When rollouts start, and which nodes they take. */
import { describe, expect, it } from "vitest";
import { chosenBy } from "../../cluster/backup-format/plan.ts";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { ApplyFleet } from "../../metal/fleet-file/commands.ts";
import { changeToEvent } from "../../metal/fleet-file/decide.ts";
import { planFleet } from "../../metal/fleet-file/plan.ts";
import { faultsIn, fleetIn } from "../../metal/fleet-file/testing/files.ts";
import { runsDesiredSystem } from "../../metal/machine/desired-system.ts";
import { MachineRestored } from "../../metal/machine/events.ts";
import { samples as machineSamples } from "../../metal/machine/testing/samples.ts";
import { registry } from "../../registry.ts";
import { ApproveOperation, ResumeOperation } from "../operation/commands.ts";
import { PinNode, StartRollout, UnpinNode } from "./commands.ts";
import { rolloutBlocked, systemDrift } from "./conditions.ts";
import { pinBackup } from "./pins.ts";
import type { RolloutOrder } from "./protocol.ts";
import { showPlan, type RolloutPlanAnswer } from "./show.ts";
import { mayReadSystem, pins, rollouts } from "./state.ts";
import { digestOf, image, RolloutBench } from "./testing/rollout-bench.ts";

const noSoak = 'soak = "0s"';

/** Its nodes have all got debian:1 by a rollout. */
function deployed(...names: string[]): RolloutBench {
  const bench = new RolloutBench(...names);
  bench.deploy(image(1), noSoak);
  bench.settle();
  return bench;
}

const planOf = (bench: RolloutBench, options = {}) => showPlan(bench.world, "workers", options) as RolloutPlanAnswer;
const alertOf = (bench: RolloutBench, condition = systemDrift) => {
  const finding = condition.check(bench.world.get(rollouts, "workers")!.row, "workers", bench.world, bench.now);
  return finding === "unknown" ? finding : finding?.summary;
};
/** As a restore writes it. */
function store(bench: RolloutBench, version: number): void {
  const [change] = planFleet(bench.world, fleetIn(`[host_deployments.workers]\n${image(version)}`), false).changes;
  bench.apply([changeToEvent(change!, "restore")]);
}

describe("a person's word", () => {
  it("applying a deployment warns of its rollout, which goes in waves with the members last", () => {
    const bench = new RolloutBench("n2", "n3", "a1", "a2", "a3");
    expect(bench.deploy(image(2), "max_unavailable = 2")).toEqual([
      "a rollout of workers starts: it drains and changes those of its 5 nodes that lack the system",
    ]);
    bench.settle();
    const { targets, policy } = bench.show(bench.operation);
    expect(targets.map(({ node, wave }) => `${node} ${wave}`)).toEqual(["a1 1", "a2 2", "a3 3", "n2 4", "n3 4"]);
    expect([bench.versions, policy.soakMs, policy.maxUnavailable]).toEqual([["2", "2", "2", "2", "2"], 60_000, 2]);
    expect(bench.deploy(image(2), "max_unavailable = 2")).toEqual([]);
  });

  it("a deployment that is only stored starts nothing before rollout start", () => {
    const bench = new RolloutBench("a1");
    store(bench, 2);
    bench.rounds(60);
    expect(bench.status()).toMatchObject({ state: "unstarted", history: [], nodes: [{ running: { id: "installed" } }] });
    bench.must(StartRollout.of("workers", {}));
    bench.settle();
    expect(bench.versions).toEqual(["2"]);
  });

  it("nor does one that a client applies without rollOut, and no new warning stops that client", () => {
    const bench = deployed("a1");
    const objects = fleetIn(`[host_deployments.workers]\n${image(2)}`);
    const { revision, warnings } = planFleet(bench.world, objects, false);
    bench.must(ApplyFleet.of("fleet", { objects, prune: false, revision }));
    bench.rounds(60);
    expect([warnings, bench.status().state, bench.versions]).toEqual([[], "unstarted", ["1"]]);
  });

  it("nor does one that a restore brings, also for new nodes", () => {
    const bench = deployed("a1");
    store(bench, 2);
    bench.install("a2");
    bench.rounds(60);
    expect([bench.status().state, bench.versions]).toEqual(["unstarted", ["1", "installed"]]);
  });

  it("with approval it waits for the plan's digest, unless the person who starts it quotes that", () => {
    const bench = new RolloutBench("a1");
    bench.deploy(image(1), "approval = true");
    bench.rounds(60);
    const { id, digest, state } = bench.show(bench.operation);
    expect([state, bench.host("a1").tried, planOf(bench).digest]).toEqual(["unapproved", [], digest]);
    bench.must(ApproveOperation.of(id, { digest }));
    bench.settle();
    expect(bench.versions).toEqual(["1"]);
  });

  it("a start is refused when its plan has changed, and while another runs", () => {
    const bench = new RolloutBench("a1");
    store(bench, 2);
    bench.rounds(3);
    const digest = planOf(bench).digest ?? "";
    bench.install("a2");
    bench.rounds(3);
    expect(bench.try(StartRollout.of("workers", { digest }))).toMatchObject({ reason: "stale" });
    bench.must(StartRollout.of("workers", {}));
    expect(bench.try(StartRollout.of("workers", {}))).toMatchObject({
      message: expect.stringContaining("has not ended") as string,
    });
    expect(bench.try(StartRollout.of("worker", {}))).toMatchObject({ reason: "not_found", hint: "did you mean workers?" });
  });

  it("a change ends the rollout that is under way, lets its trial finish, and starts the next", () => {
    const bench = new RolloutBench("a1", "a2");
    bench.deploy(image(1), noSoak);
    bench.until(() => bench.host("a1").isOnTrial);
    expect(bench.deploy(image(2), noSoak)[0]).toContain("the rollout that is under way ends first");
    bench.settle();
    expect(bench.status().history.map(({ end, done }) => `${end} ${done}`)).toEqual(["completed 2", "cancelled 1"]);
    expect([bench.host("a1").tried, bench.host("a2").tried]).toEqual([[digestOf(1), digestOf(2)], [digestOf(2)]]);
  });

  it("a flake that names no commit is not rolled out", () => {
    const bench = new RolloutBench("a1");
    bench.deploy('system = { driver = "nixos", flake = "github:a/b/main", attribute = "c" }');
    bench.rounds(3);
    expect(bench.status()).toMatchObject({ history: [], blocker: { hint: expect.stringContaining("name a commit") } });
  });

  it("one that cannot start says why, and raises an alert", () => {
    const bench = new RolloutBench("a1");
    bench.deploy('system = { driver = "image", artifact = "debian:1", contents = "cloud-init" }');
    bench.rounds(30);
    expect([bench.status().blocker?.hint, alertOf(bench, rolloutBlocked)]).toEqual([
      'update such nodes with driver = "packages"',
      "the rollout of workers cannot start: workers cannot be rolled out: a cloud-init image can only be installed",
    ]);
  });
});

describe("nodes that come later", () => {
  it("a new and a reinstalled machine get their system by themselves", () => {
    const bench = deployed("a1", "a2");
    bench.install("a3");
    bench.install("a1");
    bench.settle();
    expect([bench.versions, bench.host("a2").tried.length]).toEqual([["1", "1", "1"], 1]);
  });

  it("a machine that was installed with the deployment's image is not rebooted for it", () => {
    const bench = new RolloutBench("a1", "a2");
    const restored = machineSamples.find(({ type }) => type === MachineRestored.type) as typeof MachineRestored.Type;
    const serving = restored.serving!;
    const installed = { agentKey: bench.agent("a1").key!, system: { ...serving.system!, digest: digestOf(1) } };
    bench.apply([{ ...restored, serving: { ...serving, ...installed, assignment: { ...serving.assignment, node: "a1" } } }]);
    bench.deploy(image(1));
    bench.settle();
    expect([bench.versions, bench.status().current]).toEqual([["installed", "1"], 2]);
    expect([1, 2].map((version) => runsDesiredSystem(bench.world, "a1", digestOf(version)))).toEqual([true, false]);
  });

  it("but not after a rollout has stopped", () => {
    const bench = new RolloutBench("a1");
    bench.host("a1").faults.set(digestOf(2), "panics");
    bench.deploy(image(2));
    bench.settle();
    bench.install("a2");
    bench.rounds(60);
    expect([bench.status().state, bench.host("a2").tried]).toEqual(["halted", []]);
  });

  it("one that was skipped while silent is not forgotten, and one that was skipped after its failure is left alone", () => {
    const bench = new RolloutBench("a1", "a2", "a3");
    bench.host("a1").faults.set(digestOf(2), "panics");
    bench.off.add("a3");
    bench.deploy(image(2), noSoak, "max_unavailable = 2");
    bench.settle();
    bench.must(ResumeOperation.of(bench.operation, { skip: ["a1", "a3"] }));
    bench.settle();
    bench.off.clear();
    bench.settle();
    expect([bench.versions, bench.host("a1").tried.length]).toEqual([["installed", "2", "2"], 1]);
    expect(alertOf(bench)).toBe("not all nodes of workers run debian:2, for example a1");
  });

  it("an older agent is left out by name, and follows after its upgrade", () => {
    const bench = new RolloutBench("a1", "a2");
    bench.report("a2", { level: 5 });
    bench.deploy(image(2));
    bench.settle();
    expect(planOf(bench).leftOut).toEqual([{ node: "a2", why: "its agent is too old, and must be upgraded first" }]);
    bench.report("a2");
    bench.settle();
    expect(bench.versions).toEqual(["2", "2"]);
  });

  it("a node of the deployment that is down counts against the budget, although it needs no change", () => {
    const bench = deployed("a1");
    bench.off.add("a1");
    bench.install("a2");
    bench.rounds(60);
    expect([bench.host("a2").tried, bench.show(bench.operation).blocker?.why]).toEqual([
      [],
      expect.stringContaining("off duty: a1"),
    ]);
  });
});

it("of two deployments the one with more conditions has a node, and the plan says so", () => {
  const bench = new RolloutBench("a1");
  bench.install("a2", { gpu: "yes" });
  const warnings = bench.deploy(image(1), "[host_deployments.x-gpu]", image(2), 'labels.gpu = "yes"');
  expect(warnings[1]).toMatch(/^workers leaves 1 node to x-gpu/);
  bench.settle();
  bench.rounds(30);
  expect(bench.versions).toEqual(["1", "2"]);
});

it("a rollback takes the nodes that got the last system back to their own previous one, and nothing undoes it", () => {
  const bench = deployed("a1");
  bench.deploy(image(2), noSoak, 'probes = [{ tcp = "127.0.0.1:22" }]');
  bench.settle();
  bench.install("a2");
  bench.settle();
  expect(planOf(bench, { direction: "back" }).waves.flat()).toMatchObject([
    { to: { id: digestOf(1) } },
    { to: { id: "installed" } },
  ]);
  bench.must(StartRollout.of("workers", { direction: "back" }));
  bench.settle();
  bench.rounds(60);
  expect([bench.versions, bench.status().state]).toEqual([["1", "installed"], "halted"]);
  expect(bench.show(bench.operation).spec).toMatchObject({ allowOlder: true, probes: [] });
  expect(bench.try(StartRollout.of("workers", { direction: "back" }))).toMatchObject({
    message: "no node of workers can go back from debian:2",
  });
});

it("a rollback does not miss a node whose report of its new system is still on its way", () => {
  const bench = deployed("a1");
  const { answer } = bench;
  bench.answer = (node, order) => {
    if (order.step === "confirm") bench.off.add(node);
    return answer(node, order);
  };
  bench.deploy(image(2));
  bench.settle();
  expect(planOf(bench, { direction: "back" }).waves).toMatchObject([[{ node: "a1", to: { id: digestOf(1) } }]]);
});

it("a plan lists drift and what cannot be rolled back, and drift raises an alert but starts nothing", () => {
  const bench = new RolloutBench("a1");
  bench.deploy('system = { driver = "packages", packages = { curl = "8.0-1" } }');
  bench.settle();
  expect(alertOf(bench)).toBeUndefined();
  bench.host("a1").drift = ["curl is at 8.1-1"];
  bench.rounds(30);
  expect([alertOf(bench), bench.status().history.length]).toEqual(["nodes of workers have local changes, for example a1", 1]);
  expect(planOf(bench)).toMatchObject({
    noWayBack: "the driver packages cannot roll back",
    waves: [[{ node: "a1", drift: ["curl is at 8.1-1"] }]],
  });
  expect(showPlan(bench.world, "workers", { direction: "back" })).toMatchObject({
    message: "the driver packages cannot roll back",
  });
});

describe("pins", () => {
  it("hold a node on its system or give it its own, until it is unpinned", () => {
    const bench = deployed("a1", "a2", "a3");
    bench.must(PinNode.of("a1", {}));
    bench.must(PinNode.of("a2", { artifact: "debian:3" }));
    expect([3, 2].map((version) => mayReadSystem(bench.world, "a2", digestOf(version)))).toEqual([true, false]);
    bench.deploy(image(2), noSoak);
    bench.settle();
    expect([bench.versions, alertOf(bench)]).toEqual([["1", "3", "2"], undefined]);
    bench.must(UnpinNode.of("a1", {}));
    bench.settle();
    expect(bench.versions).toEqual(["2", "3", "2"]);
  });

  it("let their node, and no other, take an older image", () => {
    const bench = deployed("a1", "a2");
    const allowed = new Set<string>();
    const { answer } = bench;
    bench.answer = (node, view) => (allowed.add(`${node} ${(view.order as RolloutOrder).allowOlder}`), answer(node, view));
    bench.must(PinNode.of("a1", { artifact: "debian:2" }));
    bench.deploy(image(3), noSoak);
    bench.settle();
    expect([...allowed].toSorted()).toEqual(["a1 true", "a2 false"]);
  });

  it("are refused for a node that a rollout is about to change, and for an unknown artifact", () => {
    const bench = new RolloutBench("a1", "a2");
    bench.deploy(image(2));
    bench.until(() => bench.host("a1").isOnTrial);
    expect(bench.try(PinNode.of("a2", {}))).toMatchObject({ hint: expect.stringContaining("--skip a2") as string });
    bench.settle();
    expect(bench.try(PinNode.of("a2", { artifact: "debian:7" }))).toMatchObject({ reason: "not_found" });
  });

  it("come back with a backup", () => {
    const bench = deployed("a1");
    bench.must(PinNode.of("a1", { reason: "its RAID driver" }));
    const wanted = pinBackup.wanted(bench.world.get(pins, "a1")!.row);
    bench.must(UnpinNode.of("a1", {}));
    const { things } = planRestore(
      registry,
      bench.world,
      [{ noun: pins.name, id: "a1", wanted }],
      chosenBy(registry, [pins.name]),
    );
    expect(things).toMatchObject([{ noun: "node-pin", id: "a1" }]);
  });
});

it("an artifact is not deleted while a node runs it or keeps it as its way back", () => {
  const bench = deployed("a1");
  const deleting = () => bench.try({ type: "DeleteArtifact", id: digestOf(1) });
  bench.deploy(image(2), noSoak);
  expect(deleting()).toMatchObject({ message: "artifact 111111111111 is the system of node a1" });
  bench.settle();
  expect(deleting()).toMatchObject({ message: "artifact 111111111111 is the system of the way back of node a1" });
  bench.deploy(image(3), noSoak);
  bench.settle();
  expect(deleting()).not.toHaveProperty("rejected");
});

describe("the keys of a deployment", () => {
  const nixos = 'system = { driver = "nixos", flake = "github:a/b", attribute = "c" }';

  it.each([
    [`${nixos}\nwaves = [0]`, "waves must be"],
    [`${nixos}\nwindows = ["Sat 02:00-06:00 Mars/Base"]`, "its time zone is not known"],
    [`${nixos}\nprobes = [{ tcp = "a:22", http = "http://a/" }]`, "exactly one of"],
    [`${nixos}\nprobes = [{ tcp = "a:70000" }]`, "tcp must be HOST:PORT"],
    ['system = { driver = "nixos", flake = "github:a/b" }', "needs flake and attribute"],
    ['system = { driver = "packages", packages = { "-o" = "1" } }', "is no name of a Debian package"],
    ['system = { driver = "packages", packages = { curl = "latest" } }', "curl needs an exact version"],
    ['system = { driver = "packages", packages = { python3.11 = "3.11.2-6" } }', "put a name that has a dot in quotes"],
  ])("refuses %s", (lines, fault) => {
    expect(faultsIn(`[host_deployments.a]\n${lines}`)).toEqual([expect.stringContaining(fault)]);
  });
});

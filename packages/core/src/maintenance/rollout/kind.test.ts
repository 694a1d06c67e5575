/** What a rollout does to one node. */
import { expect, it } from "vitest";
import { SetFenceLevels } from "../../fencing/levels/commands.ts";
import { powers } from "../../fencing/power/state.ts";
import { PlacementReported } from "../../workloads/placement/events.ts";
import { placements } from "../../workloads/placement/state.ts";
import { samples as placementSamples } from "../../workloads/placement/testing/samples.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { DeclareWorkload } from "../../workloads/workload/commands.ts";
import { ResumeOperation } from "../operation/commands.ts";
import { targetId, targets } from "../operation/state.ts";
import { systemIdOf } from "./state.ts";
import type { SystemFault } from "./testing/modelled-host.ts";
import { digestOf, image, RolloutBench } from "./testing/rollout-bench.ts";

const quick = ['soak = "0s"', 'confirm_within = "60s"'];

function breaking(fault: SystemFault, ...lines: string[]): RolloutBench {
  const bench = new RolloutBench("a1", "a2");
  bench.host("a1").faults.set(digestOf(2), fault);
  bench.deploy(image(2), ...quick, ...lines);
  return bench;
}

const stepOf = (bench: RolloutBench) => bench.world.get(targets, targetId(bench.operation, "a1"))?.row;

it("takes a node through its steps, and puts it back on duty", () => {
  const bench = new RolloutBench("a1");
  const steps = new Set<string | null | undefined>();
  bench.deploy(image(2));
  bench.until(() => steps.add(stepOf(bench)?.step).size > 0 && bench.status().state === "following");
  expect([...steps].filter(Boolean)).toEqual(["check", "stage", "drain", "trial", "gate", "confirm"]);
  expect([bench.versions, bench.nodes(bench.operation)]).toEqual([["2"], ["a1 done on-duty"]]);
});

it.each([
  ["unfit", "failed", "it has no room"],
  ["corrupt", "failed", "does not have its digest"],
  ["unhealthy", "rolled-back", "db.service has failed"],
  ["panics", "rolled-back", "back on its old system"],
  ["no-network", "rolled-back", "not healthy 60 s after its trial began: it is not in contact"],
] as const)("a system that is %s ends as %s, and no other node gets it", (fault, end, why) => {
  const bench = breaking(fault);
  bench.settle();
  bench.rounds(100);
  expect(bench.status()).toMatchObject({ state: "halted", history: [{ end, why: expect.stringContaining(why) as string }] });
  expect([bench.versions, bench.host("a2").tried, bench.agent("a1").duty]).toEqual([["installed", "installed"], [], "on-duty"]);
  expect(bench.host("a1").isOnTrial).toBe(false);
});

const withSwitch = (bench: RolloutBench) =>
  bench.must(
    SetFenceLevels.unparsed("a1", {
      levels: [{ type: "redfish", url: "https://192.0.2.9", user: "root", password: "${secrets:bmc/a1}" }],
    } as never),
  );

/** Runs the rollout to its end, and gives the times after the trial's start at which a1 was reset and the rollout ended. */
function timeReset(bench: RolloutBench) {
  withSwitch(bench);
  bench.until(() => stepOf(bench)?.step === "trial");
  const began = bench.now;
  bench.until(() => bench.status().state === "halted");
  expect([bench.nodes(bench.operation)[0], bench.versions[0]]).toEqual(["a1 rolled-back on-duty", "installed"]);
  return { resetMs: (bench.world.get(powers, "a1")?.row.requested.at ?? Infinity) - began, endMs: bench.now - began };
}

it("a node that hangs before its watchdog is reset when its trial is over, and is back within 45 s of that", () => {
  const bench = breaking("hangs");
  bench.host("a1").bootMs = 30_000;
  const { resetMs, endMs } = timeReset(bench);
  expect(resetMs).toBeGreaterThanOrEqual(60_000);
  expect(endMs).toBeLessThan(105_000);
});

it.each(["no-network", "panics"] as const)("a node with slow firmware and a system that %s is reset once", (fault) => {
  const bench = breaking(fault);
  bench.host("a1").bootMs = 50_000;
  timeReset(bench);
  // The trial, the reset, and after a panic the boot that the reset has cut.
  expect(bench.host("a1").boots).toBe(fault === "panics" ? 3 : 2);
});

it("a node that was reset before its firmware began the trial, and then hangs in it, is reset again", () => {
  const bench = breaking("hangs");
  Object.assign(bench.host("a1"), { bootMs: 120_000, firmwareMs: 90_000 });
  withSwitch(bench);
  bench.until(() => bench.status().state === "halted", 1_000, 5_000);
  expect([bench.nodes(bench.operation)[0], bench.host("a1").boots]).toEqual(["a1 rolled-back on-duty", 3]);
});

it("a node that has spoken in its trial is reset only once, since its old system may be running instances", () => {
  const bench = new RolloutBench("a1");
  withSwitch(bench);
  const answer = bench.answer;
  bench.answer = (node, order) => (order.step === "gate" ? (bench.off.add(node), null) : answer(node, order));
  bench.deploy(image(2), ...quick);
  bench.until(() => bench.status().state === "halted", 1_000, 5_000);
  const resets = Object.keys(stepOf(bench)?.begunAt ?? {}).filter((step) => step.includes("reset"));
  expect(resets).toEqual(["reset"]);
});

it("a leader that has missed the trial's end does not reset a node that is booting its old system", () => {
  const bench = breaking("no-network");
  bench.host("a1").bootMs = 40_000;
  withSwitch(bench);
  bench.until(() => bench.agent("a1").contact !== "reachable");
  bench.round(110_000);
  bench.settle();
  expect([bench.nodes(bench.operation)[0], bench.world.get(powers, "a1")]).toEqual(["a1 rolled-back on-duty", undefined]);
});

it("does not reset a switched node before its timer has gone back, since its instances run", () => {
  const bench = new RolloutBench("a1");
  const system = { driver: "nixos", storePath: `/nix/store/${"0".repeat(32)}-box` } as const;
  bench.host("a1").faults.set(systemIdOf(system), "no-network");
  bench.deploy(`system = { driver = "nixos", store_path = "${system.storePath}" }`, 'activation = "switch"', ...quick);
  expect(timeReset(bench).resetMs).toBe(Infinity);
});

it("leaves the gate out for a node that has passed it with its boot", () => {
  const bench = new RolloutBench("a1");
  const steps = new Set<string>();
  const { answer } = bench;
  bench.answer = (node, order) => {
    const given = answer(node, order);
    steps.add(order.step);
    return given !== null && order.step === "trial" ? { ...given, facts: { runs: "trial", isHealthy: true } } : given;
  };
  bench.deploy(image(2));
  bench.settle();
  expect([[...steps], bench.versions]).toEqual([["check", "stage", "trial", "confirm"], ["2"]]);
});

it("without a power switch such a node needs an operator", () => {
  const bench = breaking("hangs");
  bench.until(() => bench.status().state === "halted", 1_000, 5_000);
  expect(bench.show(bench.operation)).toMatchObject({
    state: "needs-operator",
    targets: [{ why: expect.stringMatching(/has not come back.*has no fence device/) as string }, {}],
  });
});

it("says why its power switch has not reset it", () => {
  const bench = breaking("hangs");
  withSwitch(bench);
  bench.switchFault = "the BMC does not answer";
  bench.until(() => bench.status().state === "halted", 1_000, 5_000);
  expect(bench.show(bench.operation).targets[0]?.why).toContain("its reset has failed: the BMC does not answer");
});

it("does not reset a node that falls silent after it was told to confirm", () => {
  const bench = new RolloutBench("a1");
  withSwitch(bench);
  bench.deploy(image(2), ...quick);
  const answer = bench.answer;
  bench.answer = (node, order) =>
    order.step === "confirm" ? (bench.off.add(node), answer(node, order) && null) : answer(node, order);
  bench.until(() => bench.status().state === "halted", 1_000, 5_000);
  expect([bench.world.get(powers, "a1"), bench.versions]).toEqual([undefined, ["2"]]);
});

it("with rollback = false an unhealthy node stays on the new system, drained", () => {
  const bench = breaking("unhealthy", "rollback = false");
  bench.settle();
  expect([bench.nodes(bench.operation)[0], bench.host("a1").isOnTrial]).toEqual(["a1 needs-operator decommissioned", true]);
});

it("after a system that reached no node was taken out of the deployment, a rollback leaves the one before it", () => {
  const bench = new RolloutBench("a1");
  bench.deploy(image(1));
  bench.settle();
  bench.deploy(image(2), "approval = true");
  bench.rounds(5);
  bench.deploy(image(1));
  bench.settle();
  bench.must({ type: "StartRollout", id: "workers", direction: "back" });
  bench.settle();
  expect(bench.versions).toEqual(["installed"]);
});

it("a node's attempts at a system are capped, over retries and new rollouts", () => {
  const bench = breaking("panics", "attempts = 2");
  for (let round = 0; round < 3; round++) {
    bench.settle();
    bench.must(ResumeOperation.of(bench.operation, { failed: "retry" }));
  }
  bench.settle();
  expect(bench.show(bench.operation).why).toContain("it has used its 2 attempts at this system");
  bench.must({ type: "StartRollout", id: "workers" });
  bench.settle();
  expect([bench.host("a1").tried.length, bench.versions]).toEqual([2, ["installed", "2"]]);
});

/** The daemon `logs` is ready on a1. `start` makes it so again. */
function withDaemon(...lines: string[]) {
  const bench = new RolloutBench("a1");
  bench.must(DeclareWorkload.unparsed("logs", { spec: specOf({ type: "daemon" }) }));
  const made = placementSamples[0]!;
  const reported = placementSamples[1] as typeof PlacementReported.Type;
  const id = "logs.a1.5f3a9c1e";
  const { incarnation } = bench.agent("a1");
  const start = () =>
    bench.apply([
      { ...made, id, node: "a1", incarnation, workloadType: "daemon", exclusive: true },
      PlacementReported.of(id, { stamp: reported.stamp, state: reported.state }),
    ]);
  start();
  bench.deploy(...quick, ...lines);
  bench.until(() => stepOf(bench)?.step === "instances");
  expect(bench.world.count(placements)).toBe(0);
  return { bench, start };
}

it("confirms only when the node's own instances are ready again, and keeps other work away until then", () => {
  const { bench, start } = withDaemon(image(2));
  bench.rounds(10);
  expect([bench.versions, findCandidate(bench.world, "a1")]).toMatchObject([
    ["installed"],
    { unavailable: null, isOnTrial: true },
  ]);
  start();
  bench.settle();
  expect([bench.versions, findCandidate(bench.world, "a1")?.isOnTrial]).toEqual([["2"], undefined]);
});

it("a node whose instances do not start is drained again, and goes back before its watchdog fires", () => {
  const { bench } = withDaemon(image(2));
  const steps = new Set<string | null | undefined>();
  bench.until(() => steps.add(stepOf(bench)?.step).size > 0 && bench.status().state === "halted");
  expect([...steps]).toEqual(["instances", "drain-again", "revert"]);
  expect([bench.nodes(bench.operation), bench.show(bench.operation).why]).toEqual([
    ["a1 rolled-back on-duty"],
    "a1: its instances failed on the new system; not ready yet: logs.a1",
  ]);
});

it("with packages there is no way back, and such a node is drained again for an operator", () => {
  const { bench } = withDaemon('system = { driver = "packages", packages = { curl = "8.0-1" } }');
  bench.settle();
  expect(bench.nodes(bench.operation)).toEqual(["a1 needs-operator decommissioned"]);
});

/** What persons, other deployments and the cluster itself do while a rollout is open or has stopped. */
import { describe, expect, it } from "vitest";
import { samples as clusterSamples } from "../../cluster/cluster/testing/samples.ts";
import { EntranceOpened } from "../../delivery/ingress/events.ts";
import { defaultSettings } from "../../delivery/ingress/settings.ts";
import { FenceProven, FenceRequested } from "../../fencing/fence/events.ts";
import { SetFenceLevels } from "../../fencing/levels/commands.ts";
import { PowerObserved, PowerRequested } from "../../fencing/power/events.ts";
import { powers } from "../../fencing/power/state.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { ResumeOperation } from "../operation/commands.ts";
import { operationStopped } from "../operation/conditions.ts";
import { operations } from "../operation/state.ts";
import { PinNode, StartRollout } from "./commands.ts";
import { digestOf, image, RolloutBench } from "./testing/rollout-bench.ts";

const quick = ['soak = "0s"', 'confirm_within = "60s"'];
const reaches = (bench: RolloutBench, line: string): void =>
  bench.until(() => bench.operation !== "" && bench.nodes(bench.operation).some((one) => one.startsWith(line)));

/** All ran debian:1. Then a1 got debian:2, and a2 has failed it. */
function stopped(): RolloutBench {
  const bench = new RolloutBench("a1", "a2", "a3");
  bench.host("a2").faults.set(digestOf(2), "panics");
  for (const version of [1, 2]) {
    bench.deploy(image(version), ...quick);
    bench.settle();
  }
  return bench;
}

it("a member whose agent passes the gate before the member is heard again is waited for", () => {
  const bench = new RolloutBench("n2");
  const hear = (contact: string) => bench.must({ type: "RecordContact", id: "n2", contact }, memberOf("n1"));
  bench.deploy(image(2), ...quick);
  reaches(bench, "n2 trial");
  hear("suspected");
  bench.rounds(15);
  hear("reachable");
  bench.settle();
  expect([bench.show(bench.operation).why, bench.versions]).toEqual(["", ["2"]]);
});

describe("a node that is no longer meant to get the system is skipped", () => {
  it("if it was pinned before the rollout was resumed", () => {
    const bench = stopped();
    bench.must(PinNode.of("a3", {}));
    bench.must(ResumeOperation.of(bench.operation, { failed: "skip" }));
    bench.settle();
    expect([bench.versions, bench.show(bench.operation).targets[2]?.why]).toEqual([["2", "1", "1"], "it was pinned"]);
  });

  it.each(["a2 queued", "a2 drain"])("if another deployment takes it at %s", (moment) => {
    const bench = new RolloutBench("a1");
    bench.install("a2", { gpu: "yes" });
    bench.stuck.add("a2");
    bench.deploy(image(2), ...quick);
    reaches(bench, moment);
    bench.deploy(image(2), ...quick, "[host_deployments.gpu]", image(3), 'labels.gpu = "yes"');
    bench.rounds(2);
    bench.stuck.clear();
    bench.until(() => bench.status("gpu").state === "following");
    expect([bench.host("a2").tried, bench.agent("a2").duty, bench.status().state]).toEqual([
      [digestOf(3)],
      "on-duty",
      "following",
    ]);
  });
});

it.each([
  [
    "switched off",
    [PowerRequested.of("a1", { action: "off", incarnation: 1 }), PowerObserved.of("a1", { level: "redfish", evidence: "" })],
  ],
  [
    "fenced",
    [
      FenceRequested.of("a1", { cause: "operator", because: "smoke", incarnation: 1, notBefore: 0 }),
      FenceProven.of("a1", { by: "operator", evidence: "unplugged" }),
    ],
  ],
])("a node that was %s in its trial is not reset, which would switch it on", (_, events) => {
  const bench = new RolloutBench("a1");
  const levels = [{ type: "redfish", url: "https://192.0.2.9", user: "root", password: "${secrets:bmc/a1}" }];
  bench.must(SetFenceLevels.unparsed("a1", { levels } as never));
  bench.deploy(image(2), ...quick);
  reaches(bench, "a1 trial");
  bench.off.add("a1");
  bench.apply(events);
  bench.until(() => bench.status().state === "halted", 1_000, 5_000);
  expect(bench.world.get(powers, "a1")?.row.action).not.toBe("reset");
});

it("entrances go one at a time, whatever the budgets of their deployments", () => {
  const bench = new RolloutBench("a1", "edge1", "edge2");
  const edges = ["edge1", "edge2", "edge3"];
  bench.install("edge3", { gpu: "yes" });
  bench.apply(edges.map((node) => EntranceOpened.of(node, { settings: defaultSettings })));
  bench.deploy(image(2), "waves = []", "max_unavailable = 3", "[host_deployments.gpu]", image(2), 'labels.gpu = "yes"');
  const offDuty = new Set<number>();
  bench.until(() => {
    offDuty.add(edges.filter((node) => bench.agent(node).duty !== "on-duty").length);
    return bench.versions.every((version) => version === "2");
  });
  expect(Math.max(...offDuty)).toBe(1);
});

it("the node that a failure has left drained does not hold up the rollout that mends it", () => {
  const bench = new RolloutBench("a1", "a2");
  bench.host("a2").faults.set(digestOf(2), "unhealthy");
  bench.deploy(image(2), ...quick, "rollback = false");
  bench.settle();
  bench.host("a2").reset(bench.now);
  bench.deploy(image(3), ...quick);
  bench.settle(200);
  expect(bench.nodes(bench.operation)).toEqual(["a2 done on-duty", "a1 done on-duty"]);
});

it.each([
  ["takes the change out of the file", (bench: RolloutBench) => bench.deploy(image(1), ...quick)],
  ["rolls back", (bench: RolloutBench) => bench.must(StartRollout.of("workers", { direction: "back" }))],
])("a person who %s has given up the rollout that stopped, and ends its alert", (_, act) => {
  const bench = stopped();
  const id = bench.operation;
  act(bench);
  bench.settle();
  expect(operationStopped.check(bench.world.get(operations, id)!.row, id, bench.world, bench.now)).toBeNull();
  expect(bench.try(ResumeOperation.of(id, { failed: "skip" }))).toMatchObject({ reason: "conflict" });
  expect([bench.versions, bench.status().history[1]?.end]).toEqual([["1", "1", "1"], "rolled-back"]);
});

it("after a recovery a change that waited for the rollout before it does not start", () => {
  const bench = new RolloutBench("a1");
  bench.deploy(image(1), ...quick);
  reaches(bench, "a1 trial");
  bench.deploy(image(2), ...quick);
  const recovered = clusterSamples.find(({ type }) => type === "ClusterRecovered")!;
  bench.apply([{ ...recovered, id: "home", upTo: bench.world.index }]);
  bench.rounds(60);
  expect([bench.status().state, bench.host("a1").tried]).toEqual(["unstarted", [digestOf(1)]]);
});

it.each([
  ["crashes in the soak, and is back at its end, stops the rollout", false, "a1: after the soak: it has rebooted by itself"],
  ["a person resets in the soak does not", true, ""],
])("a canary that %s", (_, isAsked, why) => {
  const bench = new RolloutBench("a1", "a2");
  bench.deploy(image(2));
  reaches(bench, "a1 done");
  if (isAsked) bench.apply([PowerRequested.of("a1", { action: "reset", incarnation: 1 })]);
  else bench.host("a1").reset(bench.now);
  bench.settle();
  expect([bench.show(bench.operation).why, bench.host("a1").boots]).toEqual([why, 2]);
});

it("a system that every node has failed is not given to later nodes because the failures were skipped", () => {
  const bench = new RolloutBench("a1");
  bench.host("a1").faults.set(digestOf(2), "panics");
  bench.deploy(image(2), ...quick);
  bench.settle();
  bench.must(ResumeOperation.of(bench.operation, { failed: "skip" }));
  bench.settle();
  bench.install("a2");
  bench.rounds(60);
  expect([bench.status().state, bench.host("a2").tried]).toEqual(["halted", []]);
});

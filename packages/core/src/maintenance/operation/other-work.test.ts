/** How an open operation meets the cluster's other work. */
import { describe, expect, it } from "vitest";
import { AgentJoined, AgentReported } from "../../cluster/agent/events.ts";
import { chosenBy } from "../../cluster/backup-format/plan.ts";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { samples as clusterSamples } from "../../cluster/cluster/testing/samples.ts";
import { memberDown } from "../../cluster/member/conditions.ts";
import { members } from "../../cluster/member/state.ts";
import { StartUpgrade } from "../../cluster/upgrade/commands.ts";
import { Guards } from "../../fencing/fence/guards.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { byName } from "../../kernel/world.ts";
import { registry } from "../../registry.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { findOngoingWork } from "../restore/ongoing-work.ts";
import { operationId as id } from "./testing/operation-bench.ts";
import { patch, PatchBench } from "./testing/patch-kind.ts";
import { ordersFor } from "./view.ts";

/** The first node has its order to boot, and does not obey yet. */
function booting(bench: PatchBench): PatchBench {
  const [first] = bench.boots.keys();
  bench.ignored.add(`${first} boot`);
  bench.patch();
  bench.until(() => bench.nodes()[0]?.startsWith(`${first} boot`) === true);
  return bench;
}

describe.each(["a1", "n2"])("a restore, while an operation has %s drained,", (node) => {
  const backUp = ({ world }: PatchBench) =>
    registry.nouns.flatMap(({ name: noun, backup }) =>
      backup === undefined
        ? []
        : [...world.all(byName(noun))].map((each) => ({ noun, id: each.id, wanted: backup.wanted(each.row) })),
    );
  const planOf = ({ world }: PatchBench, things: ReturnType<typeof backUp>) =>
    planRestore(registry, world, things, chosenBy(registry, []));

  it("leaves the drain and names the operation; a backup of that time does not bring the drain back", () => {
    const bench = new PatchBench(node);
    const before = backUp(bench);
    const during = backUp(booting(bench));
    const { things, kept } = planOf(bench, before);
    expect([things, kept[0]?.why]).toEqual([[], `operation ${id} has it drained; afterwards: aether node undrain ${node}`]);
    expect(findOngoingWork(bench.world)).toEqual([{ what: `patch ${id} goes on`, command: `aether operation cancel ${id}` }]);
    bench.ignored.clear();
    bench.until();
    expect([planOf(bench, during).things, findOngoingWork(bench.world)]).toEqual([[], []]);
  });

  const plainDrain = { type: node === "a1" ? "DrainAgent" : "DrainNode" };
  it.each([
    ["reboot 20270110", plainDrain],
    ["reboot 20270110", { type: "DrainWithin", deadlineMs: 60_000 }],
    ["repair of machine r7", plainDrain],
  ])("brings back a person's drain, whose reason %j only looks like the cluster's own", (reason, drain) => {
    const bench = new PatchBench(node);
    bench.must({ ...drain, id: node, reason });
    const drained = backUp(bench);
    expect(planOf(bench, drained).things).toEqual([]);
    bench.must({ type: node === "a1" ? "UndrainAgent" : "UndrainNode", id: node });
    const events = planOf(bench, drained).things.flatMap((thing) => thing.events);
    expect(events).toMatchObject([{ type: expect.stringMatching(/DrainStarted$/), reason: `by hand: ${reason}` }]);
  });
});

it("a recovery cancels it, and the node that was changed finishes", () => {
  const bench = booting(new PatchBench("a", "b"));
  const recovered = clusterSamples.find(({ type }) => type === "ClusterRecovered")!;
  bench.apply([{ ...recovered, id: "home", upTo: bench.world.index }]);
  bench.ignored.clear();
  bench.until();
  expect([bench.show().why, bench.nodes()]).toEqual(["the cluster was recovered", ["a done on-duty", "b queued on-duty"]]);
});

it("a revocation fails the node that is active, and a new host of its name gets no order", () => {
  const bench = booting(new PatchBench("a", "b"));
  bench.must({ type: "RevokeAgent", id: "a" });
  bench.join("a");
  expect(ordersFor(bench.world, patch, "a")).toEqual([]);
  bench.until();
  expect(bench.show()).toMatchObject({ state: "needs-operator", why: "a: another host has its name now" });
});

it("a member that is down for it keeps fences and upgrades from the others, and raises no alert", () => {
  const bench = booting(new PatchBench("n2"));
  expect(new Guards(bench.world).holdOf("n3", "operator")?.hold).toBe("quorum");
  expect(bench.try(StartUpgrade.of("home", { to: "0.6.0", back: false }))).toMatchObject({ message: "member n2 is rebooting" });
  bench.must({ type: "RecordContact", id: "n2", contact: "lost" }, memberOf("n1"));
  expect(memberDown.check(bench.world.get(members, "n2")!.row, "n2", bench.world, bench.now)).toBe("unknown");
});

it("no member begins while an upgrade runs", () => {
  const bench = new PatchBench("n2");
  bench.must(StartUpgrade.of("home", { to: "0.6.0", back: false }));
  bench.patch();
  for (let round = 0; round < 5; round++) bench.round();
  expect([bench.nodes(), bench.show().blocker?.why]).toEqual([
    ["n2 queued on-duty"],
    "n2 cannot begin: the upgrade to 0.6.0 has not ended",
  ]);
});

it("5,000 nodes with the longest names fit into the first entry", () => {
  const bench = new PatchBench("a");
  const names = Array.from({ length: 5_000 }, (_, at) => `box${at}`.padEnd(63, "x"));
  const joined = { key: "ab".repeat(32), token: "ab".repeat(6), address: "192.0.2.7" };
  const labelled = (at: number) => ({ ...defaultProfile, labels: { rack: `r${at % 250}` } });
  bench.world.apply(
    names.flatMap((name, at) => [
      AgentJoined.of(name, { ...joined, profile: labelled(at) }),
      AgentReported.of(name, bench.agent("a").report!),
    ]),
    { index: 1_000_000_000 },
  );
  const targets = names.map((node) => ({ node, params: { system: 0 } }));
  expect(bench.start(patch, { spec: { to: "v2" }, targets, policy: { failureDomain: "rack" } })).not.toHaveProperty("rejected");
});

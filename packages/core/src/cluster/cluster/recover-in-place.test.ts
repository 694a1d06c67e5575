import { expect, it } from "vitest";
import { fences } from "../../fencing/fence/state.ts";
import { isRejection } from "../../kernel/command.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { ModelledCloud } from "../../maintenance/provisioning/testing/modelled-cloud.ts";
import { planProvisioning } from "../../maintenance/provisioning/testing/plan-provisioning.ts";
import { clusterId, operator } from "../../testing/rules-bench.ts";
import { AgentJoined } from "../agent/events.ts";
import { agents } from "../agent/state.ts";
import { decideRecover } from "./recover.ts";
import { ownerIdOf } from "./state.ts";

function recoverOnThird({ world }: ModelledCloud): void {
  const lost = [
    { node: "n1", end: "deleted" },
    { node: "n2", end: "retired" },
  ] as const;
  const asked = {
    old: 3,
    clusterId: "cd".repeat(16),
    member: 4,
    address: null,
    upTo: 1,
    chain: "a".repeat(64),
    inPlace: { lost },
  };
  const decision = decideRecover(world, asked);
  if (isRejection(decision)) throw new Error(decision.message);
  world.apply(decision.events, { actor: operator });
}

function joinAgent(cloud: ModelledCloud, node: string, address = cloud.rowOf(node)?.address?.split(":")[0] ?? ""): void {
  const joined = AgentJoined.of(node, { key: "a".repeat(64), token: "9c".repeat(6), profile: defaultProfile, address });
  cloud.world.apply([joined], { actor: operator });
}

it("the leader of a recovered cluster keeps its machine and labels, and leaves the others' machines and names alone", () => {
  const cloud = new ModelledCloud(3);
  recoverOnThird(cloud);
  expect(["n1", "n2", "n3"].map((node) => cloud.rowOf(node)?.state)).toEqual(["gone", "gone", "enrolled"]);
  expect(ownerIdOf(cloud.world)).toBe(clusterId);
  expect(planProvisioning(cloud, cloud.settings, cloud.now)).toEqual([]);
});

it("the survivor does not finish the removal of its own machine", () => {
  const cloud = new ModelledCloud(3);
  expect(cloud.submit({ type: "RemoveInstance", id: "n3", attempt: 1, instance: "m-n3-1", why: "it was lost" })).toBeNull();
  recoverOnThird(cloud);
  expect(cloud.rowOf("n3")).toMatchObject({ state: "enrolled", id: "m-n3-1" });
});

it("the agents of lost members leave as fenced, and only a deleted machine counts as wiped", () => {
  const cloud = new ModelledCloud(3);
  const nodes = ["n1", "n2", "n3"];
  for (const node of nodes) joinAgent(cloud, node);
  recoverOnThird(cloud);
  expect(nodes.map((node) => cloud.world.get(agents, node)?.row.left)).toEqual([true, true, false]);
  expect(nodes.map((node) => cloud.world.get(fences, node)?.row.state)).toEqual(["proven", "proven", undefined]);
  expect(nodes.map((node) => cloud.world.get(fences, node)?.row.wiped)).toEqual([true, undefined, undefined]);
});

it("another host that has joined under a lost member's name is not taken for fenced", () => {
  const cloud = new ModelledCloud(3);
  joinAgent(cloud, "n1", "192.0.2.77");
  recoverOnThird(cloud);
  expect(cloud.world.get(fences, "n1")).toBeUndefined();
});

it("an agent whose machine was being made gets a new attempt, because its token was for the old cluster", () => {
  const cloud = new ModelledCloud(3);
  cloud.submit({ type: "ScaleAgents", id: "home", count: 1 });
  for (const act of planProvisioning(cloud, cloud.settings, cloud.now)) cloud.carryOut(act, "none");
  expect(cloud.rowOf("a1")?.state).toBe("wanted");
  recoverOnThird(cloud);
  expect(planProvisioning(cloud, cloud.settings, cloud.now)).toMatchObject([
    { command: { type: "WantInstance", id: "a1", attempt: 2 } },
  ]);
});

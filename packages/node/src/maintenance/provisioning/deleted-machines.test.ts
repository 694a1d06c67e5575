import type { CloudError } from "@aether/cloud/internal/contract/provider";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { describeDeletedMachine } from "@aether/core/internal/cluster/member/deleted-machine";
import { showFence } from "@aether/core/internal/fencing/fence/show";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { VolumeCopied, VolumePromoted, VolumeReplicaAssigned } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { fail } from "effect/Effect";
import { describe, expect, it } from "vitest";
import { cluster, type FleetWorld } from "./testing/fleet-world.ts";
import { servedFleet } from "./testing/served-fleet.ts";
import { nodesAt, settle, vendors } from "./testing/vendors.ts";
import { runFences } from "./testing/fleet-fences.ts";
import { PowerObserved } from "@aether/core/internal/fencing/power/events";
import { powers } from "@aether/core/internal/fencing/power/state";

const context = { provider: "hetzner", op: "get", message: "no" } as const;
const notFound: CloudError = { ...context, _tag: "NotFound", eventual: false };

/** A leader whose lookups fail while `errorFor` gives an error. */
function misledLeader(fleet: FleetWorld, errorFor: (id: string) => CloudError | undefined) {
  const client = fleet.vendor.client();
  const get: typeof client.compute.get = (id) => {
    const error = errorFor(id);
    return error === undefined ? client.compute.get(id) : fail(error);
  };
  return fleet.executor(1, undefined, undefined, { ...client, compute: { ...client.compute, get } });
}

describe.each(vendors)("at %s, with healing off", (_name, vendorOf, zones) => {
  it("the deleted machines of the leader and of an agent are reported and fenced within a minute", async () => {
    const { fleet, recordContact, pass } = await servedFleet(vendorOf(1), zones);
    const nodes = ["n1", "a1"];
    for (const node of nodes) fleet.vendor.destroy(node);
    fleet.leader = 2;
    const successor = fleet.executor(2);
    await pass(17, successor);
    for (const node of nodes) recordContact(node, "suspected");
    await pass(18, successor);
    for (const node of nodes) recordContact(node, "lost");
    await pass(25, successor);
    for (const node of nodes) {
      expect(describeDeletedMachine(fleet.world, node)?.summary).toBe(
        `the machine of ${node} was deleted at ${fleet.vendor.provider}`,
      );
      expect(showFence(fleet.world, node)).toMatchObject({ state: "proven", next: { command: `aether node replace ${node}` } });
    }
    const advice = evaluateHealth(fleet.world, 0, { member: "n2", leader: "n2", unheard: [] }).reasons.map(
      ({ next }) => next.command,
    );
    expect(advice).toEqual(["aether node replace n1", "aether node replace n1"]);
    expect(nodesAt(fleet.vendor)).toEqual(["n2", "n3"]);
  });
});

describe.each(["n3", "a1"])("the machine of the silent %s does not count as deleted", (node) => {
  it("for credentials of another project", async () => {
    const { fleet, recordContact, pass } = await servedFleet();
    recordContact(node, "lost");
    await pass(
      300,
      misledLeader(fleet, () => notFound),
    );
    expect(fleet.rowOf(node)?.state).toBe("enrolled");
    expect(conditionsOf(fleet.world).troubles).toMatchObject([{ tag: "Project" }]);
  });

  it("after one empty answer and many failed ones", async () => {
    const { fleet, recordContact, pass } = await servedFleet();
    const errors = [notFound];
    const next = (): CloudError => errors.pop() ?? { ...context, _tag: "Transient", maybeApplied: false };
    recordContact(node, "lost");
    await pass(
      300,
      misledLeader(fleet, (id) => (id === fleet.rowOf(node)?.id ? next() : undefined)),
    );
    expect([errors, fleet.rowOf(node)?.state]).toEqual([[], "enrolled"]);
  });

  it("after one empty answer in each of two outages", async () => {
    const { fleet, recordContact, pass } = await servedFleet();
    const leader = misledLeader(fleet, (id) => (id === fleet.rowOf(node)?.id ? notFound : undefined));
    for (const contact of ["lost", "reachable", "lost"]) {
      recordContact(node, contact);
      await pass(20, leader);
    }
    expect(fleet.rowOf(node)?.state).toBe("enrolled");
  });
});

it("a deleted agent's replica comes first in the advice, and healing keeps its volume's row and its labels", async () => {
  const { fleet, recordContact, pass, addVolume, write, healAfter, agent } = await servedFleet();
  addVolume("a1");
  write(
    VolumeReplicaAssigned.of("db.0.data", { node: "n2", incarnation: 1 }),
    VolumeCopied.of("db.0.data", { asOf: 1, bytes: 1, source: 1 }),
  );
  fleet.submitAs({ type: "LabelAgent", id: "a1", labels: { disk: "fast" } });
  fleet.vendor.destroy("a1");
  recordContact("a1", "lost");
  await pass(40);
  expect(describeDeletedMachine(fleet.world, "a1")?.next.command).toBe("aether node recover a1");
  healAfter(10_000);
  await settle(fleet, fleet.executor(1), 20);
  expect(fleet.joinAgent("a1", 2)).toBe(true);
  expect(agent()?.profile.labels).toEqual({ disk: "fast" });
  expect(fleet.world.get(volumes, "db.0.data")?.row).toMatchObject({ node: "a1", used: true });
});

it("among twenty lost agents, a deletion is found within a minute, without a lookup of the others", async () => {
  const { fleet, leader, pass } = await servedFleet();
  const names = Array.from({ length: 20 }, (_, at) => `a${at + 1}`);
  fleet.submitAs({ type: "ScaleAgents", id: cluster.name, count: names.length });
  await settle(fleet, leader, 20);
  for (const name of names.slice(1)) expect(fleet.joinAgent(name)).toBe(true);
  await settle(fleet, leader, 2);
  fleet.submitAs({ type: "RecordAgentContact", id: "a1", contact: "lost", names, asOf: fleet.world.index });
  const lookedUp = new Set<string>();
  const counting = misledLeader(fleet, (id) => void lookedUp.add(id));
  await pass(45, counting);
  expect(lookedUp.size).toBe(0);
  fleet.vendor.destroy("a7");
  await pass(60, counting);
  expect(names.filter((name) => fleet.rowOf(name)?.state === "gone")).toEqual(["a7"]);
});

it("healing starts a machine again that has the last writes before a failover, once, and never deletes it", async () => {
  const { fleet, leader, recordContact, addVolume, write, healAfter } = await servedFleet();
  addVolume("a1");
  write(
    VolumeReplicaAssigned.of("db.0.data", { node: "n2", incarnation: 1 }),
    VolumePromoted.of("db.0.data", { isFailover: true }),
  );
  recordContact("a1", "lost");
  healAfter(10_000);
  const heal = async (): Promise<void> => {
    for (let look = 0; look < 12; look++) {
      await settle(fleet, leader, 1);
      await runFences(fleet);
    }
  };
  await heal();
  const request = fleet.world.get(powers, "a1")?.row;
  expect(request).toMatchObject({ action: "on", state: "requested" });
  write(PowerObserved.of("a1", { level: "provider", evidence: "it runs" }));
  await heal();
  expect(fleet.world.get(powers, "a1")?.row.requested).toEqual(request?.requested);
  expect(fleet.rowOf("a1")).toMatchObject({ attempt: 1, state: "enrolled" });
});

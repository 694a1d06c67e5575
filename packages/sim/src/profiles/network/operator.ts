/** Turns the network on, and changes who uses and who shares what. A purged name comes back under any tenant. */
import { RevokeAgent } from "@aether/core/internal/cluster/agent/commands";
import { ConfigureCluster } from "@aether/core/internal/cluster/cluster/commands";
import { networkSettingsOf } from "@aether/core/internal/cluster/cluster/port-policy";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { RotateNetworkKeys } from "@aether/core/internal/network/node/commands";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { SetTenant } from "@aether/core/internal/workloads/tenant/commands";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { insist } from "../../cluster/newcomers.ts";
import type { NetworkRunPlan } from "../../plan/network.ts";
import { clusterName } from "../../world/names.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { purge } from "../workloads/operator.ts";
import { tickSetting } from "./rules.ts";

const tenants = ["shop", "bank"];
/** The smallest that a cluster file allows. */
const range = "10.200.0.0/22";

const container = {
  kind: "container",
  command: [],
  image: { reference: `registry.example.com/peer@sha256:${"0".repeat(64)}` },
  container: { peerGroup: "default" },
} as const;

const kinds: Readonly<Record<string, readonly [Partial<WorkloadSpec>, Partial<Template>?]>> = {
  store: [{ replicas: 2, spread: { by: "node", strict: false } }],
  till: [{}],
  queue: [{}, container],
  worker: [{}, { ...container, container: { ...container.container, networks: ["default", "back"] } }],
  vault: [{}, { ...container, container: { ...container.container, networks: ["back"] } }],
  shipper: [{ type: "daemon" }],
  batch: [{ type: "job" }],
};
const names = Object.keys(kinds);
/** The last three belong to the operators of deployments and of migrations. */
const usable = ["store", "till", "queue", "shipper", "web", "vm1", "vm2"];

/** On every node, so that each has to follow a machine that migrates. */
const monitor = specOf({ type: "daemon" }, { uses: ["vm1", "vm2", "vm3", "vm4"], waitFor: [] });

export function operate(scene: Scene, { ordersPerS, exile }: NetworkRunPlan): void {
  const { cluster } = scene;
  const draw = cluster.stream("network/operator");
  const declare = (name: string): Command =>
    DeclareWorkload.of(name, { spec: drawSpec(name, scene.rows.get(workloads, name)?.row.spec, draw) });
  const regrant = (name: string): Command => {
    const spec = scene.rows.get(workloads, name)?.row.spec;
    return spec === undefined ? declare(name) : DeclareWorkload.of(name, { spec: withGrant(spec, draw) });
  };
  const rotate = (): Command => RotateNetworkKeys.of(`a${1 + draw.below(scene.plan.boxes)}`, {});
  const orders: readonly ((name: string) => Command)[] = [declare, declare, regrant, regrant, purge, rotate];

  for (const tenant of tenants) insist(cluster, SetTenant.of(tenant, { tenant: { quota: {}, vlan: null } }));
  scene.repeat("network mode", 0.5, () => {
    const mode = networkSettingsOf(scene.rows)?.mode;
    if (mode === undefined) cluster.order(configure(scene, "counting"));
    else if (mode === "counting" && draw.chance(0.1)) cluster.order(configure(scene, "enforcing"));
  });
  for (const name of names) scene.beforeEnd(draw.between(4_000, 10_000), () => cluster.order(declare(name)));
  if (cluster.plan.migrations !== undefined) insist(cluster, DeclareWorkload.of("monitor", { spec: monitor }));
  scene.repeat("network orders", ordersPerS, () => cluster.order(draw.pick(orders)(draw.pick(names))));
  // The agents' operator replaces a revoked node at once, which would hide a peer that is kept.
  if (exile === null && scene.plan.removalsPerS > 0 && draw.chance(0.4))
    scene.beforeEnd(0.6 * cluster.plan.forMs, () => cluster.order(RevokeAgent.of(`a${scene.plan.boxes}`, {})));
  const tick = (): void => {
    const command = { type: "SetSetting", id: tickSetting, value: scene.count("ticks") };
    if (scene.hasFaults) insist(cluster, command, () => cluster.world.after(exile === null ? 2_000 : 15_000, null, "tick", tick));
  };
  tick();
}

/** Releases the addresses that an exile knows. Shortly before the faults end, a stranger asks for the lowest free one of each node. */
export function handOnAddresses(scene: Scene): void {
  const { cluster } = scene;
  for (const name of names) cluster.order(purge(name));
  const spec = drawSpec("shipper", undefined, cluster.stream("network/stranger"));
  const declare = (): void => cluster.order(DeclareWorkload.of("stranger", { spec }));
  scene.beforeEnd(cluster.faultsEndAt - cluster.world.now - 30_000, declare);
}

export function configure({ rows }: Scene, mode: string): Command {
  const { size = 1, provider = "local", configurationIndex = 0 } = theCluster(rows)?.row ?? {};
  const configuration = { cluster: { name: clusterName, size }, cloud: { provider }, network: { mode, range } };
  return ConfigureCluster.of(clusterName, { configuration, replaces: configurationIndex });
}

/** A workload keeps its tenant until it is purged. */
function drawSpec(name: string, present: WorkloadSpec | undefined, draw: Stream): WorkloadSpec {
  const [spec, template] = kinds[name] ?? [];
  const tenant = present === undefined ? draw.pick([...tenants, ...tenants, undefined]) : present.tenant;
  const uses = usable.filter(() => draw.chance(0.3));
  const plain = specOf(
    { ...spec, ...(tenant !== undefined && { tenant }) },
    {
      resources: { cpuMillis: 100, memoryBytes: 64 * MiB, diskBytes: 0 },
      ports: [{ name: "sql", protocol: "tcp", service: 5432 }],
      restart: { when: "on-failure", attempts: null, delayMs: 500, delayMaxMs: 4_000 },
      ...(uses.length > 0 && { uses, waitFor: [] }),
      ...template,
    },
  );
  return withGrant(plain, draw);
}

function withGrant({ sharedWith: _sharedWith, ...spec }: WorkloadSpec, draw: Stream): WorkloadSpec {
  const sharedWith = tenants.filter((tenant) => tenant !== spec.tenant && draw.chance(0.5));
  return sharedWith.length === 0 || spec.type === "job" ? spec : { ...spec, sharedWith };
}

/** Declares, changes, moves and removes workloads until the faults end. */
import { ShutDownAgent } from "@aether/core/internal/cluster/agent/commands";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { MovePlacement } from "@aether/core/internal/workloads/placement/commands";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { SetTenant } from "@aether/core/internal/workloads/tenant/commands";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import {
  DeclareWorkload,
  RemoveWorkload,
  RestartWorkload,
  StartWorkload,
  StopWorkload,
} from "@aether/core/internal/workloads/workload/commands";
import type { Scene } from "../cluster/agents/scene.ts";
import { insist } from "../../cluster/newcomers.ts";
import type { WorkloadsPlan } from "../../plan/workloads.ts";
import { isInstalled } from "../../world/names.ts";
import { placed, wanted } from "./rows.ts";
import { drawSpec, singletonOnEach, tenant, workloadNames } from "./specs.ts";

export const purge = (workload: string): Command => RemoveWorkload.of(workload, { purge: true, volumes: true });
export const giveUp = (node: string): Command => ShutDownAgent.of(node, { force: true, reason: "simulated" });

const fewWorkloads: Readonly<Record<string, readonly string[]>> = {
  fences: ["db", "lock", "web"],
  rollouts: ["db", "web", "store"],
};

export function operate(scene: Scene, { ordersPerS, preemption, biddersMax }: WorkloadsPlan): void {
  const { cluster } = scene;
  const draw = cluster.stream("workloads/operator");
  const share = draw.between(0.3, 0.9);
  // In the profile `everything` the application has services with these names, so workloads must not take them.
  const released = cluster.plan.profile === "everything" ? ["web", "api"] : [];
  const chosen =
    fewWorkloads[cluster.plan.profile] ??
    workloadNames.filter((name) => name === "db" || (draw.chance(share) && !released.includes(name)));
  const names = cluster.plan.short === true ? [...new Set(["db", draw.pick(chosen), draw.pick(chosen)])] : chosen;
  const declare = (name: string): Command => DeclareWorkload.of(name, { spec: drawSpec(name, draw) });
  const setQuota = (): Command =>
    SetTenant.of(tenant, {
      tenant: { quota: { memoryBytes: (2 + draw.below(4)) * GiB, instances: 2 + draw.below(4) }, vlan: null },
    });
  const move = (workload: string) => placed(scene.rows, { workload, ...wanted }).map(({ id }) => MovePlacement.of(id, {}));
  const orders: readonly ((name: string) => Command | readonly Command[])[] = [
    declare,
    declare,
    // These meet in one batch.
    (name) => [name, draw.pick(names), draw.pick(names)].map(declare),
    move,
    setQuota,
    (name) => RestartWorkload.of(name, {}),
    (name) => StartWorkload.of(name, {}),
    (name) => draw.pick([StopWorkload.of(name, {}), RemoveWorkload.of(name, {}), purge(name)]),
  ];
  const send = (commands: Command | readonly Command[]): void => [commands].flat().forEach((command) => cluster.order(command));
  const cutOff = cluster.stream("workloads/cut-off");
  const setPool = () => {
    const whenCutOff = cutOff.pick(["auto", "stop", "stop", "run"] as const);
    return SetPool.of("default", { pool: { ...defaultPool, ...cluster.plan.fences?.pool, preemption, biddersMax, whenCutOff } });
  };
  insist(cluster, setPool());
  scene.repeat("choices", 0.05, () => cluster.order(setPool()));
  if (scene.plan.jitter !== undefined)
    return scene.beforeEnd(15_000, () =>
      insist(cluster, DeclareWorkload.of("db", { spec: singletonOnEach(scene.plan.boxes, draw) })),
    );
  insist(cluster, setQuota(), () =>
    scene.beforeEnd(draw.between(0, cluster.plan.profile === "fences" ? 3_000 : 8_000), () => send(names.map(declare))),
  );
  scene.repeat("workload orders", ordersPerS, () => send(draw.pick(orders)(draw.pick(names))));
  // Ports are not held for a node that was given up, which would defeat a long exile.
  if (cluster.plan.short === true && cluster.plan.outages?.exile === "long") return;
  scene.repeat("giving up", cluster.plan.profile === "fences" ? 0.01 : 0.04, () =>
    send(
      scene.rows
        .by(agents, "contact", "lost")
        .filter(({ id }) => !isInstalled(id))
        .slice(0, 1)
        .map(({ id }) => giveUp(id)),
    ),
  );
}

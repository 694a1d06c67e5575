/** Two people, who declare writers, ask for copies, approve or cancel that, remove copies, and end split brains. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { AddOperator } from "@aether/core/internal/identity/operator/commands";
import type { Command } from "@aether/core/internal/kernel/command";
import { ApproveOperation, CancelOperation } from "@aether/core/internal/maintenance/operation/commands";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { UpgradeReplication } from "@aether/core/internal/sites/replication-upgrade/decide";
import { RemoveVolumeCopy, ResyncVolumeCopy } from "@aether/core/internal/storage/drbd/commands";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload, RestartWorkload } from "@aether/core/internal/workloads/workload/commands";
import { insist } from "../../cluster/newcomers.ts";
import type { ReplicationPlan } from "../../plan/replication.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { giveUp } from "../workloads/operator.ts";

/** What people have done, for the rules. */
export class Requests {
  /** Who has quoted the right digest, by operation. */
  readonly approvals = new Map<string, Set<string>>();
  /** Copies that they have asked to discard, as "VOLUME NODE". */
  readonly discards = new Set<string>();
  /** Volumes of which they have promoted a secondary behind the cluster's back. */
  readonly forced = new Set<string>();
}

const writer = specOf(
  { replicas: 1 },
  {
    singleton: true,
    volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "drbd" }],
    resources: { cpuMillis: 100, memoryBytes: GiB, diskBytes: 0 },
    restart: { when: "always", attempts: null, delayMs: 500, delayMaxMs: 4_000 },
    stop: { signal: "SIGTERM", graceMs: 8_000 },
  },
);

export function operate(scene: Scene, plan: ReplicationPlan, requests: Requests): void {
  const { cluster } = scene;
  const draw = cluster.stream("replication/operator");
  const names = Array.from({ length: plan.volumes }, (_, at) => `db${at}`);
  const some = <T>(all: readonly T[]): readonly T[] => (all.length === 0 ? [] : [draw.pick(all)]);
  const send = (commands: readonly Command[]): void => commands.forEach((command) => cluster.order(command));
  const open = () => scene.rows.by(operations, "is", "open");
  const whenCutOff = draw.pick(["auto", "stop", "run"] as const);
  insist(cluster, SetPool.of("default", { pool: { ...defaultPool, ...cluster.plan.fences?.pool, whenCutOff } }));
  insist(cluster, AddOperator.of("ann", { role: "operator" }));
  for (const name of names) insist(cluster, DeclareWorkload.of(name, { spec: writer }));

  scene.repeat("upgrades", 0.5, () => {
    const id = scene.count("requests").toString(16).padStart(8, "0");
    if (open().length === 0) cluster.order(UpgradeReplication.of(id, { copies: draw.pick([2, plan.copies, plan.copies]) }));
  });
  scene.repeat("approvals", 1, () => {
    for (const { id, row } of open().filter((each) => each.row.approved === null)) {
      const name = draw.pick(["operator", "ann"]);
      const isRight = draw.chance(0.8);
      const leader = cluster.leader();
      if (leader === undefined) return;
      if (isRight) requests.approvals.set(id, new Set(requests.approvals.get(id)).add(name));
      const command = ApproveOperation.of(id, { digest: isRight ? row.digest : "0".repeat(16) });
      cluster.call(leader.node, { command, actor: { name, role: "operator" }, request: null }, () => undefined);
    }
  });
  const orders: readonly (() => void)[] = [
    () => send(some(open()).map(({ id }) => CancelOperation.of(id, {}))),
    () => cluster.order(RestartWorkload.of(draw.pick(names), {})),
    () => send(some(scene.rows.by(agents, "contact", "lost")).map(({ id }) => giveUp(id))),
    () => {
      // Sometimes the primary's, or a current one.
      for (const { id, row } of some([...scene.rows.all(volumes)]))
        for (const { node } of some(row.drbd?.copies ?? []))
          discard(scene, requests, draw.pick([RemoveVolumeCopy, ResyncVolumeCopy]), id, node);
    },
  ];
  scene.repeat("storage orders", 0.04, () => draw.pick(orders)());
}

export function discard(
  scene: Scene,
  requests: Requests,
  by: typeof RemoveVolumeCopy | typeof ResyncVolumeCopy,
  id: string,
  node: string,
): void {
  requests.discards.add(`${id} ${node}`);
  scene.cluster.order(by.of(id, { node }));
}

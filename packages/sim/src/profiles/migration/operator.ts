/** Declares machines and a database with a volume each, migrates them, and disturbs that by other orders. The agents' operator drains nodes. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { CancelOperation } from "@aether/core/internal/maintenance/operation/commands";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { MigrateVolume } from "@aether/core/internal/migration/volume/commands";
import { TagArtifact } from "@aether/core/internal/workloads/artifact/commands";
import { MigrateInstance } from "@aether/core/internal/migration/vm/commands";
import { imageUploaded, localVolume, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { MovePlacement } from "@aether/core/internal/workloads/placement/commands";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload, RestartWorkload, StartWorkload, StopWorkload } from "@aether/core/internal/workloads/workload/commands";
import { insist } from "../../cluster/newcomers.ts";
import type { MigrationsPlan } from "../../plan/migration.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { giveUp, purge } from "../workloads/operator.ts";
import { placed, wanted } from "../workloads/rows.ts";

export function operate(scene: Scene, { machines, migrationsPerS, ordersPerS }: MigrationsPlan): void {
  const { cluster } = scene;
  const draw = cluster.stream("migrations/operator");
  // A name is used once, so a volume's id stands for one history of writes.
  const declare = (): string => {
    const name = `vm${scene.count("machines")}`;
    insist(cluster, DeclareWorkload.of(name, { spec: drawMachine(draw, cluster.plan.privateNetwork !== undefined) }));
    return name;
  };
  const names: string[] = [];
  const whenCutOff = draw.pick(["auto", "stop", "stop", "run"] as const);
  insist(cluster, SetPool.of("default", { pool: { ...defaultPool, ...cluster.plan.fences?.pool, whenCutOff } }));
  insist(cluster, uploadImage(), () => names.push(...Array.from({ length: machines }, declare)), "member");

  const some = <T>(all: readonly T[]): readonly T[] => (all.length === 0 ? [] : [draw.pick(all)]);
  const send = (commands: readonly Command[]): void => commands.forEach((command) => cluster.order(command));
  scene.repeat("migrations", migrationsPerS, () => {
    const id = scene.count("requests").toString(16).padStart(8, "0");
    const to = some(scene.agentRows)[0]?.id;
    const chosen = draw.chance(0.3) && to !== undefined ? { to } : {};
    send(some(placed(scene.rows, wanted)).map((one) => MigrateInstance.of(id, { placement: one.id, ...chosen })));
  });
  const database = { ...drawTemplate(draw), volumes: [{ ...localVolume, path: "data" }] };
  insist(cluster, DeclareWorkload.of("db", { spec: specOf({ replicas: 1 }, database) }));
  scene.repeat("volume migrations", migrationsPerS / 4, () => {
    const id = scene.count("requests").toString(16).padStart(8, "0");
    const [name = "db"] = draw.chance(0.2) ? some(names) : [];
    cluster.order(MigrateVolume.of(id, { volume: `${name}.0.data`, cold: draw.chance(0.3), keepMs: draw.pick([0, 5_000]) }));
  });
  const orders: readonly ((name: string) => void)[] = [
    () => send(some(scene.rows.by(operations, "is", "open")).map(({ id }) => CancelOperation.of(id, {}))),
    (workload) => send(placed(scene.rows, { workload, ...wanted }).map(({ id }) => MovePlacement.of(id, {}))),
    (name) => cluster.order(RestartWorkload.of(name, {})),
    (name) => {
      cluster.order(StopWorkload.of(name, {}));
      scene.beforeEnd(draw.around(3_000), () => cluster.order(StartWorkload.of(name, {})));
    },
    (name) => {
      if (placed(scene.rows, { workload: name }).length === 0) return;
      cluster.order(purge(name));
      names[names.indexOf(name)] = declare();
    },
  ];
  scene.repeat("machine orders", ordersPerS, () => some(names).forEach(draw.pick(orders)));
  scene.repeat("giving up", 0.01, () => send(some(scene.rows.by(agents, "contact", "lost")).map(({ id }) => giveUp(id))));
}

function drawMachine(draw: Stream, hasPort: boolean): WorkloadSpec {
  const onDrain = draw.pick([{}, {}, { onDrain: "migrate" }] as const);
  const ports = hasPort ? ([{ name: "sql", protocol: "tcp", to: 5432 }] as const) : [];
  const rootDisk = draw.chance(0.7) ? ({ rootDisk: "temporary" } as const) : {};
  return specOf({ replicas: 1, ...onDrain, ...rootDisk }, { ...machineTemplate, ports, ...drawTemplate(draw) });
}

const drawTemplate = (draw: Stream): Partial<Template> => ({
  singleton: draw.chance(0.5),
  volumes: [localVolume],
  resources: { cpuMillis: 100, memoryBytes: draw.pick([1, 2]) * GiB, diskBytes: GiB },
  restart: { when: "always", attempts: null, delayMs: 500, delayMaxMs: 4_000 },
  stop: { signal: "SIGTERM", graceMs: 8_000 },
});

/** No member holds its bytes here. */
function uploadImage(): Command {
  const { id, name, version, file, temporary, bytes, by } = imageUploaded;
  return TagArtifact.of(id, { bytes, by, tag: { name, version, file, temporary }, heldAt: Date.UTC(2100, 0) });
}

/** The migrations of a run: gives each host a hypervisor, puts operator, faults and rules together, and leads through the checks at the end. */
import { UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { DiscardVolumeSource } from "@aether/core/internal/migration/volume/commands";
import { volumeMigrations } from "@aether/core/internal/migration/volume/state";
import type { MigrationsPlan } from "../../plan/migration.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import { giveUp } from "../workloads/operator.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { strike, type Stage } from "./faults.ts";
import { Hypervisor, type HypervisorParts } from "./hypervisor.ts";
import { operate } from "./operator.ts";
import { MigrationRules } from "./rules.ts";

const stages: Readonly<Record<string, Stage>> = {
  MigrationBegun: "begun",
  MigrationCommitted: "committed",
  MigrationAborted: "aborted",
  VolumeMigrationBegun: "begun",
  VolumeMigrationCommitted: "committed",
  VolumeMigrationAborted: "aborted",
};

export class Migrations {
  readonly #scene: Scene;
  readonly #workloads: Workloads;
  readonly #hosts: Hypervisor[] = [];
  readonly #rules: MigrationRules;
  readonly #parts: HypervisorParts;

  constructor(workloads: Workloads, plan: MigrationsPlan) {
    const { cluster } = workloads.scene;
    const scene = (this.#scene = new Scene(cluster, workloads.scene.plan));
    const rules = (this.#rules = new MigrationRules(scene, this.#hosts));
    this.#workloads = workloads;
    const verifications = new Set<string>();
    this.#parts = {
      scene,
      plan,
      links: new Map(),
      listeners: new Map(),
      verifications,
      beforeDiscard: (migration, volume) => cluster.observe(() => rules.beforeDiscard(migration, volume, verifications)),
      onStage: (migration, stage) => strike(scene, plan, this.#hosts, migration, stage),
      beforeRun: (guest) => cluster.observe(() => rules.beforeRun(guest)),
      onDeleted: () => cluster.observe(() => rules.checkBindings()),
    };
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  readonly workOf = (simHost: SimHost, process: WorkHost): HostWork => {
    const machine = this.#workloads.machineOf(simHost);
    const host = this.#hosts.find((each) => each.machine === machine) ?? new Hypervisor(machine, this.#parts);
    if (!this.#hosts.includes(host)) this.#hosts.push(host);
    return host.workOf(process, (equip) => this.#workloads.workOf(simHost, process, equip));
  };

  start(): void {
    const { cluster } = this.#scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      for (const event of events) if (/^(Migration|VolumeMigration|Operation)/.test(event.type)) this.#committed(event, index);
      cluster.observe(() => this.#rules.committed(events));
    };
    operate(this.#scene, this.#parts.plan);
  }

  /** `must` lets time pass until the list is empty. A dead node holds its part of a migration until an operator gives it up. */
  conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const { cluster } = this.#scene;
    return must("one guest runs, and nothing else is left", () => {
      const orders = this.#scene.agentRows.flatMap(({ id, row }) => {
        if (row.left) return [];
        if (!this.#hosts.some(({ machine: { simHost } }) => !simHost.retired && simHost.key === row.key)) return giveUp(id);
        return row.duty === "draining" || row.duty === "decommissioned" ? UndrainAgent.of(id, {}) : [];
      });
      // A source whose target has gone keeps its copy until a person has looked.
      for (const { id, row } of this.#scene.rows.by(volumeMigrations, "is", "unreleased"))
        if (row.phase === "disputed" || row.phase === "verified")
          cluster.order(DiscardVolumeSource.of(id, { confirmVolumes: row.volumes.map((volume) => volume.id) }));
      for (const order of orders) cluster.order(order);
      return [...orders.map(({ type, id }) => `${type} ${id}`), ...this.#rules.unsettled()];
    });
  }

  #committed(event: DomainEvent, index: number): void {
    const { type, id } = event;
    const scene = this.#scene;
    const detail = [event["role"], (event["state"] as { state?: string } | undefined)?.state, event["as"], event["why"]];
    scene.cluster.world.record("log", `${index} ${type} ${id} ${(detail.filter(Boolean) as string[]).join(" ")}`);
    scene.count(type);
    const { cause = "" } = (scene.rows.get(operations, id)?.row.spec ?? {}) as { readonly cause?: string };
    if (type === "MigrationCommitted") scene.count(`committed.${cause}`);
    if (stages[type] !== undefined) this.#parts.onStage(id, stages[type]);
  }
}

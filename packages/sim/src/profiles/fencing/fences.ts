/** The fences of a run: puts switches, faults, operator and rules together, and leads through the checks at the end. */
import type { FenceEvent } from "@aether/core/internal/fencing/fence/events";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { Scene } from "../cluster/agents/scene.ts";
import type { FencesPlan } from "../../plan/fencing.ts";
import { findMachine, type Machine } from "../workloads/machine.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { injectSilences, strikeLeader } from "./faults.ts";
import { FenceOperator } from "./operator.ts";
import { FenceRules } from "./rules.ts";
import { FenceDevices } from "./fence-devices.ts";

export class Fences {
  readonly #scene: Scene;
  readonly #plan: FencesPlan;
  readonly #machines: readonly Machine[];
  readonly #fenceDevices: FenceDevices;
  readonly #operator: FenceOperator;
  readonly #rules: FenceRules;
  #endSilences = (): void => undefined;

  constructor({ scene: { cluster, plan: agentsPlan }, machines }: Workloads, plan: FencesPlan) {
    this.#scene = new Scene(cluster, agentsPlan);
    this.#plan = plan;
    this.#machines = machines;
    this.#fenceDevices = new FenceDevices(this.#scene, plan, machines);
    this.#operator = new FenceOperator(this.#scene, machines);
    this.#rules = new FenceRules(this.#scene, machines);
    cluster.switchesOf = (process) => (node, level) =>
      this.#fenceDevices.open(process, node, level, () => cluster.observe(() => this.#rules.switchesOff(node)));
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  start(): void {
    const { cluster } = this.#scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      cluster.observe(() => this.#committed(events.filter(({ type }) => type.startsWith("Fence")) as FenceEvent[], index));
      for (const { type, id } of events) if (type === "AgentAdmitted") this.#operator.declareLevels(id);
    };
    this.#operator.start(this.#plan);
    this.#endSilences = injectSilences(this.#scene, this.#plan, this.#machines);
  }

  /** `must` lets time pass until the list is empty. Silent machines stay silent until their work is free; then all come back. */
  async conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    await must("no fence is dropped", () => this.#operator.attend());
    this.#endSilences();
    this.#keepUp();
    await must("fences close", () => [
      ...this.#open(),
      ...this.#fenceDevices.inUse.map((node) => `a session at the switch of ${node}`),
    ]);
  }

  #keepUp(): void {
    for (const { simHost } of this.#machines) simHost.start();
    this.#operator.attend();
    this.#scene.cluster.world.after(3_000, null, "upkeep", () => this.#keepUp());
  }

  /** The fences that are not closed yet, except those of hosts that are gone for good. */
  #open(): readonly string[] {
    const { rows } = this.#scene;
    return [...rows.all(fences)]
      .filter(({ id, row }) => row.incarnation === null || findMachine(rows, this.#machines, id)?.simHost.retired === false)
      .flatMap(({ id, row }) => (row.state === "closed" ? [] : `that of ${id} is ${row.state}`));
  }

  #committed(events: readonly FenceEvent[], index: number): void {
    for (const event of events) {
      const { type, id } = event;
      const kind = kindOf(event);
      this.#scene.cluster.world.record(
        "log",
        `${index} ${type} ${id} ${kind ?? ""} ${"evidence" in event ? event.evidence : ""}`,
      );
      this.#scene.count(kind === undefined ? type : `${type}.${kind}`);
      this.#rules.committed(event, events);
      strikeLeader(this.#scene, this.#plan, type);
    }
  }
}

function kindOf(event: FenceEvent): string | undefined {
  if ("cause" in event) return event.cause;
  if ("hold" in event) return event.hold;
  if ("level" in event) return event.level;
  if ("by" in event) return event.by;
  return "why" in event ? event.why : undefined;
}

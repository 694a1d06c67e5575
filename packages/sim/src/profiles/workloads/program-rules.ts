/** What must hold of the programs that really run, evaluated before each start and after each entry. */
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import type { WorkEvent } from "./log-rules.ts";
import type { Machine } from "./machine.ts";
import { idsOf, memoryOf } from "./rows.ts";
import { roomOf } from "./specs.ts";

export class ProgramRules {
  readonly #scene: Scene;
  readonly #machines: readonly Machine[];
  readonly #ended = new Set<string>();
  readonly #fenced = new Set<string>();
  readonly #jobs = new Set<string>();
  /** Where each singleton instance ran last, and with which epoch. A run has one generation. */
  readonly #ranOn = new Map<string, { readonly machine: Machine; readonly index: number }>();

  constructor(scene: Scene, machines: readonly Machine[]) {
    this.#scene = scene;
    this.#machines = machines;
  }

  committed(event: WorkEvent): void {
    const { id } = event;
    if (event.type === "PlacementFenced" || event.type === "PlacementAbandoned") this.#fenced.add(id);
    if (event.type === "PlacementFenced") {
      const runs = this.#machines.some(({ programs }) => programs.singletons.some((task) => task.id === id));
      hold(!runs, "a proof is true", () => `${id} is fenced, and runs`);
    }
    if (event.type !== "PlacementReported") return;
    const { phase } = event.state;
    this.#scene.count(`phase.${phase}`);
    if (!["stopped", "succeeded", "failed", "refused"].includes(phase)) return;
    this.#ended.add(id);
    const runs = this.#machines.some(({ programs }) => programs.running.some((task) => task.id === id));
    hold(!runs, "a placement that has ended does not run", () => `${id} is ${phase}`);
    // Here only jobs exit with 0 unasked.
    hold(phase !== "succeeded" || this.#jobs.has(id), "a stop is not taken for success", () => id);
  }

  checkLeases(): void {
    for (const machine of this.#machines) {
      if (machine.simHost.jobs.mayRunSingletons || machine.simHost.kernel.paused || machine.deadman.isStuck) continue;
      const { singletons, leased } = machine.programs;
      hold(leased.length === 0, "a singleton ends with its lease", () => `${machine.simHost.label} runs ${idsOf(leased)}`);
      if (singletons.length > 0) this.#scene.count("runsOn");
    }
  }

  beforeStart(machine: Machine, task: Task): void {
    const { running, latest } = machine.programs;
    const why = (): string => `${machine.simHost.label} starts ${task.id} beside ${idsOf(running)}`;
    hold(!this.#ended.has(task.id), "a placement that has ended does not run", why);
    hold(!running.some(({ id }) => id === task.id), "a placement has one program", why);
    const reserved = [...running, task].filter(({ id }) => !this.#fenced.has(id));
    hold(memoryOf(reserved) <= roomOf(machine.simHost.name), "no node is overbooked", why);
    const before = latest.get(task.id);
    const wasDone = before?.exit?.code === 0 && !before.signalled && before.task.run === task.run;
    hold(!wasDone, "what has succeeded does not run again", why);
    if (task.type === "job") this.#jobs.add(task.id);
    if (task.template.singleton && task.incoming === undefined) this.#startsSingleton(machine, task);
  }

  #startsSingleton(machine: Machine, task: Task): void {
    const instance = `${task.workload}.${task.slot}.`;
    for (const other of this.#machines) {
      // A failover accepts an instance on a paused host, which ends when that wakes up.
      if (task.template.failoverMs !== undefined && other.simHost.kernel.paused) continue;
      const { running, latest } = other.programs;
      const twin = running.find(({ id }) => id.startsWith(instance) && latest.get(id)?.isPaused !== true);
      hold(
        twin === undefined,
        "no singleton runs twice",
        () => `${task.id} on ${machine.simHost.label}, ${twin?.id} on ${other.simHost.label}`,
      );
    }
    const last = this.#ranOn.get(instance) ?? { machine, index: 0 };
    hold(task.index >= last.index, "no older epoch runs after a newer", () => `${task.id} of ${task.index} after ${last.index}`);
    if (last.machine !== machine) this.#scene.count("movedSingletons");
    this.#ranOn.set(instance, { machine, index: task.index });
  }
}

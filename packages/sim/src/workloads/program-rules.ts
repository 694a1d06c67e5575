/** What must hold of the programs that really run, judged before each start and after each entry. */
import { stopMs } from "@aether/core/agent-protocol/times";
import type { Task } from "@aether/node/agent/runtime/runtime";
import type { Scene } from "../agents/scene.ts";
import { hold } from "../checks/violation.ts";
import type { WorkEvent } from "./log-rules.ts";
import type { Machine } from "./machine.ts";
import { idsOf, memoryOf } from "./rows.ts";
import { roomOf } from "./specs.ts";

export class ProgramRules {
  readonly #scene: Scene;
  readonly #machines: readonly Machine[];
  readonly #ended = new Set<string>();
  readonly #abandoned = new Set<string>();
  readonly #jobs = new Set<string>();
  /** Where each singleton instance ran last. */
  readonly #ranOn = new Map<string, Machine>();

  constructor(scene: Scene, machines: readonly Machine[]) {
    [this.#scene, this.#machines] = [scene, machines];
  }

  committed(event: WorkEvent): void {
    const { id } = event;
    if (event.type === "PlacementAbandoned") this.#abandoned.add(id);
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
      if (machine.box.jobs.mayRunSingletons || !this.#couldAct(machine)) continue;
      const singletons = machine.programs.running.filter(({ template }) => template.singleton);
      hold(singletons.length === 0, "a singleton ends with its lease", () => `${machine.box.label} runs ${idsOf(singletons)}`);
    }
  }

  beforeStart(machine: Machine, task: Task): void {
    const { running, latest } = machine.programs;
    const why = (): string => `${machine.box.label} starts ${task.id} beside ${idsOf(running)}`;
    hold(!this.#ended.has(task.id), "a placement that has ended does not run", why);
    hold(!running.some(({ id }) => id === task.id), "a placement has one program", why);
    hold(memoryOf([...running, task]) <= roomOf(machine.box.name), "no node is overbooked", why);
    const before = latest.get(task.id);
    const wasDone = before?.exit?.code === 0 && !before.signalled && before.task.run === task.run;
    hold(!wasDone, "what has succeeded does not run again", why);
    if (task.type === "job") this.#jobs.add(task.id);
    if (task.template.singleton) this.#startsSingleton(machine, task);
  }

  #startsSingleton(machine: Machine, task: Task): void {
    const instance = `${task.workload}.${task.slot}.`;
    if (this.#needsFence(machine, task)) return;
    for (const other of this.#machines) {
      const twin = other.programs.running.find((each) => each.id.startsWith(instance) && !this.#needsFence(other, each));
      hold(
        twin === undefined,
        "no singleton runs twice",
        () => `${task.id} on ${machine.box.label}, ${twin?.id} on ${other.box.label}`,
      );
    }
    if ((this.#ranOn.get(instance) ?? machine) !== machine) this.#scene.count("movedSingletons");
    this.#ranOn.set(instance, machine);
  }

  /** An operator has given up a box that has power, and whose agent could not act. The product promises nothing then. */
  #needsFence(machine: Machine, { id }: Task): boolean {
    return this.#abandoned.has(id) && !this.#couldAct(machine);
  }

  #couldAct({ box }: Machine): boolean {
    return box.process?.paused === false && this.#scene.cluster.world.now > box.actsSince + stopMs;
  }
}

/** The programs of one host, and the runtime through which an agent's process sees them. They outlive that process, but not the boot. */
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Observation, Runtime, Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Stream } from "../../world/stream.ts";

export interface Program {
  readonly task: Task;
  readonly boot: string;
  readonly exited: PromiseWithResolvers<Exit>;
  /** It answers no health check, and ends on a stop only when it is killed. */
  readonly hangs: boolean;
  exit: Exit | null;
  /** It has been told to stop. */
  signalled: boolean;
  /** A guest that stands still for a migration. */
  isPaused?: boolean;
}

/** Whether the task may run only while its agent has a lease. */
export const isLeased = ({ template }: Task): boolean => template.singleton && template.whenCutOff !== "run";

const exitOf = (code: number): Exit => ({ code, signal: code === 137 ? "SIGKILL" : null, oom: false });

export class Programs {
  /** The latest of each placement, until the runtime removes it. */
  readonly latest = new Map<string, Program>();
  onStart: (program: Program) => void = () => undefined;
  readonly #scene: Scene;
  readonly #simHost: SimHost;
  readonly #draw: Stream;

  constructor(scene: Scene, simHost: SimHost) {
    this.#scene = scene;
    this.#simHost = simHost;
    this.#draw = scene.cluster.stream(`workloads/programs ${simHost.label}`);
  }

  get running(): readonly Task[] {
    return [...this.latest.values()].filter((program) => this.#runs(program)).map(({ task }) => task);
  }

  /** On a paused machine they count as running: they can go on at any time. */
  get singletons(): readonly Task[] {
    return this.running.filter(({ template }) => template.singleton);
  }

  /** Those that must end with the lease. */
  get leased(): readonly Task[] {
    return this.running.filter(isLeased);
  }

  /** Those that run, by each `host:port` of theirs. */
  get listening(): readonly (readonly [string, Program])[] {
    return [...this.latest.values()]
      .filter((program) => this.#runs(program))
      .flatMap((program) => Object.values(program.task.ports).map((port) => [`${program.task.host}:${port}`, program] as const));
  }

  crash(id: string): void {
    const program = this.latest.get(id);
    if (program !== undefined) this.#end(program, 1);
  }

  killLeased(): void {
    for (const program of this.latest.values()) if (isLeased(program.task)) this.#end(program, 137);
  }

  /** The runtime for one process of the agent. `beforeStart` runs just before each program starts, and may throw to prevent that. */
  runtimeFor({ clock }: WorkHost, beforeStart: (task: Task) => void): Runtime {
    const wait = (meanMs: number) => new Promise<void>((resume) => clock.after(this.#draw.around(meanMs), resume));
    // A dead process hears of no exit.
    const exited = (program: Program): Promise<Exit> => program.exited.promise.then((exit) => wait(5).then(() => exit));
    return {
      probe: async () => null,
      prepare: async () => {
        await wait(this.#draw.pick([10, 10, 1_500]));
        if (this.#fails(0.5)) throw new Error("the image is damaged");
      },
      start: async (task) => {
        await wait(20);
        beforeStart(task);
        this.#start(task);
        await wait(20);
      },
      observe: async ({ id }): Promise<Observation> => {
        await wait(1);
        const program = this.latest.get(id);
        if (program === undefined) return { state: "absent" };
        if (this.#runs(program)) return { state: "running", exited: exited(program), unenforced: [] };
        return { state: "exited", exit: program.exit ?? { code: null, signal: null, oom: false } };
      },
      stop: async ({ id }, graceMs) => {
        const program = this.latest.get(id);
        if (program === undefined || !this.#runs(program)) return;
        if (!program.signalled && isLeased(program.task) && clock.now() >= this.#simHost.jobs.leaseUntil)
          this.#scene.count("leaseStops");
        program.signalled = true;
        if (!program.hangs) this.#endIn(this.#draw.around(this.#draw.pick([50, 4_000])), program, 0);
        clock.after(graceMs, () => this.#endIn(0, program, 137));
        await exited(program);
      },
      remove: async ({ id }) => {
        await wait(5);
        if (!this.running.some((task) => task.id === id)) this.latest.delete(id);
      },
      exec: () => Promise.reject(new Error("simulated programs take no commands")),
    };
  }

  #start(task: Task): void {
    const { boot } = this.#simHost;
    const hangs = this.#fails(0.5);
    const program: Program = { task, boot, hangs, exited: Promise.withResolvers(), exit: null, signalled: false };
    this.latest.set(task.id, program);
    this.#simHost.record(`starts ${task.id}`);
    this.onStart(program);
    if (this.#fails(1)) this.#endIn(this.#draw.between(0, this.#draw.pick([20, 10_000])), program, 1);
    else if (task.type === "job") this.#endIn(this.#draw.between(0, 5_000), program, 0);
  }

  #endIn(ms: number, program: Program, code: number): void {
    this.#scene.cluster.world.after(ms, this.#simHost.kernel, "exit", () => this.#end(program, code));
  }

  #end(program: Program, code: number): void {
    if (!this.#runs(program)) return;
    this.#simHost.record(`${program.task.id} exits with ${code}`);
    this.#scene.count(`exit.${code}`);
    program.exited.resolve((program.exit = exitOf(code)));
  }

  #runs({ exit, boot }: Program): boolean {
    return exit === null && boot === this.#simHost.boot;
  }

  /** Draws whether a fault happens, with `times` the plan's chance of a program's fault. */
  #fails(times: number): boolean {
    return this.#scene.hasFaults && this.#draw.chance(times * (this.#scene.cluster.plan.workloads?.programFaults ?? 0));
  }
}

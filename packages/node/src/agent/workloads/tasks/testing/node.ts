import { vi } from "vitest";
import type { Exit, PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { isPlugged } from "@aether/core/internal/workloads/spec/storage";
import type { Orders } from "../../../ports.ts";
import type { Observation, Runtime } from "../../runtime/runtime.ts";
import { noInputs } from "../../runtime/testing/task.ts";
import { emptyView } from "../../../link/view.ts";
import type { TaskRecord, WorkPorts } from "../ports.ts";
import { Supervisor } from "../supervisor.ts";

export const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);
export const works = (): Promise<void> => Promise.resolve();

/** A node whose workloads ignore their stop signal. */
export class Node {
  readonly records = new Map<string, TaskRecord>();
  readonly seen = new Map<string, Observation>();
  readonly starts: number[] = [];
  readonly deletedVolumes: string[] = [];
  readonly #exits = new Map<string, (exit: Exit) => void>();
  #leaseUntil = 0;
  #things: Record<string, unknown> = {};
  isOtherMachine = false;
  options: Pick<WorkPorts, "quietStartMs" | "linksOf" | "runHook" | "unblockDatabases" | "findAwaitedDisk"> = {};
  disk = works;
  readonly signals: string[] = [];
  secrets: NonNullable<WorkPorts["secrets"]> = { fetchSecrets: async () => null, rewriteOf: async () => null };
  health = works;
  readiness = works;
  launch = works;
  awaitedService: string | undefined;
  /** The watched volumes, and whether each holds only its image's files. */
  readonly watched = new Map<string, boolean>();
  isPaused = false;
  onChange = (): void => undefined;
  prepare: Runtime["prepare"] = works;
  /** "TASK VOLUME" of the attached volumes that are open. */
  readonly disks = new Set<string>();
  unplug: (force: boolean) => Promise<void> = works;
  readonly discarded: string[] = [];
  /** Laid over the runtime's methods. */
  machine: Pick<Runtime, "retryFullDisks" | "growDisks" | "isPausedForMigration"> = {};
  /** How a task ends that is killed after its grace. */
  killedBy: string | null = null;
  supervisor = this.#agent("first");

  async show(things = this.#things, orders: Partial<Orders> = {}): Promise<void> {
    this.#things = things;
    this.supervisor.obey({ view: { ...emptyView, things }, carries: true, settled: true, leaseUntil: 0, ...orders });
    await pass();
  }

  report = (id = "a") => this.supervisor.observe().states[`placement/${id}`] as PlacementReport | undefined;
  runs = (id = "a"): boolean => this.seen.get(id)?.state === "running";

  exit(code: number, id = "a"): void {
    this.exitUnheard(code, id)();
  }

  /** The runtime knows of the exit, but tells the agent only when the result is called. */
  exitUnheard(code: number, id = "a"): () => void {
    const exit = { code, signal: code === 137 ? this.killedBy : null, oom: false };
    this.seen.set(id, { state: "exited", exit });
    for (const disk of this.disks) if (disk.startsWith(`${id} `)) this.disks.delete(disk);
    return () => this.#exits.get(id)?.(exit);
  }

  restartAgent(boot = "first"): Promise<void> {
    void this.supervisor.close();
    if (boot !== "first") for (const things of [this.seen, this.disks]) things.clear();
    this.supervisor = this.#agent(boot);
    return this.show();
  }

  #agent(boot: string): Supervisor {
    const after: WorkPorts["clock"]["after"] = (ms, f) => clearTimeout.bind(null, setTimeout(f, ms));
    const runtime: Runtime = {
      probe: async () => null,
      prepare: (task, signal) => this.prepare(task, signal),
      plug: async ({ id }, volume) => void this.disks.add(`${id} ${volume}`),
      unplug: ({ id }, volume, force) => this.unplug(force).then(() => void this.disks.delete(`${id} ${volume}`)),
      start: async ({ id, template }) => {
        await this.launch();
        for (const { volume } of template.volumes.filter(isPlugged)) this.disks.add(`${id} ${volume}`);
        this.starts.push(Date.now());
        this.seen.set(id, {
          state: "running",
          exited: new Promise((resolve) => this.#exits.set(id, resolve)),
          unenforced: ["memory"],
        });
      },
      observe: async ({ id }) => this.seen.get(id) ?? { state: "absent" },
      stop: async ({ id }, graceMs) => {
        const seen = this.seen.get(id);
        if (seen?.state === "running") await seen.exited.finally(after(graceMs, () => this.exit(137, id)));
      },
      isPaused: async () => this.isPaused,
      signal: (_task, signal) => void this.signals.push(signal),
      remove: async ({ id }) => void this.seen.delete(id),
      exec: () => Promise.reject(new Error("not used")),
    };
    const ports: WorkPorts = {
      ...this.options,
      boot,
      isOtherMachine: this.isOtherMachine,
      clock: { now: () => Date.now(), after },
      log: { info: () => undefined, warn: () => undefined },
      store: {
        save: (record) => this.disk().then(() => void this.records.set(record.id, record)),
        delete: async (id) => void this.records.delete(id),
        saveLease: (until) => (this.#leaseUntil = until),
      },
      resources: {
        acquire: async (id, assignment) => ({
          ...assignment,
          id,
          folder: id,
          host: "10.0.0.7",
          ports: {},
          artifacts: {},
          volumes: {},
        }),
        awaitedService: () => this.awaitedService,
        listWatchedVolumes: () =>
          Array.from(this.watched.keys(), (volume) => ({
            volume,
            holdsOnlyImageFiles: async () => this.watched.get(volume) === true,
          })),
        renew: async (task) => task,
        inputsOf: async () => noInputs,
        release: works,
        discardNewVolumes: async () => void this.discarded.push(this.report()?.phase ?? ""),
        deleteVolume: async (id) => void this.deletedVolumes.push(id),
      },
      secrets: { fetchSecrets: (task) => this.secrets.fetchSecrets(task), rewriteOf: (task) => this.secrets.rewriteOf(task) },
      runtimeOf: async () => ({ ...runtime, ...this.machine }),
      checkHealth: (_task, _signal, kind = "health") => this[kind](),
      onChange: () => this.onChange(),
    };
    return new Supervisor(ports, { records: [...this.records.values()], leaseUntil: this.#leaseUntil });
  }
}

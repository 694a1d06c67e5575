/** A node's bridged machines, and the addresses at which they answer. The rest of this folder is loaded with the first of them. */
import type { Nic } from "@aether/core/internal/workloads/network/nic";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import type { AgentPorts, View } from "../../../../ports.ts";
import type { Launcher } from "../../launcher.ts";
import type { Task } from "../../runtime.ts";
import type { Attendant } from "./attendant.ts";

interface Options extends Pick<AgentPorts, "clock" | "log"> {
  readonly supervisor: () => {
    readonly tasks: readonly Task[];
    recordOf(id: string): { readonly report: PlacementReport } | undefined;
  };
  readonly view: () => View;
  readonly launcher: Pick<Launcher, "runFolder">;
  readonly onChange: () => void;
}

export class BridgedMachines {
  readonly #options: Options;
  readonly #attendants = new Map<string, Attendant>();
  #Attendant: typeof Attendant | undefined;
  #loading: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Call it when tasks or the view have changed. */
  sync(): void {
    const tasks = this.#listTasks();
    for (const [id, attendant] of this.#attendants) {
      if (tasks.some((task) => task.id === id)) continue;
      attendant.close();
      this.#attendants.delete(id);
    }
    if (tasks.length === 0) return;
    if (this.#Attendant === undefined) return void (this.#loading ??= this.#load());
    for (const task of tasks) {
      const attendant =
        this.#attendants.get(task.id) ??
        new this.#Attendant(
          { ...this.#options, runFolder: this.#options.launcher.runFolder(task), nic: () => this.#nicOf(task) },
          task,
        );
      this.#attendants.set(task.id, attendant);
      attendant.sync();
    }
  }

  /** Call it every few seconds. */
  async check(): Promise<void> {
    if (this.#attendants.size > 0) await this.#Attendant?.check([...this.#attendants.values()]);
  }

  close(): void {
    this.#isClosed = true;
    this.sync();
  }

  /** Where checks and visitors reach the task. The host is empty while a bridged machine has no address that the leader has accepted. */
  locate(task: Task): Task {
    if (task.nic === undefined) return task;
    const { address, found } = this.#nicOf(task);
    const ports = Object.fromEntries(task.template.ports.map(({ name, to = 0 }) => [name, to]));
    return { ...task, host: address ?? found?.address ?? "", ports };
  }

  /** The supervisor's receipts, with each bridged machine's own address in place of the node's. */
  amendReports(states: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
    const amended = this.#options.supervisor().tasks.flatMap((task) => {
      const report = task.nic && (states[placementsInView.key(task.id)] as PlacementReport | undefined);
      return report === undefined ? [] : [[placementsInView.key(task.id), this.#amendReport(task, report)] as const];
    });
    return { ...states, ...Object.fromEntries(amended) };
  }

  #amendReport(task: Task, report: PlacementReport): PlacementReport {
    const { host, ports } = this.locate(task);
    const attendant = this.#attendants.get(task.id);
    const found = attendant === undefined ? this.#nicOf(task).found : attendant.findAddress();
    const isWaiting = host === "" && report.phase === "running" && task.template.ports.length > 0;
    return {
      ...report,
      host,
      ports: Object.entries(ports).map(([name, port]) => ({ name, port })),
      ...(found && { found }),
      ...(isWaiting && { health: "unknown", message: `it has no address in network ${task.nic?.network} yet` }),
    };
  }

  #listTasks(): readonly Task[] {
    const supervisor = this.#options.supervisor();
    return this.#isClosed
      ? []
      : supervisor.tasks.filter(({ id, nic }) => nic && supervisor.recordOf(id)?.report.phase === "running");
  }

  /** A task has the NIC of its first view, without the addresses found since. */
  #nicOf(task: Task): Nic {
    const placement = placementsInView.get(this.#options.view(), task.id);
    return (placement?.wanted === "ended" ? undefined : placement?.nic) ?? task.nic!;
  }

  async #load(): Promise<void> {
    this.#Attendant = (await import("./attendant.ts")).Attendant;
    this.sync();
  }
}

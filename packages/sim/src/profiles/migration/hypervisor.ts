/** What a host has for machines: disks, guests and run folders, and the product's migrations in each process of its agent. */
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { Orders } from "@aether/node/internal/agent/ports";
import { Moves } from "@aether/node/internal/agent/storage/migration/moves";
import { LazyMigrations } from "@aether/node/internal/agent/workloads/migration/lazy-migrations";
import { Migrations } from "@aether/node/internal/agent/workloads/migration/migrations";
import type { NodeAssignment, Runtime } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { WorkPorts } from "@aether/node/internal/agent/workloads/tasks/ports";
import { isLaunched } from "@aether/node/internal/agent/workloads/tasks/record";
import { volumeIdsOf } from "@aether/node/internal/agent/workloads/tasks/view";
import type { MigrationsPlan } from "../../plan/migration.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Equip, Machine } from "../workloads/machine.ts";
import { SimCopier, type Listener } from "./copier.ts";
import { SimDriver } from "./driver.ts";
import type { Stage } from "./faults.ts";
import { Guest, type Disk } from "./guest.ts";
import type { Link } from "./link.ts";

export interface HypervisorParts {
  readonly scene: Scene;
  readonly plan: MigrationsPlan;
  /** By migration: where its target listens. */
  readonly links: Map<string, Link>;
  readonly listeners: Map<string, Listener>;
  /** "MIGRATION ROLE" of the sides that have read all their data again. */
  readonly verifications: Set<string>;
  readonly beforeDiscard: (migration: string, volume: string) => void;
  readonly onStage: (migration: string, stage: Stage) => void;
  readonly beforeRun: (guest: Guest) => void;
  readonly onDeleted: () => void;
}

export class Hypervisor {
  readonly machine: Machine;
  /** By volume. */
  readonly disks = new Map<string, Disk>();
  /** By placement, like the guests. */
  readonly notes = new Map<string, string>();
  readonly #guests = new Map<string, Guest>();
  readonly #parts: HypervisorParts;

  constructor(machine: Machine, parts: HypervisorParts) {
    this.machine = machine;
    this.#parts = parts;
    machine.programs.onStart = (program) => {
      const [volume] = volumeIdsOf(program.task);
      // The profile `network` has other programs beside its guests.
      if (volume === undefined) return;
      const guest = new Guest(machine, program, volume, this.disks.get(volume) ?? blank(null), parts.beforeRun);
      this.#guests.set(program.task.id, guest);
      if (program.task.incoming === undefined) guest.enter("running");
    };
  }

  /** Those whose QEMU lives. */
  get guests(): readonly Guest[] {
    return [...this.#guests.values()].filter(({ state }) => state !== "gone");
  }

  guestOf = (placement: string): Guest | undefined => this.guests.find(({ program }) => program.task.id === placement);

  deleteDisk(id: string): void {
    this.machine.simHost.record(`deletes ${id}`);
    this.disks.delete(id);
    this.machine.volumes.delete(id);
    this.#parts.onDeleted();
  }

  /** Joins migrations and supervisor as `NodeWork` does. */
  workOf(process: WorkHost, supervise: (equip: Equip) => HostWork): HostWork {
    const { machine } = this;
    const obey = (orders: Orders): void => {
      inner.work.obey({ ...orders, view: migrations.take(orders) });
      migrations.tasksChanged();
      moves.obey(orders);
    };
    const moves = new Moves({ ...process, node: machine.simHost.name, copier: new SimCopier(this, process, this.#parts) });
    const migrations = new LazyMigrations(
      {
        ...process,
        node: machine.simHost.name,
        load: async (ports) => new Migrations({ ...ports, driver: new SimDriver(this, process, this.#parts) }),
        inherited: new Set([...machine.records.values()].filter(isLaunched).map(({ id }) => id)),
        tasks: () => machine.supervisor?.tasks ?? [],
        recordOf: (id) => machine.supervisor?.recordOf(id),
      },
      obey,
    );
    const inner = supervise((ports) => ({
      ...ports,
      resources: this.#resources(ports.resources, process),
      runtimeOf: async (task) => this.#runtime(await ports.runtimeOf(task), process),
      onChange: () => [migrations.tasksChanged(), ports.onChange()],
    }));
    const observe = () => {
      const seen = migrations.addTo(inner.work.observe());
      return { ...seen, states: { ...seen.states, ...moves.states } };
    };
    return { ...inner, work: { obey, observe } };
  }

  #resources(plain: WorkPorts["resources"], { write }: WorkHost): WorkPorts["resources"] {
    const attach = (assignment: NodeAssignment) => write(() => this.#attach(assignment));
    return {
      ...plain,
      acquire: (id, assignment, signal) => attach(assignment).then(() => plain.acquire(id, assignment, signal)),
      renew: async (task) => (this.#attach(task), task),
      claimVolumes: (task) => attach(task).then(() => ({})),
      deleteVolume: (id) => write(() => this.deleteDisk(id)),
    };
  }

  /** The rules of `attachVolumes`. */
  #attach(assignment: NodeAssignment): void {
    const { incoming, arrival } = assignment;
    const { view } = this.machine.simHost.disk;
    for (const id of volumeIdsOf(assignment)) {
      const disk = this.disks.get(id);
      const order = view && volumesInView.get(view, id);
      if (incoming === undefined && order?.used === true && disk === undefined) throw new Error(`the data of ${id} is missing`);
      if (incoming !== undefined && disk !== undefined && disk.incoming !== incoming.migration)
        throw new Error(`the node has other data of ${id}`);
      const moveOf = (migration: string) => view && volumeMigrationsInView.get(view, migration);
      if (disk?.closed !== undefined && moveOf(disk.closed)?.phase !== "aborted") throw new Error(`${id} has been copied away`);
      if (disk?.filling !== undefined && !moveOf(disk.filling)?.commit) throw new Error(`${id} is an unfinished copy`);
      if (disk !== undefined) disk.filling = undefined;
      if (disk === undefined) this.disks.set(id, blank(incoming?.migration ?? null));
      else if (incoming === undefined && arrival !== undefined) disk.incoming = null;
    }
  }

  #runtime(plain: Runtime, { clock }: WorkHost): Runtime {
    return {
      ...plain,
      resume: async ({ id }) => {
        await new Promise<void>((resume) => clock.after(2, resume));
        const guest = this.guestOf(id);
        if (guest === undefined) throw new Error("QEMU has ended");
        guest.enter("running");
      },
      // A guest that stands still cannot obey a request to stop.
      stop: (task, graceMs) => plain.stop(task, this.guestOf(task.id)?.state === "running" ? graceMs : 0),
      remove: (task) => plain.remove(task).then(() => void this.notes.delete(task.id)),
    };
  }
}

const blank = (incoming: string | null): Disk => ({ history: null, writes: 0, incoming });

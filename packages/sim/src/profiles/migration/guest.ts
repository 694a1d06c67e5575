/** A model of one QEMU process and its disk. Writes are counted, so a disk or a memory is whole if its count is that of its history. */
import type { Machine } from "../workloads/machine.ts";
import type { Program } from "../workloads/programs.ts";

/** All writes to one volume, on whichever host. */
export interface History {
  writes: number;
  /** The host that the log has bound it to. The data goes with that host. */
  home: Machine;
  /** Where a guest ran last. */
  writer: Machine;
}

export interface Disk {
  /** Null: it is blank, or has only a part of a mirror. */
  history: History | null;
  writes: number;
  /** The migration that has made it, until a writer claims it. */
  incoming: string | null;
  /** The notes of a volume's migration. `sealed` is a checksum, and the others name the migration. */
  closed?: string | undefined;
  filling?: string | undefined;
  complete?: string;
  sealed?: string;
}

/** QEMU's states. `device`: it sends the last of the guest. `paused`: all has arrived. */
export type GuestState = "running" | "pre-switchover" | "device" | "postmigrate" | "inmigrate" | "paused";

export class Guest {
  readonly machine: Machine;
  readonly program: Program;
  readonly volume: string;
  readonly disk: Disk;
  /** The writes that it remembers. */
  memory: number;
  #state: GuestState = "inmigrate";
  readonly #beforeRun: (guest: Guest) => void;

  constructor(machine: Machine, program: Program, volume: string, disk: Disk, beforeRun: (guest: Guest) => void) {
    this.machine = machine;
    this.program = program;
    this.volume = volume;
    this.disk = disk;
    this.#beforeRun = beforeRun;
    this.memory = program.task.incoming === undefined ? disk.writes : -1;
    program.isPaused = true;
  }

  get state(): GuestState | "gone" {
    return this.program.exit === null && this.program.boot === this.machine.simHost.boot ? this.#state : "gone";
  }

  get label(): string {
    return `${this.program.task.id} on ${this.machine.simHost.label}`;
  }

  /** A guest writes as soon as it runs, and until it stops. */
  enter(state: GuestState): void {
    if (this.state === "gone" || this.state === state) return;
    this.write();
    if (state === "running") this.#beforeRun(this);
    this.program.isPaused = state !== "running";
    this.#state = state;
    this.machine.simHost.record(`has ${this.program.task.id} ${state}`);
    this.write();
  }

  write(): void {
    if (this.state === "running" && this.disk.history !== null) this.memory = this.disk.writes = ++this.disk.history.writes;
  }

  kill(): void {
    if (this.state !== "gone") this.machine.programs.crash(this.program.task.id);
  }
}

/** The driver that one process of an agent has: a model of what `send.ts` and `receive.ts` make two QEMUs do. */
import { machineRecord } from "@aether/core/internal/migration/vm/testing/machine";
import type { Departure, MigrationDriver, Reception } from "@aether/node/internal/agent/workloads/migration/ports";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { Stream } from "../../world/stream.ts";
import type { WorkHost } from "../cluster/agents/sim-host.ts";
import { digestOf } from "./copier.ts";
import type { Guest } from "./guest.ts";
import type { Hypervisor, HypervisorParts } from "./hypervisor.ts";
import { Link } from "./link.ts";

const stalledPollMs = 500;
const progress = { totalBytes: 2 ** 30, bytesPerSecond: 2 ** 27, throttlePercent: 0 };

export class SimDriver implements MigrationDriver {
  readonly #host: Hypervisor;
  readonly #process: WorkHost;
  readonly #parts: HypervisorParts;
  readonly #draw: Stream;

  constructor(host: Hypervisor, process: WorkHost, parts: HypervisorParts) {
    this.#host = host;
    this.#process = process;
    this.#parts = parts;
    this.#draw = parts.scene.cluster.stream(`migrations/qemu ${host.machine.simHost.label}`);
  }

  runs = ({ id }: Task): boolean => this.#host.guestOf(id) !== undefined;
  readHardware = (task: Task) => this.#ask(task).then(() => machineRecord);
  findBlockers = () => this.#wait(2).then(() => []);
  readNote = ({ id }: Task): string => this.#host.notes.get(id) ?? "";
  continueGuest = (task: Task) => this.#ask(task).then((guest) => guest.enter("running"));
  deleteVolume = (id: string) => this.#process.write(() => this.#host.deleteDisk(id));

  writeNote({ id }: Task, migration: string): void {
    this.#host.notes.set(id, migration);
  }

  closeVolume(id: string, _storage: unknown, migration: string): Promise<void> {
    return this.#process.write(() => {
      const disk = this.#host.disks.get(id);
      if (disk !== undefined) disk.closed = migration;
      this.#parts.scene.count("keptCopies");
    });
  }

  async deleteIncomingVolume(id: string, _storage: unknown, migration: string): Promise<void> {
    if (this.#host.disks.get(id)?.incoming === migration) await this.deleteVolume(id);
  }

  async cancelSending(task: Task): Promise<boolean> {
    const guest = await this.#ask(task);
    if (guest.state === "pre-switchover" || guest.state === "device") guest.enter("running");
    return guest.state === "postmigrate";
  }

  async send(task: Task, departure: Departure): Promise<never> {
    const guest = await this.#ask(task);
    const { migration, signal } = departure;
    signal.throwIfAborted();
    const link = this.#parts.links.get(migration);
    if (link === undefined || link.isBroken) throw new Error("the target refuses the connection");
    const broken = link.join(this.#host.machine.simHost, this.#process.clock, signal);
    const ended = Promise.race([broken, this.#untilEnd(guest, signal)]);
    await Promise.race([this.#transfer(guest, link, departure), ended]);
    return ended;
  }

  async receive(task: Task, { migration, view, signal, onPrepared, onReceived }: Reception): Promise<never> {
    const guest = await this.#ask(task);
    signal.throwIfAborted();
    const link = new Link(this.#parts.scene, guest);
    const ended = this.#untilEnd(guest, signal);
    const broken = link.join(this.#host.machine.simHost, this.#process.clock, signal);
    const receive = async (): Promise<void> => {
      this.#parts.links.set(migration, link);
      onPrepared({ host: task.host, port: 1 }, () => undefined);
      this.#parts.onStage(migration, "prepared");
      await Promise.race([link.sent.promise, broken]);
      // The sync of its disks.
      await this.#process.write(() => undefined);
      onReceived(view.limits.verify && this.#readDisk(guest, `${migration} target`));
      this.#parts.onStage(migration, "received");
    };
    await Promise.race([receive(), ended]);
    return ended;
  }

  async #transfer(guest: Guest, link: Link, departure: Departure): Promise<void> {
    const { migration, view, signal, onProgress, onSwitchover, onChecksum } = departure;
    const pass = async (meanMs: number): Promise<void> => {
      await this.#wait(meanMs);
      while (link.isStalled) await this.#wait(stalledPollMs);
      signal.throwIfAborted();
      if (link.isBroken || link.target.state === "gone" || guest.state === "gone") throw new Error("the transfer has failed");
    };
    const mirror = (): void => {
      if (link.target.machine.simHost.diskFault === "full") throw new Error("the disk could not be copied: ENOSPC");
      Object.assign(link.target.disk, { history: guest.disk.history, writes: guest.disk.writes });
    };
    for (const stage of ["disks", "memory"] as const) {
      link.carriesMemory = stage === "memory";
      this.#parts.onStage(migration, stage);
      onProgress({ ...progress, stage, remainingBytes: progress.totalBytes });
      await pass(this.#draw.pick([200, 2_000]));
      mirror();
      guest.write();
    }
    guest.enter("pre-switchover");
    this.#parts.onStage(migration, "switchover");
    await pass(5);
    onSwitchover();
    mirror();
    if (view.limits.verify) {
      // A real source would give up by itself. This one leaves it to the log.
      if (this.#parts.scene.hasFaults && this.#draw.chance(this.#parts.plan.stageFaults)) {
        link.target.disk.writes = -1;
        this.#parts.scene.count("flippedInMirrors");
      }
      onChecksum(this.#readDisk(guest, `${migration} source`));
    }
    guest.enter("device");
    this.#sendRest(guest, link);
    while (guest.state === "device") await pass(20);
    if (guest.state !== "postmigrate") throw new Error("QEMU could not send the memory");
    this.#parts.onStage(migration, "sent");
    await pass(2);
    link.reportSent();
  }

  #readDisk({ disk }: Guest, side: string): string {
    this.#parts.verifications.add(side);
    return digestOf(disk);
  }

  /** QEMU does this without its agent. If its last write fails, it continues the guest, although all may have arrived. */
  #sendRest(guest: Guest, link: Link): void {
    const { simHost } = guest.machine;
    const { scene, plan } = this.#parts;
    simHost.at(simHost.now() + (link.isStalled ? stalledPollMs : this.#draw.around(20)), () => {
      if (guest.state !== "device" || link.isBroken) return guest.state === "device" && guest.enter("running");
      if (link.isStalled) return this.#sendRest(guest, link);
      link.target.memory = guest.memory;
      link.target.enter("paused");
      const fails = scene.hasFaults && this.#draw.chance(plan.stageFaults / 4);
      if (fails) scene.count("failedLastWrites");
      return guest.enter(fails ? "running" : "postmigrate");
    });
  }

  /** Rejects when its QEMU ends, or `signal` aborts. */
  #untilEnd({ program }: Guest, signal: AbortSignal): Promise<never> {
    return new Promise((_, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason));
      void program.exited.promise.then(() => this.#wait(1)).then(() => reject(new Error("QEMU has ended")));
    });
  }

  /** A round trip to its monitor. */
  async #ask({ id }: Task): Promise<Guest> {
    await this.#wait(3);
    const guest = this.#host.guestOf(id);
    if (guest === undefined) throw new Error("QEMU has ended");
    return guest;
  }

  #wait(meanMs: number): Promise<void> {
    return new Promise((resume) => this.#process.clock.after(this.#draw.around(meanMs), resume));
  }
}

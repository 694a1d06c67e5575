/** Does for migrations what needs a real node: QEMU's monitor, the run folder, volumes and connections. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { MigrationReceipt } from "@aether/core/internal/migration/vm/protocol";
import { isReader, isShared, volumeIdOf, type Storage } from "@aether/core/internal/workloads/spec/storage";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { AgentPorts } from "../../ports.ts";
import { migrationNotes } from "../../storage/drivers/data-notes.ts";
import { refuseOlder } from "../../storage/drivers/epoch-mark.ts";
import {
  deleteIncomingVolume,
  deleteVolume,
  locateVolume,
  writerEpoch,
  type VolumeSources,
} from "../../storage/volumes/volumes.ts";
import type { Launcher } from "../runtime/launcher.ts";
import type { Task } from "../runtime/runtime.ts";
import { pluggedDisks } from "../runtime/vm/disks.ts";
import { continueGuest, migrationMonitor, staysInPlace } from "../runtime/vm/incoming.ts";
import { readMachine } from "../runtime/vm/machine-record.ts";
import { Monitor, withMonitor, type Drive } from "../runtime/vm/monitor.ts";
import type { Handover, WorkPorts } from "../tasks/ports.ts";
import { reasonOf } from "../tasks/record.ts";
import { findBlockers } from "./blockers.ts";
import { Control } from "./control.ts";
import type { Departure, MigrationDriver, MigrationLink, Reception } from "./ports.ts";
import { receiveMachine } from "./receive.ts";
import { cancelSending, sendMachine } from "./send.ts";
import { listSnapshotVolumes } from "./snapshot-volumes.ts";
import { acceptThroughMembers, dialDirectly, dialThroughMembers, listenDirectly, parsePorts } from "./transport.ts";
import type { Endpoint, Pairing, Purpose } from "./transport.ts";

export interface QemuPorts extends VolumeSources, Pick<AgentPorts, "log">, Pick<WorkPorts, "linksOf"> {
  /** The agent's private key. */
  readonly key: string;
  readonly link: MigrationLink;
  readonly launcher: Pick<Launcher, "runFolder" | "runs">;
}

const monitorMs = { read: 30_000, command: 60_000 };

export class QemuDriver implements MigrationDriver {
  readonly #ports: QemuPorts;

  constructor(ports: QemuPorts) {
    this.#ports = ports;
  }

  runs = (task: Task): boolean => this.#ports.launcher.runs(task);
  readHardware = (task: Task) =>
    withMonitor(this.#ports.launcher.runFolder(task), "qmp", AbortSignal.timeout(monitorMs.read), readMachine);
  findBlockers = (task: Task) => findBlockers(this.#ports, task);
  readNote = (task: Task): string => textIn(this.#noteOf(task));
  cancelSending = (task: Task): Promise<boolean> => this.#withMonitor(task, cancelSending);
  deleteVolume = (id: string, storage: Storage) => deleteVolume(this.#ports, id, storage);
  deleteIncomingVolume = (id: string, storage: Storage, migration: string) =>
    deleteIncomingVolume(this.#ports, id, storage, migration);

  async closeVolume(id: string, storage: Storage, migration: string): Promise<void> {
    await migrationNotes(await locateVolume(this.#ports, id, storage), storage).set("closed", migration);
  }

  writeNote(task: Task, migration: string): void {
    if (migration === "") rmSync(this.#noteOf(task));
    else writeFileSync(this.#noteOf(task), migration);
  }

  async send(task: Task, departure: Departure): Promise<never> {
    const { view, signal } = departure;
    const runFolder = this.#ports.launcher.runFolder(task);
    const volumes = await listSnapshotVolumes(this.#ports, task, runFolder);
    const monitor = await Monitor.open(runFolder, migrationMonitor, signal);
    const dial = this.#dialler(departure);
    const control = new Control(await dial("control"), view.target.node);
    const { limits, target } = view;
    const isMirrored = isMirroredIn(task);
    const handover = await this.#handoverOf(task);
    await sendMachine({
      ...departure,
      handover,
      monitor,
      runFolder,
      control,
      peer: target.node,
      dial,
      limits,
      isMirrored,
      volumes,
    });
    return Promise.race([control.untilBroken(), monitor.closed.then((error) => Promise.reject(error))]);
  }

  async continueGuest(task: Task): Promise<void> {
    await this.#refuseLaterWriters(task);
    await this.#withMonitor(task, continueGuest);
  }

  async receive(task: Task, { migration, view: { source, limits }, signal, ...hooks }: Reception): Promise<never> {
    const runFolder = this.#ports.launcher.runFolder(task);
    const monitor = await Monitor.open(runFolder, migrationMonitor, signal);
    const { stoppedAt, digest } = await receiveMachine({
      monitor,
      runFolder,
      signal,
      peer: source.node,
      isMirrored: isMirroredIn(task),
      handover: await this.#handoverOf(task),
      volumes: await listSnapshotVolumes(this.#ports, task, runFolder),
      isVerified: limits.verify === true,
      onPrepared: async (take) => {
        const ports = parsePorts(process.env["AETHER_MIGRATION_PORTS"]);
        const port = await listenDirectly(this.#pairing(migration, source.key), task.host, ports, take, signal);
        hooks.onPrepared({ host: task.host, port }, (ws, purpose) => take(purpose, acceptThroughMembers(ws, signal)));
      },
    });
    monitor.onEvent = (name) => void (name === "RESUME" && hooks.onResumed(Math.round(performance.now() - stoppedAt)));
    hooks.onReceived(digest);
    throw await monitor.closed;
  }

  #handoverOf = async (task: Task): Promise<Handover | undefined> => (await this.#ports.linksOf?.(task))?.handoverOf(task);

  #noteOf = (task: Task): string => join(this.#ports.launcher.runFolder(task), "migration-id");

  #withMonitor<T>(task: Task, work: (monitor: Monitor) => Promise<T>): Promise<T> {
    return withMonitor(this.#ports.launcher.runFolder(task), migrationMonitor, AbortSignal.timeout(monitorMs.command), work);
  }

  #pairing(migration: string, peerKey: string): Pairing {
    return { migration, key: this.#ports.key, certificate: this.#ports.link.certificate(), peerKey };
  }

  /** The same guard as before a start: a guest must not go on with a shared disk that another has written to since. */
  async #refuseLaterWriters({ template, workload, slot, generation, index }: Task): Promise<void> {
    for (const entry of template.volumes.filter((each) => isShared(each.driver) && !isReader(each))) {
      const { place, files } = await locateVolume(this.#ports, volumeIdOf(workload, slot, entry), entry);
      await refuseOlder(place, writerEpoch({ generation, index }, entry), files);
    }
  }

  /** The first connection decides the route for all. */
  #dialler({ migration, view: { target }, signal, onRoute }: Departure): (purpose: Purpose) => Promise<Duplex> {
    const endpoint = target.facts as Endpoint;
    let route: MigrationReceipt["route"];
    return async (purpose) => {
      if (route !== "members" && endpoint.port !== 0)
        try {
          const connection = await dialDirectly(this.#pairing(migration, target.key), endpoint, purpose, signal);
          onRoute((route = "direct"));
          return connection;
        } catch (error) {
          if (route === "direct" || signal.aborted) throw error;
          this.#ports.log.info("migration-not-direct", {
            migration,
            to: `${endpoint.host}:${endpoint.port}`,
            why: reasonOf(error),
          });
        }
      onRoute((route = "members"));
      return dialThroughMembers((path) => this.#ports.link.dialMember(path), { t: "migration", migration, purpose }, signal);
    };
  }
}

/** The drives whose data only this node has. */
function isMirroredIn(task: Task): (drive: Drive) => boolean {
  const { template, volumes } = task;
  // QEMU may know a disk that was plugged in by another path.
  const shared = pluggedDisks(task).flatMap((disk) => (staysInPlace(disk) ? disk.drive : []));
  const places = template.volumes.filter(staysInPlace).flatMap(({ name }) => volumes[name]?.path ?? []);
  return ({ id, file, isWritable }) =>
    isWritable && !shared.includes(id) && !places.some((place) => file === place || file.startsWith(`${place}/`));
}

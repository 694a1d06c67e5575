/** The copier that one process of an agent has: a model of what rsync, the checksums and the notes do to one volume on two hosts. */
import { hash } from "node:crypto";
import type { MoveEndpoint, MoveRole } from "@aether/core/internal/migration/volume/protocol";
import { Unreachable, type Copier, type Move, type Pass } from "@aether/node/internal/agent/storage/migration/ports";
import type { Stream } from "../../world/stream.ts";
import type { WorkHost } from "../cluster/agents/sim-host.ts";
import type { Disk } from "./guest.ts";
import type { Hypervisor, HypervisorParts } from "./hypervisor.ts";

/** A target that listens. */
export interface Listener {
  readonly host: Hypervisor;
  readonly onComplete: () => void;
}

const idOf = ({ volumes }: Move): string => volumes[0]?.id ?? "";
export const digestOf = ({ writes }: Disk): string => hash("sha256", String(writes));
const noMirror = (): Promise<never> => Promise.reject(new Error("the simulator has one driver"));

export class SimCopier implements Copier {
  readonly #host: Hypervisor;
  readonly #process: WorkHost;
  readonly #parts: HypervisorParts;
  readonly #draw: Stream;

  constructor(host: Hypervisor, process: WorkHost, parts: HypervisorParts) {
    this.#host = host;
    this.#process = process;
    this.#parts = parts;
    this.#draw = parts.scene.cluster.stream(`migrations/copier ${host.machine.simHost.label}`);
  }

  mirror = noMirror;
  sealMirror = noMirror;
  endMirror = noMirror;
  tidy = (): Promise<void> => this.#wait(2);
  isClosed = async (move: Move): Promise<boolean> => this.#diskOf(move)?.closed === move.id;
  hasWriter = (move: Move): boolean => this.#host.guests.some(({ volume }) => volume === idOf(move));

  async isComplete(move: Move, signal: AbortSignal): Promise<boolean> {
    return (await this.#reach(move, signal)).host.disks.get(idOf(move))?.complete === move.id;
  }

  async send(move: Move, { isLast, onProgress }: Pass, signal: AbortSignal): Promise<void> {
    const listener = await this.#reach(move, signal);
    const own = this.#dataOf(move);
    const { scene } = this.#parts;
    const { disks, machine } = listener.host;
    const copy = disks.get(idOf(move)) ?? { history: null, writes: 0, incoming: null, filling: move.id };
    if (copy.filling !== move.id || copy.complete === move.id) throw new Error("the node has other data of the volume");
    disks.set(idOf(move), copy);
    machine.volumes.add(idOf(move));
    const { history, writes } = own;
    for (const guest of this.#host.guests) guest.write();
    this.#parts.onStage(move.id, isLast ? "lastPass" : "pass");
    onProgress({ stage: "copy", totalBytes: 2 ** 30, remainingBytes: 2 ** 29, bytesPerSecond: 2 ** 27 });
    await this.#wait(isLast ? 200 : 1_000);
    if ((await this.#reach(move, signal)) !== listener) throw new Error("the connection broke off");
    const isFlipped = isLast && scene.hasFaults && this.#draw.chance(this.#parts.plan.stageFaults / 2);
    if (isFlipped) scene.count("flippedBytes");
    Object.assign(copy, { history, writes: isFlipped ? -1 : writes }, isLast && { complete: move.id });
    if (isLast) listener.onComplete();
  }

  setClosed(move: Move, isClosed: boolean): Promise<void> {
    return this.#process.write(() => {
      const disk = this.#diskOf(move);
      if (disk !== undefined && (isClosed || disk.closed === move.id)) disk.closed = isClosed ? move.id : undefined;
    });
  }

  async receive(move: Move, onListening: (endpoint: MoveEndpoint) => void, signal: AbortSignal): Promise<void> {
    await this.#wait(2);
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const { listeners } = this.#parts;
    const listener = { host: this.#host, onComplete: () => void this.#process.clock.after(1, resolve) };
    const end = (): void => void (listeners.get(move.id) === listener && listeners.delete(move.id));
    listeners.set(move.id, listener);
    this.#host.machine.simHost.process?.onDeath(end);
    signal.addEventListener("abort", () => [end(), reject(signal.reason)]);
    onListening({ host: "192.0.2.1", port: 1 + this.#draw.below(3) });
    if (this.#diskOf(move)?.complete === move.id) resolve();
    await promise;
  }

  adopt(move: Move): Promise<void> {
    return this.#process.write(() => {
      const disk = this.#diskOf(move);
      if (disk?.filling === move.id) disk.filling = undefined;
    });
  }

  async readAdopted(move: Move): Promise<string | null> {
    const disk = this.#diskOf(move);
    return disk?.complete === move.id && disk.filling === undefined ? (disk.sealed ?? null) : null;
  }

  async seal(move: Move, _role: MoveRole, signal: AbortSignal): Promise<string> {
    await this.#wait(50);
    signal.throwIfAborted();
    this.#parts.onStage(move.id, "sealed");
    return (this.#dataOf(move).sealed = digestOf(this.#dataOf(move)));
  }

  async verify(move: Move, role: MoveRole): Promise<string> {
    await this.#wait(2_000);
    const disk = this.#dataOf(move);
    this.#parts.verifications.add(`${move.id} ${role}`);
    return role === "source" ? digestOf(disk) : (disk.sealed ?? "");
  }

  discard(move: Move, role: MoveRole): Promise<void> {
    return this.#process.write(() => {
      if (this.#diskOf(move)?.[role === "source" ? "closed" : "filling"] !== move.id) return;
      if (role === "source") this.#parts.beforeDiscard(move.id, idOf(move));
      this.#host.deleteDisk(idOf(move));
    });
  }

  #diskOf = (move: Move): Disk | undefined => this.#host.disks.get(idOf(move));

  #dataOf(move: Move): Disk {
    const disk = this.#diskOf(move);
    if (disk === undefined) throw new Error(`the data of ${idOf(move)} is missing`);
    return disk;
  }

  async #reach(move: Move, signal: AbortSignal): Promise<Listener> {
    await this.#wait(3);
    signal.throwIfAborted();
    const listener = this.#parts.listeners.get(move.id);
    const { now } = this.#parts.scene.cluster.world;
    const isAway = ({ machine: { simHost } }: Hypervisor): boolean =>
      simHost.process?.paused !== false || Math.max(simHost.cutUntil.in, simHost.cutUntil.out) > now;
    if (listener === undefined || [listener.host, this.#host].some(isAway)) throw new Unreachable("the target does not answer");
    return listener;
  }

  #wait(meanMs: number): Promise<void> {
    return new Promise((resume) => this.#process.clock.after(this.#draw.around(meanMs), resume));
  }
}

/** Does for volumes' migrations what needs a real node: drivers, child processes, connections and QEMU's monitor. */
import { hash } from "node:crypto";
import type { Duplex } from "node:stream";
import type { MoveEndpoint, MoveRole } from "@aether/core/internal/migration/volume/protocol";
import { isShared, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import type { Comparison } from "../../workloads/migration/comparison.ts";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { endDiskCopy, type MachineDisk } from "../../workloads/runtime/vm/disk-copy.ts";
import { driveOf } from "../../workloads/runtime/vm/disks.ts";
import { migrationMonitor } from "../../workloads/runtime/vm/incoming.ts";
import { listDrives, withMonitor } from "../../workloads/runtime/vm/monitor.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { volumeIdsOf } from "../../workloads/tasks/view.ts";
import { mayBeInMemory } from "../drivers/in-memory.ts";
import { notePromotion } from "../drivers/promotion-note.ts";
import type { VolumeSources } from "../volumes/volumes.ts";
import { Links, readLine, writeLine, type LinkPorts } from "./links.ts";
import { endMirroring, mirrorDisk, sealDisks, type Mirroring, type OpenImage } from "./mirror.ts";
import type { Copier, Move, Pass } from "./ports.ts";
import { Receiver, type Answer, type Request } from "./receiver.ts";
import { Site, syncContent, type Content } from "./site.ts";
import { measureTree, sendContent } from "./transfer.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

export interface CopierPorts extends VolumeSources, LinkPorts {
  readonly launcher: Pick<Launcher, "runFolder" | "runs">;
  readonly tasks: () => readonly Task[];
}

/** Files' times are coarse, and a file server's clock may differ. */
const unsettledMs = 2_000;
const monitorMs = 60_000;

export class NodeCopier implements Copier {
  readonly links: Links;
  readonly #ports: CopierPorts;
  /** By migration: when this process began its last whole pass, and what it has found of a mirror. */
  readonly #passes = new Map<string, number>();
  readonly #mirrors = new Map<string, Pick<Mirroring, "from" | "to"> & { readonly compared: Comparison }>();

  constructor(ports: CopierPorts) {
    this.#ports = ports;
    this.links = new Links(ports);
  }

  isComplete = async (move: Move, signal: AbortSignal): Promise<boolean> =>
    (await this.#request(move, { t: "ask" }, signal)).isComplete === true;

  async send(move: Move, { isLast, onProgress }: Pass, signal: AbortSignal): Promise<void> {
    const sites = await this.#sites(move, "source");
    const before = this.#passes.get(move.id);
    const settledAt = Date.now() - unsettledMs;
    if (before === undefined) for (const site of sites) await this.#sendSnapshots(move, site, onProgress, signal);
    const contents = await Promise.all(sites.map((site) => site.content()));
    const inMemory = await Promise.all(contents.flatMap(({ shape, path }) => (shape === "tree" ? mayBeInMemory(path) : [])));
    // Where times tell nothing, the next pass compares every file.
    const since = inMemory.includes(true) ? 0 : settledAt;
    // From now on a write through a mapping gives its file a new time.
    if (!isLast) await Promise.all(contents.map((content) => syncContent(content, signal)));
    const sizes = await Promise.all(
      contents.map(async (each) => (each.shape === "disk" ? each.bytes : measureTree(each.path, before, signal))),
    );
    const totalBytes = sizes.reduce((sum, size) => sum + size, 0);
    const began = performance.now();
    let leftBytes = totalBytes;
    let allSent = 0;
    for (const [at, content] of contents.entries()) {
      const { shape, bytes } = content;
      const size = sizes[at] ?? 0;
      const sentBefore = allSent;
      const request = {
        t: "copy",
        volume: move.volumes[at]?.id ?? "",
        shape,
        bytes,
        since,
        isResumed: before === undefined,
      } as const;
      const sendBytes = (connection: Duplex, { heldBytes = 0 }: Answer, over: AbortSignal): Promise<void> =>
        sendContent(content, {
          connection,
          signal: over,
          bytesPerSecond: move.bytesPerSecond,
          onProgress(sentBytes, offset = heldBytes + sentBytes) {
            allSent = sentBefore + sentBytes;
            const bytesPerSecond = Math.round(allSent / Math.max(1, (performance.now() - began) / 1_000));
            onProgress({ stage: "copy", totalBytes, remainingBytes: leftBytes - Math.min(size, offset), bytesPerSecond });
          },
        }).catch((error: unknown) => this.#withTargetsFault(move, error, signal));
      await this.#request(move, request, signal, sendBytes);
      leftBytes -= size;
    }
    onProgress({ stage: "checksums", totalBytes, remainingBytes: 0, bytesPerSecond: 0 });
    const digests = isLast ? [] : sites.map((site) => site.digest(since, signal));
    await Promise.all([this.#request(move, { t: "end", isLast }, signal), ...digests]);
    this.#passes.set(move.id, settledAt);
  }

  async setClosed(move: Move, isClosed: boolean): Promise<void> {
    for (const site of await this.#sites(move, "source")) await site.setClosed(isClosed);
  }

  isClosed = async (move: Move): Promise<boolean> => (await (await this.#sites(move, "source"))[0]?.has("closed")) === true;
  hasWriter = (move: Move): boolean => this.#writerOf(move) !== undefined;

  async receive(move: Move, onListening: (endpoint: MoveEndpoint) => void, signal: AbortSignal): Promise<void> {
    const sites = await this.#sites(move, "target");
    const isComplete = (await sites[0]?.has("complete")) === true;
    signal.throwIfAborted();
    const receiver = new Receiver(move.id, sites, isComplete, signal);
    onListening(await this.links.listen(move, receiver.take, signal));
    await receiver.completed;
  }

  async adopt(move: Move): Promise<void> {
    for (const site of await this.#sites(move, "target")) {
      if (move.commit === null || !(await site.has("filling"))) continue;
      // A recovery may lose the migration, and the row would then name a node with stale data.
      if (!isShared(site.volume.to.driver)) await notePromotion(this.#ports.dataDir, site.volume.id, move.commit.epoch);
      await site.notes.set("filling", null);
    }
  }

  async readAdopted(move: Move): Promise<string | null> {
    const sites = await this.#sites(move, "target");
    const digests = await this.#notedDigests(move, sites);
    const isFilling = await Promise.all(sites.map((site) => site.has("filling")));
    return digests.includes(undefined) || !isFilling.includes(false) ? null : combine(digests);
  }

  async seal(move: Move, role: MoveRole, signal: AbortSignal): Promise<string> {
    const digests: string[] = [];
    for (const site of await this.#sites(move, role)) {
      digests.push(await site.seal(signal));
      if (role === "target") await site.notes.set("sealed", `${move.id}.${digests.at(-1)}`);
    }
    return combine(digests);
  }

  async verify(move: Move, role: MoveRole, signal: AbortSignal): Promise<string> {
    const sites = await this.#sites(move, role);
    const digests = [...(await this.#notedDigests(move, sites))];
    for (const [at, site] of sites.entries()) digests[at] = (await site.verify(signal)) ?? digests[at];
    return combine(digests);
  }

  async discard(move: Move, role: MoveRole): Promise<void> {
    for (const site of await this.#sites(move, role)) await site.discard();
  }

  async tidy(move: Move, role: MoveRole): Promise<void> {
    if (role === "source") [this.#passes, this.#mirrors].forEach((known) => known.delete(move.id));
    for (const site of await this.#sites(move, role)) await site.tidy();
  }

  async mirror(move: Move, onProgress: Pass["onProgress"], signal: AbortSignal): Promise<void> {
    const [source] = await this.#sites(move, "source");
    const [target] = await this.#sites(move, "target");
    const task = this.#machineOf(move);
    if (source === undefined || target === undefined) throw new Error("the migration has no volume");
    const runFolder = this.#ports.launcher.runFolder(task);
    const volume = task.template.volumes.find((entry) => volumeIdOf(task.workload, task.slot, entry) === target.volume.id);
    const at = { runFolder, drive: driveOf(task, volume?.name), bytesPerSecond: move.bytesPerSecond };
    const from = isImage(source.volume.from.driver) ? await findOpenImage(at, signal) : await source.content();
    if (from.shape === "tree") throw new Error("the volume holds more than the machine's disk; add --cold");
    const [snapshot] = await source.listSnapshots();
    if (snapshot !== undefined) throw new Error(`a mirror would lose the snapshot ${snapshot}; add --cold`);
    const to = await target.prepare({ shape: "disk", bytes: from.bytes });
    await endDiskCopy(runFolder);
    const compared = await withMonitor(runFolder, migrationMonitor, signal, (monitor) =>
      mirrorDisk({ migration: move.id, monitor, from, to, signal }, at, onProgress),
    );
    this.#mirrors.set(move.id, { from, to, compared });
  }

  async sealMirror(move: Move, signal: AbortSignal): Promise<Record<MoveRole, string>> {
    const known = this.#mirrors.get(move.id);
    const [target] = await this.#sites(move, "target");
    if (known === undefined) throw new Error("the disks have not been compared");
    const sealed = await withMonitor(this.#ports.launcher.runFolder(this.#machineOf(move)), migrationMonitor, signal, (monitor) =>
      sealDisks({ migration: move.id, monitor, signal, ...known }, known.compared),
    );
    await target?.notes.set("sealed", `${move.id}.${sealed.target}`);
    return { source: combine([sealed.source]), target: combine([sealed.target]) };
  }

  async endMirror(move: Move, role: MoveRole): Promise<void> {
    const task = this.#writerOf(move);
    if (task === undefined) return;
    const runFolder = this.#ports.launcher.runFolder(task);
    const signal = AbortSignal.timeout(monitorMs);
    await withMonitor(runFolder, migrationMonitor, signal, (monitor) => endMirroring(monitor, move.id, role));
  }

  /**
   * Replays the snapshots that the target lacks, the oldest first: each is sent like a pass, and the target then takes a snapshot of its copy.
   * So they share their blocks there too, and any driver can take those of any other.
   */
  async #sendSnapshots(move: Move, site: Site, onProgress: Pass["onProgress"], signal: AbortSignal): Promise<void> {
    const volume = site.volume.id;
    const names = await site.listSnapshots();
    if (names.length === 0) return;
    const { snapshots: taken = [] } = await this.#request(move, { t: "ask", volume }, signal);
    const sendOne = async (name: string, content: Content, digest: string): Promise<void> => {
      const { shape, bytes, path } = content;
      const totalBytes = shape === "disk" ? bytes : await measureTree(path, undefined, signal);
      const began = performance.now();
      const report = (sentBytes: number, offset = sentBytes): void => {
        const bytesPerSecond = Math.round(sentBytes / Math.max(1, (performance.now() - began) / 1_000));
        onProgress({ stage: "copy", totalBytes, remainingBytes: Math.max(0, totalBytes - offset), bytesPerSecond });
      };
      // `since: 0` has the next copy compare every file, since files of two snapshots may differ at the same size and time.
      await this.#request(
        move,
        { t: "copy", volume, shape, bytes, since: 0, isResumed: false },
        signal,
        (connection, _answer, over) =>
          sendContent(content, { connection, signal: over, bytesPerSecond: move.bytesPerSecond, onProgress: report }).catch(
            (error: unknown) => this.#withTargetsFault(move, error, signal),
          ),
      );
      await this.#request(move, { t: "snapshot", volume, name, digest }, signal);
    };
    for (const name of names.filter((each) => !taken.includes(each)))
      await site.readSnapshot(name, (content, digest) => sendOne(name, content, digest), signal);
  }

  #sites = (move: Move, role: MoveRole): Promise<readonly Site[]> =>
    Promise.all(move.volumes.map((volume) => Site.open(this.#ports, move, role, volume)));

  #notedDigests = ({ id }: Move, sites: readonly Site[]): Promise<readonly (string | undefined)[]> =>
    Promise.all(
      sites.map(async ({ notes }) => (await notes.values("sealed")).find((each) => each.startsWith(id))?.slice(id.length + 1)),
    );

  #writerOf = ({ volumes }: Move): Task | undefined =>
    this.#ports
      .tasks()
      .find((task) => volumes.some(({ id }) => volumeIdsOf(task).includes(id)) && this.#ports.launcher.runs(task));

  #machineOf(move: Move): Task {
    const task = this.#writerOf(move);
    if (task === undefined) throw new Error("the machine does not run");
    return task;
  }

  /** One connection. `use` gets it after the answer. */
  async #request(
    move: Move,
    request: Request,
    outer: AbortSignal,
    use?: (connection: Duplex, answer: Answer, signal: AbortSignal) => Promise<void>,
  ): Promise<Answer> {
    const over = new AbortController();
    const signal = AbortSignal.any([outer, over.signal]);
    try {
      const connection = await this.links.dial(move, signal);
      writeLine(connection, request);
      const answer = JSON.parse(await readLine(connection, signal)) as Answer;
      if (answer.refusal !== undefined) throw new Error(`${move.target.node}: ${answer.refusal}`);
      await use?.(connection, answer, signal);
      return answer;
    } finally {
      over.abort();
    }
  }

  /** A sender sees only that its connection has ended. The target knows that its disk is full. */
  async #withTargetsFault(move: Move, error: unknown, signal: AbortSignal): Promise<never> {
    const { fault = "" } = await this.#request(move, { t: "ask" }, signal);
    throw fault === "" ? error : new Error(`on ${move.target.node} ${fault}; on ${move.source.node} ${reasonOf(error)}`);
  }
}

async function findOpenImage({ runFolder, drive }: MachineDisk, signal: AbortSignal): Promise<OpenImage> {
  const open = (await withMonitor(runFolder, migrationMonitor, signal, listDrives)).find(({ id }) => id === drive);
  if (open === undefined) throw new Error(`the machine has no drive ${drive}`);
  return { shape: "image", runFolder, bytes: open.bytes };
}

const combine = (digests: readonly (string | undefined)[]): string => hash("sha256", digests.join());

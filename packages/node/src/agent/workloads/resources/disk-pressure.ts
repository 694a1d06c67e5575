/**
 * Keeps an instance from filling a disk that others share. A folder may have no limit, so the agent acts when room runs out, as a kubelet does.
 *
 * Invariant: only a tenant that holds a real share of that disk beyond its reservations loses an instance.
 * A disk that others have filled stops nothing. The operators' own workloads count only with their folder volumes, and only in two cases:
 * - They are about to end a member. It exits at its first failed write, and without a quorum nobody could remove the volume.
 * - The volume is using up the last room of other instances' volumes or, with `[volumes] protect_disk`, of the host.
 *
 * A volume without a size counts with what it has taken since the disk last had room.
 */
import { stat, statfs } from "node:fs/promises";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { volumeFolder } from "../../storage/drivers/folder.ts";
import { hasDisk } from "../../storage/drivers/limited-folder.ts";
import { waysToRoom, type VolumeFigures } from "../../storage/volumes/limits.ts";
import { measureFolders } from "../bid/meter.ts";
import type { Task } from "../runtime/runtime.ts";
import type { StopCause } from "../tasks/ports.ts";
import { isInNodeFolder, isPlainFolder } from "@aether/core/internal/workloads/spec/drivers";

/** Shares of the file system: it is under pressure with less than `free`, and a tenant is to blame from `excess` on. */
const share = { free: 0.05, excess: 0.01 };
/** A member, or the volume of another instance, is in danger with less than this free, if the disk is under pressure too. */
const dangerBytes = 2 ** 30;
/** The pause between two checks shrinks with the free space, so that a writer of 1 GiB/s takes at most a quarter of that meanwhile. */
const pause = { msPerFreeGiB: 250, msMin: 250, msMax: 5_000 };

/** Folders that share one reservation. */
interface Allowance {
  readonly folders: readonly string[];
  readonly bytes: number;
}

interface Excess {
  /** The device of the file system. */
  readonly disk: number;
  readonly excessBytes: number;
  readonly share: number;
  readonly diskBytes: number;
  readonly freeBytes: number;
}

type VolumeAllowance = Allowance & { readonly id: string; readonly name: string; readonly hasSize: boolean };

interface Eviction {
  readonly task: Task;
  readonly why: string;
  /** A volume outlives the run, so the task waits for room. Its other files are deleted with it. */
  readonly isForVolume: boolean;
}

export const isWatched = ({ tenant, template }: Task): boolean => tenant !== null || template.volumes.length > 0;

export class DiskPressure {
  #freeBytes = Infinity;
  readonly #dataDir: string;
  readonly #foldersOf: (task: Task) => Promise<readonly string[]>;
  readonly #figures: VolumeFigures;
  /** What each volume held when the disk last had room. */
  #heldWithRoom = new Map<string, number>();
  readonly #memberFolder: string | undefined;
  readonly #protectsDisk: () => boolean;
  /** For each of the operators' volumes that is beyond its size on a disk under pressure: the least that it has held since. */
  readonly #baselines = new Map<string, { readonly volume: VolumeAllowance; readonly heldBytes: number }>();

  /** `foldersOf`: where a task writes, apart from its volumes. */
  constructor(
    dataDir: string,
    foldersOf: (task: Task) => Promise<readonly string[]>,
    figures: VolumeFigures,
    memberFolder?: string,
    protectsDisk = (): boolean => false,
  ) {
    this.#protectsDisk = protectsDisk;
    this.#dataDir = dataDir;
    this.#foldersOf = foldersOf;
    this.#figures = figures;
    this.#memberFolder = memberFolder;
  }

  /** How long to wait before the next `findEvictions`. */
  nextPauseMs = (): number => pauseMsWith(this.#freeBytes);

  async findEvictions(running: readonly Task[]): Promise<readonly Eviction[]> {
    const { bavail, blocks, bsize } = await statfs(this.#dataDir);
    this.#freeBytes = bavail * bsize;
    if (bavail >= share.free * blocks) {
      const ids = running.flatMap((task) => this.#volumesOf(task)).map(({ id }) => id);
      this.#heldWithRoom = new Map(ids.map((id) => [id, this.#figures.measuredBytes(id) ?? 0]));
    }
    const largest = await this.#findLargest(running);
    return [...largest, ...(await this.#findRunaway(running))];
  }

  /** For each tenant that is to blame for a disk, its task with the largest excess there. */
  async #findLargest(running: readonly Task[]): Promise<readonly Eviction[]> {
    const allowances = [];
    for (const task of running.filter(({ tenant }) => tenant !== null)) {
      const own = { folders: await this.#foldersOf(task), bytes: task.template.resources.diskBytes };
      allowances.push(...[own, ...this.#volumesOf(task)].map((allowance) => ({ ...allowance, task })));
    }
    const ofOperators = (await this.#isMemberInDanger()) ? running.filter(({ tenant }) => tenant === null) : [];
    for (const task of ofOperators) allowances.push(...this.#volumesOf(task).map((allowance) => ({ ...allowance, task })));
    const largestFirst = (await measureExcesses(allowances)).toSorted((a, b) => b.excessBytes - a.excessBytes);
    return [...Map.groupBy(largestFirst, ({ task, disk }) => `${task.tenant} ${disk}`).values()]
      .filter((ofTenant) => ofTenant.reduce((sum, excess) => sum + excess.share, 0) >= share.excess)
      .flatMap((ofTenant) => ofTenant.slice(0, 1))
      .map((excess) => ({
        task: excess.task,
        why: `${describe("it has", excess.excessBytes)} its reservations`,
        isForVolume: "id" in excess,
      }));
  }

  /** The task of the operators that is using up the room of its neighbours or its host. */
  async #findRunaway(running: readonly Task[]): Promise<readonly Eviction[]> {
    if (await this.#isMemberInDanger()) return [];
    const watched = running.filter((task) => task.tenant === null && (this.#protectsDisk() || hasNeighbour(task, running)));
    const volumes = watched.flatMap((task) => this.#volumesOf(task));
    // A stopped instance keeps its baseline, so that it is refused until there is room.
    const known = Array.from(this.#baselines.values(), ({ volume }) => volume);
    const excesses = await measureExcesses([...new Map([...known, ...volumes].map((volume) => [volume.id, volume])).values()]);
    this.#updateBaselines(excesses);
    for (const excess of excesses.filter((each) => this.#isRunaway(each))) {
      const task = watched.find((each) => this.#volumesOf(each).some(({ id }) => id === excess.id));
      if (task !== undefined) return [{ task, why: describeVolume(excess), isForVolume: true }];
    }
    return [];
  }

  #updateBaselines(excesses: readonly (VolumeAllowance & Excess)[]): void {
    const before = new Map(this.#baselines);
    this.#baselines.clear();
    for (const volume of excesses) {
      const heldBytes = Math.min(heldBytesOf(volume), before.get(volume.id)?.heldBytes ?? Infinity);
      this.#baselines.set(volume.id, { volume, heldBytes });
    }
  }

  /** Under pressure it has taken a real share, and more than is left. To stop a volume that hardly grows would help nobody. */
  #isRunaway(volume: VolumeAllowance & Excess): boolean {
    const takenBytes = heldBytesOf(volume) - (this.#baselines.get(volume.id)?.heldBytes ?? Infinity);
    return volume.freeBytes < dangerBytes && takenBytes > volume.freeBytes && takenBytes >= share.excess * volume.diskBytes;
  }

  /** A volume outlives an eviction, and the next instance would go on filling the disk. */
  async findRefusal(assignment: Assignment, listRunning: () => readonly Task[]): Promise<string | null> {
    const isLikeTenant = assignment.tenant !== null || (await this.#isMemberInDanger());
    const excesses = await measureExcesses(
      this.#volumesOf(assignment).filter(({ id }) => isLikeTenant || this.#baselines.has(id)),
    );
    const endangersOthers = (excess: VolumeAllowance & Excess) =>
      this.#isRunaway(excess) && (this.#protectsDisk() || hasNeighbour(assignment, listRunning()));
    const volume = excesses.find((excess) => (isLikeTenant ? excess.share >= share.excess : endangersOthers(excess)));
    if (volume === undefined) return null;
    return `${describeVolume(volume)}; ${waysToRoom(volume.hasSize)}`;
  }

  async #isMemberInDanger(): Promise<boolean> {
    if (this.#memberFolder === undefined) return false;
    const reads = Promise.all([stat(this.#dataDir), stat(this.#memberFolder), statfs(this.#dataDir)]);
    const [own, member, room] = await reads.catch(() => []);
    return room !== undefined && own?.dev === member?.dev && room.bavail * room.bsize < dangerBytes;
  }

  #volumesOf({ workload, slot, template }: Assignment): readonly VolumeAllowance[] {
    return template.volumes
      .filter((volume) => isPlainFolder(volume.driver) && !isReader(volume))
      .flatMap((volume) => {
        const id = volumeIdOf(workload, slot, volume);
        const folder = volumeFolder(this.#dataDir, id);
        // A volume with a disk of its own takes nothing beyond that.
        if (hasDisk(folder)) return [];
        // A task keeps its template when its volume grows.
        const sizeBytes = Math.max(volume.sizeBytes, this.#figures.orderOf(id)?.sizeBytes ?? 0);
        const hasSize = sizeBytes > 0;
        return {
          id,
          name: volume.name,
          hasSize,
          bytes: hasSize ? sizeBytes : (this.#heldWithRoom.get(id) ?? 0),
          folders: [folder],
        };
      });
  }
}

export const pauseMsWith = (freeBytes: number): number =>
  Math.min(pause.msMax, Math.max(pause.msMin, (pause.msPerFreeGiB * freeBytes) / 2 ** 30));

const heldBytesOf = ({ bytes, excessBytes }: Allowance & Excess): number => bytes + excessBytes;

/** Whether another instance writes to a volume in the agent's data folder. */
const hasNeighbour = ({ workload, slot }: Assignment, running: readonly Task[]): boolean =>
  running
    .filter((other) => other.workload !== workload || other.slot !== slot)
    .flatMap(({ template }) => template.volumes)
    .some((volume) => isInNodeFolder(volume.driver) && volume.location === undefined && !isReader(volume));

const describe = (subject: string, bytes: number): string =>
  `the node's disk is nearly full, and ${subject} ${Math.ceil(bytes / 2 ** 20)} MiB more than`;

const describeVolume = ({ name, hasSize, excessBytes }: VolumeAllowance & Excess): string =>
  `${describe(`its volume ${name} has`, excessBytes)} ${hasSize ? "its size" : "when there was room"}`;

/** One walk for all. Nothing is walked on a disk that has room. */
async function measureExcesses<A extends Allowance>(allowances: readonly A[]): Promise<readonly (A & Excess)[]> {
  const pressed = [];
  for (const allowance of allowances) {
    const [first = ""] = allowance.folders;
    const [room, found] = await Promise.all([statfs(first), stat(first)]).catch(() => []);
    if (room !== undefined && found !== undefined && room.bavail < share.free * room.blocks)
      pressed.push({ allowance, disk: found.dev, diskBytes: room.blocks * room.bsize, freeBytes: room.bavail * room.bsize });
  }
  const sizes = await measureFolders([...new Set(pressed.flatMap(({ allowance }) => allowance.folders))]);
  return pressed.flatMap(({ allowance, disk, diskBytes, freeBytes }) => {
    const excessBytes = allowance.folders.reduce((sum, folder) => sum + (sizes.get(folder) ?? 0), 0) - allowance.bytes;
    return excessBytes > 0 ? { ...allowance, disk, excessBytes, share: excessBytes / diskBytes, diskBytes, freeBytes } : [];
  });
}

export function overReservation(bytes: number): StopCause {
  return {
    why: "evicted",
    message: `it has written ${Math.ceil(bytes / 2 ** 20)} MiB, more than its disk reservation`,
    tag: "disk",
  };
}

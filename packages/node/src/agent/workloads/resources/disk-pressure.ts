/**
 * Keeps a tenant from filling a disk that others share. Folders have no quota, so the agent acts when room runs out, as a kubelet does.
 *
 * Invariant: only a tenant that holds a real share of that disk beyond its reservations loses an instance.
 * A disk that others have filled stops nothing. The operators' own workloads count like a tenant only with their folder volumes, and only when
 * these are about to end a member: it exits at its first failed write, and without a quorum nobody could remove the volume.
 */
import { stat, statfs } from "node:fs/promises";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { volumeFolder } from "../../storage/drivers/folder.ts";
import { measureFolders } from "../bid/meter.ts";
import type { Task } from "../runtime/runtime.ts";

/** Shares of the file system: it is under pressure with less than `free`, and a tenant is to blame from `excess` on. */
const share = { free: 0.05, excess: 0.01 };
/** A member's disk is in danger with less than this free, if it is under pressure too. */
const memberReserveBytes = 2 ** 30;

/** Folders that share one reservation. */
interface Allowance {
  readonly folders: readonly string[];
  readonly bytes: number;
}

interface Excess {
  /** The device of the file system. */
  readonly disk: number;
  readonly bytes: number;
  readonly share: number;
}

export class DiskPressure {
  readonly #dataDir: string;
  readonly #foldersOf: (task: Task) => Promise<readonly string[]>;
  readonly #memberFolder: string | undefined;

  /** `foldersOf`: where a task writes, apart from its volumes. */
  constructor(dataDir: string, foldersOf: (task: Task) => Promise<readonly string[]>, memberFolder?: string) {
    this.#dataDir = dataDir;
    this.#foldersOf = foldersOf;
    this.#memberFolder = memberFolder;
  }

  /** For each tenant that is to blame for a disk, its task with the largest excess there. */
  async findEvictions(running: readonly Task[]): Promise<readonly { readonly task: Task; readonly why: string }[]> {
    const allowances = [];
    for (const task of running.filter(({ tenant }) => tenant !== null)) {
      const own = { folders: await this.#foldersOf(task), bytes: task.template.resources.diskBytes };
      allowances.push(...[own, ...this.#volumesOf(task)].map((allowance) => ({ ...allowance, task })));
    }
    const ofOperators = (await this.#isMemberInDanger()) ? running.filter(({ tenant }) => tenant === null) : [];
    for (const task of ofOperators) allowances.push(...this.#volumesOf(task).map((allowance) => ({ ...allowance, task })));
    const largestFirst = (await measureExcesses(allowances)).toSorted((a, b) => b.bytes - a.bytes);
    return [...Map.groupBy(largestFirst, ({ task, disk }) => `${task.tenant} ${disk}`).values()]
      .filter((ofTenant) => ofTenant.reduce((sum, excess) => sum + excess.share, 0) >= share.excess)
      .flatMap((ofTenant) => ofTenant.slice(0, 1))
      .map(({ task, bytes }) => ({ task, why: `${describe("it has", bytes)} its reservations` }));
  }

  /** A volume outlives an eviction, and the next instance would go on filling the disk. */
  async findRefusal(assignment: Assignment): Promise<string | null> {
    const isExempt = assignment.tenant === null && !(await this.#isMemberInDanger());
    const excesses = await measureExcesses(isExempt ? [] : this.#volumesOf(assignment));
    const volume = excesses.find((excess) => excess.share >= share.excess);
    if (volume === undefined) return null;
    return `${describe(`volume ${volume.id} has`, volume.bytes)} its size; free room on the node, or raise the size`;
  }

  async #isMemberInDanger(): Promise<boolean> {
    if (this.#memberFolder === undefined) return false;
    const reads = Promise.all([stat(this.#dataDir), stat(this.#memberFolder), statfs(this.#dataDir)]);
    const [own, member, room] = await reads.catch(() => []);
    return room !== undefined && own?.dev === member?.dev && room.bavail * room.bsize < memberReserveBytes;
  }

  #volumesOf({ workload, slot, template }: Assignment): readonly (Allowance & { readonly id: string })[] {
    return template.volumes
      .filter((volume) => volume.driver === "folder" && !isReader(volume))
      .map((volume) => ({ id: volumeIdOf(workload, slot, volume), bytes: volume.sizeBytes }))
      .map((volume) => ({ ...volume, folders: [volumeFolder(this.#dataDir, volume.id)] }));
  }
}

const describe = (subject: string, bytes: number): string =>
  `the node's disk is nearly full, and ${subject} ${Math.ceil(bytes / 2 ** 20)} MiB more than`;

/** One walk for all. Nothing is walked on a disk that has room. */
async function measureExcesses<A extends Allowance>(allowances: readonly A[]): Promise<readonly (A & Excess)[]> {
  const pressed = [];
  for (const allowance of allowances) {
    const [first = ""] = allowance.folders;
    const [room, found] = await Promise.all([statfs(first), stat(first)]).catch(() => []);
    if (room !== undefined && found !== undefined && room.bavail < share.free * room.blocks)
      pressed.push({ allowance, disk: found.dev, diskBytes: room.blocks * room.bsize });
  }
  const sizes = await measureFolders([...new Set(pressed.flatMap(({ allowance }) => allowance.folders))]);
  return pressed.flatMap(({ allowance, disk, diskBytes }) => {
    const bytes = allowance.folders.reduce((sum, folder) => sum + (sizes.get(folder) ?? 0), 0) - allowance.bytes;
    return bytes > 0 ? { ...allowance, disk, bytes, share: bytes / diskBytes } : [];
  });
}

/** Aether's volumes as CSI sees them. */
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { ifFound, type Aether } from "../../aether/client.ts";
import { CsiError, type CapacityRange, type Topology } from "../protocol/messages.ts";
import { isVolumeId, topologyKeys } from "../protocol/names.ts";

const MiB = 2 ** 20;
/** ext4 has no journal on less. */
const sizes = { least: 16 * MiB, usual: 1_024 * MiB, most: 2 ** 50 };
/** The leader asks a node for its bid every 2 s, and a busy node can miss one. */
const delayPatienceMs = 6_000;

/** Also one that is being deleted. */
export const readVolume = async (aether: Aether, id: string): Promise<VolumeShown | undefined> =>
  isVolumeId(id) ? ifFound(aether.workloads.volume(id)) : undefined;

export async function requireVolume(aether: Aether, id: string): Promise<VolumeShown> {
  const volume = await readVolume(aether, id);
  if (volume === undefined || volume.deleting) throw new CsiError("NOT_FOUND", `there is no volume ${id}`);
  return volume;
}

/** Empty, which means anywhere, for a shared volume and for one that goes to the node of its first machine. */
export const topologyOf = ({ node, driver }: VolumeShown): readonly Topology[] =>
  node === "" || isShared(driver) ? [] : [{ segments: { [topologyKeys.node]: node } }];

/** The least size in the range, in whole MiB, that has at least `leastBytes`. */
export function chooseSize(range: CapacityRange | null, leastBytes = 0): number {
  const { requiredBytes = 0, limitBytes = 0 } = range ?? {};
  if (requiredBytes < 0 || limitBytes < 0) throw new CsiError("INVALID_ARGUMENT", "a size is negative");
  const most = Math.min(limitBytes || Infinity, sizes.most);
  const asked = requiredBytes || leastBytes || Math.min(sizes.usual, Math.floor(most / MiB) * MiB);
  const size = Math.ceil(Math.max(asked, leastBytes, sizes.least) / MiB) * MiB;
  if (size > most) throw new CsiError("OUT_OF_RANGE", `the volume would have ${size} bytes, and may have at most ${most}`);
  return size;
}

export const isInRange = (sizeBytes: number, range: CapacityRange | null): boolean =>
  sizeBytes >= (range?.requiredBytes ?? 0) && sizeBytes <= (range?.limitBytes || Infinity);

/** Gives a function that is shown the volume again and again, and returns why it gets no room once that has lasted. */
export function watchDelay(): (volume: VolumeShown) => string | undefined {
  let since: number | undefined;
  return ({ standalone }) => {
    const delay = standalone?.delay ?? undefined;
    since = delay === undefined ? undefined : (since ?? performance.now());
    return since !== undefined && performance.now() - since >= delayPatienceMs ? delay : undefined;
  };
}

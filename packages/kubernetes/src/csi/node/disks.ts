/** The disks of this machine. Their names follow the order in which they came, so a volume is found only by its serial. */
import { readdir, readFile } from "node:fs/promises";
import { serialOf } from "@aether/core/internal/workloads/placement/machine-record";
import { until } from "../protocol/calls.ts";
import { CsiError } from "../protocol/messages.ts";
import { isVolumeId } from "../protocol/names.ts";

export interface Disk {
  readonly volume: string;
  /** Such as "vdc". */
  readonly name: string;
  readonly path: string;
  /** "MAJOR:MINOR". */
  readonly device: string;
  readonly bytes: number;
}

/** The kernel hears of a disk, or of its new size, a moment after Aether has reported it. */
const arrivalMs = 30_000;

const readAttribute = async (name: string, attribute: string): Promise<string> =>
  (await readFile(`/sys/block/${name}/${attribute}`, "utf8")).trim();

export async function findDisk(volume: string): Promise<Disk | undefined> {
  const names = isVolumeId(volume) ? await readdir("/sys/block") : [];
  const serials = await Promise.all(names.map((name) => readAttribute(name, "serial").catch(() => "")));
  const [name, other] = names.filter((_, at) => serials[at] === serialOf(volume));
  if (name === undefined) return undefined;
  if (other !== undefined) throw new CsiError("FAILED_PRECONDITION", `${name} and ${other} both have the serial of ${volume}`);
  const [device, sectors] = await Promise.all([readAttribute(name, "dev"), readAttribute(name, "size")]);
  return { volume, name, path: `/dev/${name}`, device, bytes: 512 * Number(sectors) };
}

/** NOT_FOUND if it does not come, and OUT_OF_RANGE if it stays smaller than `leastBytes`. */
export async function awaitDisk(volume: string, signal: AbortSignal, leastBytes = 1): Promise<Disk> {
  const giveUpAt = performance.now() + (isVolumeId(volume) ? arrivalMs : 0);
  return until(signal, async () => {
    const disk = await findDisk(volume);
    if (disk !== undefined && disk.bytes >= leastBytes) return disk;
    const why = disk === undefined ? `this machine has no disk of volume ${volume}` : `the disk has only ${disk.bytes} bytes`;
    if (performance.now() < giveUpAt) return why;
    throw new CsiError(disk === undefined ? "NOT_FOUND" : "OUT_OF_RANGE", why);
  });
}

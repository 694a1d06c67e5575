/**
 * From a disk policy and a machine's disks to the one disk that gets the system, and to what is wiped. The leader and the installer both
 * ask. A hint is a condition on a disk. A guard, here, is a set of hints that spares disks: `protect`, or an entry with `keep`. If it is
 * unclear whether a guard means a disk that would be written, there is no plan (disk-guards.ts).
 */
import { contentText } from "../hardware/changes.ts";
import { diskIds, stableIdOf } from "../hardware/identity.ts";
import { holdsData, isFixedDisk } from "../hardware/facts.ts";
import type { Disk } from "../hardware/inventory.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import { doubtAbout, guardRemedy, guards } from "./disk-guards.ts";
import type { DiskLayout, DiskPolicy, Wipe } from "./objects.ts";
import { checked, evaluateSelector, checkText, diskTraits, selects, type DiskHints } from "./traits.ts";

export interface PinnedDisk {
  /** "wwn:…", "serial:…" or "path:…": no other disk of the machine has it. */
  readonly id: string;
  readonly disk: Disk;
}

export interface DiskFault {
  readonly fault: "no-disk" | "several-disks" | "no-stable-id" | "too-small" | "unclear-guard";
  readonly message: string;
  readonly hint: string;
}

export interface DiskWipe extends PinnedDisk {
  readonly wipe: Exclude<Wipe, "keep">;
  readonly holdsData: boolean;
}

export interface DiskPlan {
  readonly root: PinnedDisk;
  /** The root disk first, the others by id. A disk that is not listed is kept. */
  readonly wipes: readonly DiskWipe[];
}

export function resolveRootDisk(policy: DiskPolicy, disks: readonly Disk[]): PinnedDisk | DiskFault {
  const verdicts = explainDisks(policy, disks);
  const [disk, ...more] = verdicts.filter(({ against }) => against.length === 0).map((verdict) => verdict.disk);
  if (disk === undefined) {
    const why = firstFew(verdicts.map((verdict) => `${verdict.disk.name}: ${verdict.against[0]}`)) || "the machine has none";
    return { fault: "no-disk", message: `no disk meets the root hints (${why})`, hint: "change `root` in the disk policy" };
  }
  if (more.length > 0) {
    const message = `${more.length + 1} disks meet the root hints (${firstFew([disk, ...more].map(diskText))})`;
    return { fault: "several-disks", message, hint: "add a hint to `root` in the disk policy that only one of them meets" };
  }
  const needed = bytesNeeded(policy.layout);
  if (disk.bytes >= needed) return guardFault(policy.protect, disk, disks) ?? pin(disk, disks);
  const message = `the layout needs ${bytesText(needed)}, more than ${diskText(disk)}`;
  return { fault: "too-small", message, hint: "change `layout` or `root` in the disk policy" };
}

export function planDisks(policy: DiskPolicy, disks: readonly Disk[]): DiskPlan | DiskFault {
  const root = resolveRootDisk(policy, disks);
  return "fault" in root ? root : planAround(policy, root, disks);
}

/** Plans the wipes around a given root disk, which need not meet the hints: it may be one that has a system already. */
export function planAround(policy: DiskPolicy, root: PinnedDisk, disks: readonly Disk[]): DiskPlan | DiskFault {
  const untouched = findProtectedDisks(policy, disks);
  const barred = untouched.get(root.disk);
  if (barred !== undefined)
    return { fault: "no-disk", message: `its system is on ${root.disk.name}, and ${barred}`, hint: "check the disk policy" };
  const unclear = guardFault(policy.protect, root.disk, disks);
  if (unclear !== undefined) return unclear;
  const kept = keptOf(policy, disks);
  const others: DiskWipe[] = [];
  for (const disk of disks) {
    const wipe = disk === root.disk || untouched.has(disk) || kept.has(deviceOf(disk)) ? "keep" : chooseWipe(policy, disk);
    if (wipe === "keep") continue;
    const pinned = guardFault(applicableGuards(policy, disk), disk, disks) ?? pin(disk, disks);
    if ("fault" in pinned) return pinned;
    others.push({ ...pinned, wipe, holdsData: holdsData(disk) });
  }
  const first = { ...root, wipe: policy.wipe.root, holdsData: holdsData(root.disk) };
  return { root, wipes: [first, ...others.toSorted((a, b) => (a.id < b.id ? -1 : 1))] };
}

/** Whether a disk other than the root is protected or kept, or may be. For the installer, which does not trust its plan in this. */
export const isSpared = (policy: DiskPolicy, disk: Disk, disks: readonly Disk[]): boolean =>
  findProtectedDisks(policy, disks).has(disk) ||
  keptOf(policy, disks).has(deviceOf(disk)) ||
  guardFault(applicableGuards(policy, disk), disk, disks) !== undefined;

/** For each disk, all that speaks against it as the root disk. */
export function explainDisks(
  policy: DiskPolicy,
  disks: readonly Disk[],
): readonly { readonly disk: Disk; readonly against: readonly string[] }[] {
  const untouched = findProtectedDisks(policy, disks);
  return disks.map((disk) => {
    const barred = untouched.get(disk) ?? (disk.removable && !namesOneDisk(policy.root) ? "it is removable" : []);
    const unmet = evaluateSelector(diskTraits, policy.root, disk).filter(({ met }) => !met);
    return { disk, against: [barred, unmet.map(checkText)].flat() };
  });
}

export const diskText = (disk: Disk): string =>
  `${disk.name}, ${bytesText(disk.bytes)}, ${diskIds(disk)[0] ?? "no id"}, ${contentText(disk)}`;

/** Identifies the physical disk, by its WWN if it has one. A disk on two paths is listed twice, and the hints may name only one of them. */
const deviceOf = (disk: Disk): string | Disk => diskIds(disk).find((id) => id.startsWith("wwn:")) ?? disk;

/** What is kept on one path is kept on all. */
const keptOf = (policy: DiskPolicy, disks: readonly Disk[]): ReadonlySet<string | Disk> =>
  new Set(disks.filter((disk) => entryFor(policy, disk)?.wipe === "keep").map(deviceOf));

/** The hints that would spare the disk if they matched it: `protect`, and the `keep` entries before the first entry that matches. */
function applicableGuards(policy: DiskPolicy, disk: Disk): readonly DiskHints[] {
  const entries = policy.wipe.disks;
  const first = entryFor(policy, disk);
  const earlier = first === undefined ? entries : entries.slice(0, entries.indexOf(first));
  return [...policy.protect, ...earlier.filter(({ wipe }) => wipe === "keep").map(({ match }) => match)];
}

function guardFault(all: readonly DiskHints[], disk: Disk, disks: readonly Disk[]): DiskFault | undefined {
  const [doubt] = all.flatMap((hints) => doubtAbout(hints, disk, disks) ?? []);
  if (doubt === undefined) return undefined;
  return {
    fault: "unclear-guard",
    message: `a hint that spares disks is unclear: ${doubt}`,
    hint: `in the disk policy, ${guardRemedy}`,
  };
}

/** The disks that are never chosen or wiped, and why. */
function findProtectedDisks({ protect }: DiskPolicy, disks: readonly Disk[]): ReadonlyMap<Disk, string> {
  const protectedKeys = new Set(disks.filter((disk) => protect.some((hints) => guards(hints, disk))).map(deviceOf));
  const untouched = new Map<Disk, string>();
  for (const disk of disks) {
    if (disk.bootMedium) untouched.set(disk, "the installer was booted from it");
    else if (disk.readOnly || disk.bytes === 0) untouched.set(disk, "it cannot be written");
    else if (protectedKeys.has(deviceOf(disk))) untouched.set(disk, "it is protected");
  }
  return untouched;
}

/**
 * Whether the hints name disks by their exact ids. Only then may a removable disk be chosen or wiped: hot-swap bays can look removable, but
 * a pattern or a negation would take any USB stick.
 */
const namesOneDisk = ({ serial, wwn, wwnWithExtension, byPath }: DiskPolicy["root"]): boolean =>
  [serial, wwn, wwnWithExtension, byPath].some((written) => {
    const expression = written === undefined ? undefined : checked(written, "text");
    return expression?.negated === false && (expression.operator === "s==" || expression.operator === "<or>");
  });

const entryFor = (policy: DiskPolicy, disk: Disk) =>
  policy.wipe.disks.find(({ match, wipe }) => (wipe === "keep" ? guards(match, disk) : selects(diskTraits, match, disk)));

function chooseWipe(policy: DiskPolicy, disk: Disk): Wipe {
  const entry = entryFor(policy, disk);
  if (isFixedDisk(disk)) return entry?.wipe ?? policy.wipe.others;
  return entry !== undefined && namesOneDisk(entry.match) ? entry.wipe : "keep";
}

function pin(disk: Disk, disks: readonly Disk[]): PinnedDisk | DiskFault {
  const id = stableIdOf(disk, disks);
  if (id !== null) return { id, disk };
  const message = `${disk.name} has no WWN, serial number or path of its own, so it cannot be found again after a reboot`;
  return { fault: "no-stable-id", message, hint: "give the disk a serial number, or choose another" };
}

/** With 1 MiB at each end for the partition tables, and 1 MiB for a partition that takes the rest. */
const bytesNeeded = ({ espBytes, rootBytes, partitions }: DiskLayout): number =>
  [espBytes, rootBytes, ...partitions.map(({ sizeBytes }) => sizeBytes)].reduce<number>(
    (sum, bytes) => sum + (bytes ?? 2 ** 20),
    2 * 2 ** 20,
  );

const firstFew = (texts: readonly string[]): string => (texts.length > 4 ? [...texts.slice(0, 4), "…"] : texts).join("; ");

/**
 * Reads file systems without mounting them: ext2 to ext4 with debugfs, which is their own library, and NTFS, FAT and exFAT with The Sleuth
 * Kit. Files are named by their inodes, so no name that a guest or a person has chosen reaches a program.
 */
import type { Entry } from "../../backup-files.ts";
import { Unreadable } from "../../exclusions.ts";
import { diskPath, type Call, type ConfinedDisk } from "./confined-disk.ts";
import { findNtfsObstacle, type AskSleuthKit } from "./ntfs-content.ts";

export interface GuestFile extends Omit<Entry, "path"> {
  readonly name: string;
  /** Absent for the top folder. */
  readonly inode?: string;
}

export interface FileSystem {
  readonly ignoresCase: boolean;
  list(folder: GuestFile): Promise<readonly GuestFile[]>;
  content(file: GuestFile): AsyncIterable<Buffer>;
  /** Why `content` or `list` would not give what the guest sees, such as "deduplicated"; or null. */
  findObstacle?(file: GuestFile): Promise<string | null>;
  /** The target of a symbolic link. */
  readLink(link: GuestFile): Promise<string>;
}

/** A partition, or the whole disk. */
export interface Extent {
  readonly offset: number;
  readonly bytes: number;
}

const sectorBytes = 512;
/** blkid finds nothing, or partx no table. */
const nothingFound = { blkid: 2, partx: 1 };
/** By blkid's name. */
const sleuthKitTypes: Readonly<Record<string, string>> = { ntfs: "ntfs", vfat: "fat", exfat: "exfat" };

/** By their numbers. None if the disk has no table. */
export async function listPartitions(disk: ConfinedDisk, signal: AbortSignal): Promise<ReadonlyMap<string, Extent>> {
  // The first sector of NTFS and FAT looks like a partition table.
  if ((await probe(disk, { offset: 0, bytes: disk.bytes }, signal)) !== undefined) return new Map();
  const words = ["partx", "--noheadings", "--raw", "--output", "NR,START,SECTORS", diskPath];
  const partitions = new Map<string, Extent>();
  for (const line of await disk.lines({ words, signal, goodCodes: [0, nothingFound.partx] })) {
    const [, number, start, sectors] = /^(\d{1,4}) (\d{1,12}) (\d{1,12})$/.exec(line) ?? [];
    if (number !== undefined)
      partitions.set(number, { offset: Number(start) * sectorBytes, bytes: Number(sectors) * sectorBytes });
  }
  return partitions;
}

async function probe(disk: ConfinedDisk, { offset, bytes }: Extent, signal: AbortSignal): Promise<string | undefined> {
  const words = [
    "blkid",
    "--probe",
    "--offset",
    `${offset}`,
    "--size",
    `${bytes}`,
    "--match-tag",
    "TYPE",
    "--output",
    "value",
    diskPath,
  ];
  const [type] = await disk.lines({ words, signal, goodCodes: [0, nothingFound.blkid] });
  return type?.slice(0, 40);
}

/** `path` is that of its top, for messages. */
export async function openFileSystem(disk: ConfinedDisk, extent: Extent, path: string, signal: AbortSignal): Promise<FileSystem> {
  const type = await probe(disk, extent, signal);
  if (type !== undefined && /^ext[234]$/.test(type)) return openExt(disk, extent, signal);
  if (type !== undefined && Object.hasOwn(sleuthKitTypes, type))
    return openWithSleuthKit(disk, extent, sleuthKitTypes[type] ?? "", signal);
  throw new Unreadable(`${path} holds ${type ?? "no known file system"}, and only ext2 to ext4, NTFS, FAT and exFAT can be read`);
}

/** The columns of `ls -l`: inode, mode, (type), user, group, size, time and name. The name has `\xHH` for a backslash and odd bytes. */
const extLine = /^ *(\d+) +([0-7]+) \(\d+\) +-?\d+ +-?\d+ +(\d+) +(\d+-\w+-\d+ [\d:]+) (.+)$/;
const extTypes: Readonly<Record<number, GuestFile["type"]>> = { 0o04: "folder", 0o10: "file", 0o12: "link" };
const extTopInode = "2";
/** A shorter target is stored in the link's inode, where `cat` does not find it. */
const inodeLinkBytes = 60;

async function openExt(disk: ConfinedDisk, { offset }: Extent, signal: AbortSignal): Promise<FileSystem> {
  const device = `${diskPath}?offset=${offset}`;
  // Without a guest agent the backup has its newest changes only in the journal. If that is damaged, the older state is read.
  // The replay writes into the copy's holes, as much as the guest has put into the journal.
  await disk.withRoom(signal, async (guarded) => {
    await disk.lines({ words: ["e2fsck", "-p", "-E", "journal_only", device], signal: guarded, goodCodes: [0, 1, 2, 4, 8, 12] });
  });
  const ask = (request: string): Call => ({
    words: ["debugfs", "-c", "-R", request, device],
    signal,
    harmless: /^debugfs \d|catastrophic mode/,
  });
  return {
    ignoresCase: false,
    list: async ({ inode = extTopInode }) => (await disk.lines(ask(`ls -l <${inode}>`))).flatMap(parseExtLine),
    content: ({ inode }) => disk.output(ask(`cat <${inode}>`)),
    async readLink({ inode, bytes }) {
      if (bytes >= inodeLinkBytes) return (await disk.lines(ask(`cat <${inode}>`))).join("\n").slice(0, bytes);
      const [, target] = /^Fast link dest: "(.*)"$/ms.exec((await disk.lines(ask(`stat <${inode}>`))).join("\n")) ?? [];
      if (target === undefined) throw new Unreadable("debugfs cannot read a link");
      return target;
    },
  };
}

function parseExtLine(line: string): readonly GuestFile[] {
  // An entry that is not in use.
  if (/^ *0 /.test(line)) return [];
  const [, inode, mode = "", bytes, time, escaped = ""] = extLine.exec(line) ?? [];
  if (inode === undefined) throw new Unreadable("debugfs has listed a file in an unknown form");
  const name = escaped.replaceAll(/\\x([0-9a-f]{2})/g, (_all, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  const bits = Number.parseInt(mode, 8);
  const type = extTypes[bits >> 12] ?? "other";
  return [{ name, inode, type, bytes: Number(bytes), mode: bits & 0o777, modifiedAt: Date.parse(`${time} UTC`) || 0 }];
}

/** A line of `fls -m`: 0|/NAME|INODE|TYPE/MODE|user|group|size|accessed|modified|changed|created. */
const sleuthKitLine = /^0\|\/(.+)\|(\d+(?:-\d+-\d+)?)\|.\/(.).{9}\|\d+\|\d+\|(\d+)\|-?\d+\|(-?\d+)\|-?\d+\|-?\d+$/s;
const sleuthKitFileTypes: Readonly<Record<string, GuestFile["type"]>> = { r: "file", d: "folder" };
/** Lines that are no files: second records, NTFS's further streams, and what FAT keeps in its top folder. */
const sleuthKitExtras =
  /:| \((?:\$FILE_NAME|Volume Label Entry)\)$|^\$(?:ALLOC_BITMAP|UPCASE_TABLE|EMPTY_VOLUME_LABEL|VOLUME_GUID)$/;
/** The first inodes of NTFS are its own tables. */
const ntfsReservedInodes = 16;

function openWithSleuthKit(disk: ConfinedDisk, { offset }: Extent, type: string, signal: AbortSignal): FileSystem {
  const options = ["-i", "raw", "-f", type, "-o", `${offset / sectorBytes}`];
  const ask: AskSleuthKit = (program, address) => disk.lines({ words: [...program, ...options, diskPath, address], signal });
  async function list({ inode }: GuestFile): Promise<readonly GuestFile[]> {
    const words = ["fls", ...options, "-u", "-m", "/", diskPath, ...(inode?.split("-", 1) ?? [])];
    const all = (await disk.lines({ words, signal })).flatMap(parseSleuthKitLine);
    return all.filter(
      ({ name, inode: own = "" }) =>
        !sleuthKitExtras.test(name) && (type !== "ntfs" || Number.parseInt(own) >= ntfsReservedInodes),
    );
  }
  return {
    ignoresCase: true,
    list,
    async findObstacle(file) {
      if (type !== "ntfs" || file.inode === undefined) return null;
      const isFolder = file.type === "folder";
      const obstacle = await findNtfsObstacle(ask, file.inode.split("-", 1).join(), isFolder);
      // A cloud service's folder is a reparse point too, and may hold plain files.
      return obstacle !== null && isFolder && (await list(file)).length > 0 ? null : obstacle;
    },
    content: ({ inode = "" }) => disk.output({ words: ["icat", ...options, diskPath, inode], signal }),
    readLink: () => Promise.reject(new Unreadable("this file system has no links")),
  };
}

function parseSleuthKitLine(line: string): readonly GuestFile[] {
  const [, name = "", inode, letter = "", bytes, modifiedS] = sleuthKitLine.exec(line) ?? [];
  if (inode === undefined) throw new Unreadable("fls has listed a file in an unknown form");
  // The Sleuth Kit adds virtual files of its own.
  if (letter.toLowerCase() === "v") return [];
  const type = sleuthKitFileTypes[letter] ?? "other";
  const mode = type === "folder" ? 0o755 : 0o644;
  return [{ name, inode, type, bytes: Number(bytes), mode, modifiedAt: Number(modifiedS) * 1_000 }];
}

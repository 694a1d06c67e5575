/** The figures of many small files, in archives and in volumes, as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown, whole } from "../markdown.ts";
import type { VolumeCopy } from "../migration/volume-tables.ts";
import { median } from "../statistics.ts";

export interface Pair {
  readonly oursMs: number;
  readonly tarMs: number;
}

export interface FolderOfFiles extends Readonly<Record<keyof typeof steps, Pair[]>> {
  readonly files: number;
}

/** `single` has one such file, and shows what either side costs whatever it ships. */
export type ArchivesData = Readonly<Record<"single" | "usual" | "tenfold", FolderOfFiles>>;

export interface VolumeOfFiles {
  readonly files: number;
  readonly ours: VolumeCopy[];
  readonly rsyncMs: number[];
  /** The highest resident memory of either agent, together with its rsync and its workers. */
  readonly nodeMiB: number;
}

export type ManyFilesData = Readonly<Record<"usual" | "tenfold", VolumeOfFiles>>;

const steps = { ship: "shipped and unpacked", pack: "packing alone", unpack: "unpacking alone, synced" };

const medianOf = (pairs: readonly Pair[], side: keyof Pair): number => median(pairs.map((pair) => pair[side]));
const ratioOf = (pairs: readonly Pair[]): number => medianOf(pairs, "oursMs") / medianOf(pairs, "tarMs");

export function archivesBlock({ single, usual, tenfold }: ArchivesData): string {
  const headlines = [usual, tenfold].map(({ files, ship }) =>
    headline(`${whole(files)} files shipped and unpacked, beside tar through ssh`, ratioOf(ship), "×"),
  );
  const row = (folder: FolderOfFiles, step: keyof typeof steps): string[] => [
    steps[step],
    whole(folder.files),
    whole(folder[step].length),
    whole(medianOf(folder[step], "oursMs")),
    whole(medianOf(folder[step], "tarMs")),
    fixed(ratioOf(folder[step]), 2),
  ];
  const rows = [usual, tenfold].flatMap((folder) => [row(folder, "ship"), row(folder, "pack"), row(folder, "unpack")]);
  const titles = ["median", "files", "rounds", "Aether, ms", "tar, ms", "ratio"];
  return [headlinesTable(headlines), markdown([titles, row(single, "ship"), ...rows])].join("\n\n");
}

const stageMs = ({ ours }: VolumeOfFiles, stage: keyof VolumeCopy): number => median(ours.map((each) => each[stage]));

export function manyFilesBlock({ usual, tenfold }: ManyFilesData): string {
  const sizes = [usual, tenfold];
  const headlines = [
    ...sizes.map((size) =>
      headline(
        `the whole command for ${whole(size.files)} files, beside rsync over ssh`,
        stageMs(size, "totalMs") / median(size.rsyncMs),
        "×",
      ),
    ),
    headline("its time for ten times the files", stageMs(tenfold, "totalMs") / stageMs(usual, "totalMs"), "×"),
    headline("a node's memory for ten times the files", tenfold.nodeMiB / usual.nodeMiB, "×"),
  ];
  const row = (name: string, tookMs: (size: VolumeOfFiles) => number): string[] => [
    name,
    ...sizes.map((size) => `${fixed(tookMs(size) / 1_000, 1)} s (${fixed(tookMs(size) / median(size.rsyncMs), 2)}×)`),
  ];
  const table = markdown([
    ["", ...sizes.map(({ files, ours }) => `${whole(files)} files, median of ${ours.length}`)],
    row("rsync over ssh, and sync", (size) => median(size.rsyncMs)),
    row("the copy, synced", (size) => stageMs(size, "copyMs")),
    row("until the commit, with both checksums", (size) => stageMs(size, "switchMs")),
    row("the whole command, with the full verification", (size) => stageMs(size, "totalMs")),
    ["an agent with its rsync and workers, at most", ...sizes.map(({ nodeMiB }) => `${whole(nodeMiB)} MiB`)],
  ]);
  return [headlinesTable(headlines), table].join("\n\n");
}

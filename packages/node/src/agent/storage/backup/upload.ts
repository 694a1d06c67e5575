/** Stores files or a disk as one of restic's snapshots. What the tags mean is in docs/internals/storage.md. */
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { runTool } from "../../workloads/runtime/tool.ts";
import { literalPattern } from "../capture/tree.ts";
import type { Disk } from "../drivers/content.ts";
import { afterRestoreTags } from "./after-restore.ts";
import { exclusionWords, skippingWord } from "./exclusions.ts";
import { diskFile, type Job } from "./job.ts";
import { Omissions } from "./omissions.ts";
import { readAclTags } from "./top-acls.ts";
import { ownerTags } from "./ownership.ts";
import { asCount, parseMessage, setTags, shortId, type Omission } from "./restic-output.ts";
import { isIncomplete, lacksRepository, timeText, type Call, type Restic } from "./restic.ts";

interface Upload {
  /** restic's last arguments, which name what it reads. */
  readonly words: readonly string[];
  readonly through: NonNullable<Call["through"]>;
  readonly input?: number;
  readonly host: string;
  /** Retention and restores go by the date, so it is the cluster's and not this node's. */
  readonly at: number;
  readonly tags: readonly string[];
  /** restic may not skip the files whose times are as in the last backup. */
  readonly rereadsAll: boolean;
}

export type Source = Pick<Upload, "words" | "through" | "input"> & { readonly isEmpty: boolean; readonly root?: string };

export interface Uploaded {
  readonly id: string;
  readonly bytes: number;
  readonly addedBytes: number;
  /** The gravest of the files that the snapshot lacks. */
  readonly omission: Omission | null;
}

/** restic refuses a snapshot without files, also if they have vanished while it ran. */
export class NothingRead extends Error {}

export async function runBackup(
  job: Job,
  restic: Restic,
  { words, through, input, host, at, tags, rereadsAll }: Upload,
): Promise<Uploaded> {
  const options = ["--host", host, "--time", timeText(at), ...tags.flatMap((tag) => ["--tag", tag])];
  const { onLine, summarize } = followBackup(job);
  const omissions = new Omissions();
  let omission: Omission | null = null;
  job.reportProgress({ step: "backing up" });
  try {
    const call = { through, onLine, onErrorLine: omissions.take, ...(input !== undefined && { input }) };
    await restic.run(["backup", "--json", ...options, ...(rereadsAll ? ["--force"] : []), ...words], call);
  } catch (error) {
    const gravest = await omissions.gravest(through[1]);
    // If restic could read no file, the omitted one explains more than its error.
    if (String(error).includes("snapshot is empty"))
      throw new NothingRead((gravest === null ? (error as Error) : explainOmission(gravest)).message);
    if (!isIncomplete(error)) throw error;
    omission = gravest ?? { isDeleted: false, text: (error as Error).message };
  }
  return { ...summarize(), omission };
}

/** `onLine` takes the output of `restic backup --json`, and reports its progress. `summarize` is for its end. */
export function followBackup(job: Job) {
  let summary = parseMessage("");
  const onLine = (line: string): void => {
    const message = parseMessage(line);
    if (message["message_type"] === "summary") summary = message;
    else if (message["message_type"] === "status")
      job.reportProgress({
        step: "backing up",
        doneBytes: asCount(message["bytes_done"]),
        totalBytes: asCount(message["total_bytes"]),
      });
  };
  const summarize = (): Omit<Uploaded, "omission"> => {
    const id = shortId(summary["snapshot_id"]);
    if (id === undefined) throw new Error("restic has named no backup");
    return { id, bytes: asCount(summary["total_bytes_processed"]), addedBytes: asCount(summary["data_added"]) };
  };
  return { onLine, summarize };
}

export const explainOmission = ({ text }: Omission): Error =>
  new Error(`${text}; check its owner and mode, or run the agent as root`);

export const tagsOf = ({ id, order }: Job, consistency: Consistency): readonly string[] => [
  `cluster=${order.cluster}`,
  `job=${id}`,
  `consistency=${consistency}`,
  ...ownerTags(order),
  ...afterRestoreTags(order),
  ...setTags(order.set, order.fullName, order.setNodeVolumes),
];

/**
 * Gives restic the file as its standard input. A pipe would not do: restic would take the death of the program that fills it for the end of
 * the data.
 */
const fromFile = 'exec "$@" <"$0"';

/**
 * restic's arguments for this disk. restic stores neither the owner and mode of "." nor an empty folder, so tags record both. An empty volume
 * is backed up as one placeholder file. `enter` is the script by which restic enters a folder.
 */
export async function describeSource(
  { type, path: given }: Disk,
  enter: string,
  exclude: readonly string[],
  { skipsFiles = false, skipped = [] as readonly string[] } = {},
): Promise<Source> {
  const path = exclude.length + skipped.length === 0 ? given : (await runTool("realpath", ["--", given])).replace(/\n$/, "");
  if (type === "device") return { words: ["--stdin", "--stdin-filename", diskFile], through: [fromFile, path], isEmpty: false };
  const root = await readRoot(path);
  // restic also refuses a backup of which all is excluded.
  const notExcluded = exclude.flatMap((folder) => (folder.includes("/") ? [] : ["!", "-name", literalPattern(folder)]));
  const test = ["-mindepth", "1", "-maxdepth", "1", ...notExcluded, "-printf", "found", "-quit"];
  const hasFiles = !skipsFiles && (await runTool("find", [`${path}/`, ...test], { timeout: 30_000 })) !== "";
  const acls = await readAclTags(path);
  const tags = [`root=${root}`, ...acls].flatMap((tag) => ["--tag", tag]);
  const words = [...tags, ...exclusionWords(path, exclude), ...skipped.map((each) => skippingWord(path, each))];
  // With `root` in the catalog a restore would not read the tags, and so not learn of the ACLs.
  if (hasFiles) return { words: [...words, "."], through: [enter, path], isEmpty: false, ...(acls.length === 0 && { root }) };
  const placeholder = ["--tag", "empty=true", "--stdin", "--stdin-filename", "empty"];
  return { words: [...words, ...placeholder], through: [fromFile, "/proc/version"], isEmpty: true };
}

/** UID:GID:MODE. */
export const readRoot = (folder: string): Promise<string> =>
  runTool("find", [`${folder}/`, "-maxdepth", "0", "-printf", "%U:%G:%m"], { timeout: 30_000 });

/** Removes what this job has stored, so that it leaves at most one backup, and only one that it has reported. */
export async function forgetAttempts(job: Job, restic: Restic): Promise<void> {
  const left = await restic.listSnapshots("--tag", `job=${job.id}`).catch((error: unknown) => {
    if (lacksRepository(error)) return [];
    throw error;
  });
  if (left.length > 0) await restic.run(["forget", ...left.map(({ id }) => id)]);
}

/** The highest epoch that has written to a volume, kept beside its data (docs/internals/storage.md). */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";
import { listFolder, syncFolder } from "@aether/system/internal/durable-file";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { syncPaths, unlessMissing } from "../../workloads/runtime/host-files.ts";

export const epochText = ({ generation, index }: Epoch): string => `${generation}.${index}`;

/** `place` is the volume's folder, or where that would be. */
export const markFolder = (place: string): string => `${place}@epoch`;

/** File access for marks: `ownThreads` for the agent's own disk, `childProcesses` for storage that may hang. */
export interface MarkFiles {
  names(folder: string): Promise<readonly string[]>;
  /** With its folder, durably. */
  create(file: string): Promise<void>;
  remove(path: string): Promise<void>;
}

export const ownThreads: MarkFiles = {
  names: listFolder,
  async create(file) {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await writeFile(file, "", { flush: true });
    for (const path of [dirname(file), dirname(dirname(file))]) await syncFolder(path);
  },
  remove: removeTree,
};

const limit = { timeout: 30_000 };

/** Node has four threads for files, and a call that a file server holds up cannot be ended. A child process can. */
export const childProcesses: MarkFiles = {
  names: async (folder) => (await unlessMissing(folder, () => runTool("ls", ["--", folder], limit)))?.split("\n") ?? [],
  async create(file) {
    await runTool("mkdir", ["-p", "-m", "700", "--", dirname(file)], limit);
    await runTool("touch", ["--", file], limit);
    // A higher claim may have deleted the file already.
    await syncPaths([dirname(file), dirname(dirname(file))], limit);
  },
  remove: async (path) => void (await runTool("rm", ["-rf", "--", path], limit)),
};

export const readNewestMark = async (place: string, files = ownThreads): Promise<Epoch> =>
  (await readMarks(place, files)).at(-1) ?? { generation: 0, index: 0 };

/** Raises the mark durably, or rejects. It writes before it reads, so of two claims at once the higher one stays. */
export async function claimEpoch(place: string, epoch: Epoch, files = ownThreads): Promise<void> {
  const markPath = (mark: Epoch): string => join(markFolder(place), epochText(mark));
  // Write only if the mark rises, so that a restart works on a full disk.
  if (compareEpochs(await readNewestMark(place, files), epoch) < 0) await files.create(markPath(epoch));
  await refuseOlder(place, epoch, files);
  for (const mark of await readMarks(place, files)) if (compareEpochs(mark, epoch) < 0) await files.remove(markPath(mark));
}

export async function refuseOlder(place: string, epoch: Epoch, files = ownThreads): Promise<void> {
  const mark = await readNewestMark(place, files);
  if (compareEpochs(mark, epoch) <= 0) return;
  throw new Error(
    `the volume has had a writer of epoch ${epochText(mark)}, and refuses ${epochText(epoch)}; ` +
      `if that was another cluster's, delete ${markFolder(place)}`,
  );
}

const readMarks = async (place: string, files: MarkFiles): Promise<readonly Epoch[]> =>
  (await files.names(markFolder(place)))
    .flatMap((name) => [...name.matchAll(/^(\d+)\.(\d+)$/g)])
    .map(([, generation, index]) => ({ generation: Number(generation), index: Number(index) }))
    .toSorted(compareEpochs);

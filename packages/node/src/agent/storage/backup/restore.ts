/** Restores a backup beside the volume and verifies it. The driver swaps it in when the leader has ordered that. */
import { join } from "node:path";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { isShared, isStandalone } from "@aether/core/internal/workloads/spec/storage";
import type { Disk } from "../drivers/content.ts";
import { refuseForeignData } from "../drivers/data-notes.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { textIn } from "../../monitoring/telemetry/reading.ts";
import { digHoles } from "./holes.ts";
import { diskFile, hostOf, type Job } from "./job.ts";
import { keepReplacedData } from "./replaced-data.ts";
import type { Stored } from "./restic-output.ts";
import { lacksFlag, type Call, type Restic } from "./restic.ts";

type Source = Pick<Stored, "id" | "tags">;

export async function restore(job: Job, from: string, backup: string): Promise<void> {
  const { volume, sizeBytes, machine, root, tenant, node, location } = job.order;
  const driver = await job.driver();
  const notes = await job.notes();
  // Refuse another tenant's leftover data here: if the swap failed, the volume would start with it.
  if (await driver.has(volume)) await refuseForeignData(notes, volume, tenant, isStandalone(volume));
  const source =
    root === undefined
      ? await findBackup(job, await job.restic(), from, backup)
      : { id: backup, tags: new Map([["root", root]]) };
  await driver.replace(volume, sizeBytes, machine ? "device" : "folder", async (stage) => {
    await job.withRoom(async (signal) => download({ ...job, signal }, await job.restic(signal), source, stage));
    // Note this node as the writer before the swap. The former holder may see the same disk, and would otherwise set this data aside.
    if (location !== undefined && !isShared(job.order.driver)) await notes.add("node", node);
    await job.awaitSwap();
    await keepReplacedData(job, job.order);
    await notes.set("tenant", tenant ?? "");
  });
  await notes.set("began", null);
}

async function findBackup(job: Job, restic: Restic, from: string, backup: string): Promise<Source> {
  const { volume, tenant } = job.order;
  job.say({ step: "reading the repository" });
  const [stored, other] = (await restic.list("--host", hostOf(from, tenant))).filter(({ id }) => id.startsWith(backup));
  if (stored !== undefined && other === undefined) return stored;
  const count = stored === undefined ? "no" : "more than one";
  throw new Error(`the repository has ${count} backup ${backup} of ${from}; see: aether volume backups ${volume} --refresh`);
}

/** restic 0.14 tells no progress of a restore, but the kernel counts what it writes. */
async function download(job: Job, restic: Restic, { id, tags }: Source, { type, path }: Disk): Promise<void> {
  let pid = 0;
  const onStart = (started: number): void => void (pid = started);
  const reportProgress = (): void => {
    const written = /^wchar: (\d+)/m.exec(textIn(`/proc/${pid}/io`))?.[1];
    job.say({ step: "restoring and verifying", ...(written !== undefined && { doneBytes: Number(written) }) });
  };
  const timer = setInterval(reportProgress, 1_000);
  reportProgress();
  try {
    // A machine gets only the content of known files: the backup may be a container's, with links to the node's files.
    if (job.order.machine) {
      for (const name of type === "device" ? [diskFile] : await listMachineFiles(restic, id)) {
        const output = type === "device" ? { through: ['exec "$@" >"$0"', path] as const } : { into: join(path, name) };
        await restic.run(["dump", id, `/${name}`], { ...output, onStart });
      }
    } else if (!tags.has("empty")) await restoreFiles(job, restic, id, path, { onStart });
  } finally {
    clearInterval(timer);
  }
  const [, uid, gid, mode] = /^(\d{1,10}):(\d{1,10}):([0-7]{1,4})$/.exec(tags.get("root") ?? "") ?? [];
  if (job.order.machine || mode === undefined) return;
  if (process.getuid?.() === 0) await runTool("chown", [`+${uid}:+${gid}`, "--", path]);
  // Five digits also clear the bits that a folder has inherited.
  await runTool("chmod", [mode.padStart(5, "0"), "--", path]);
}

/** The disk and the state of its firmware. A backup with neither fails at the dump of the disk. */
async function listMachineFiles(restic: Restic, id: string): Promise<readonly string[]> {
  const names = [diskFile, ...Object.values(firmwareFiles)];
  const listed = (await restic.run(["ls", id, ...names.map((name) => `/${name}`)])).split("\n");
  const found = names.filter((name) => listed.includes(`/${name}`));
  return found.length === 0 ? [diskFile] : found;
}

/** `--sparse` came with restic 0.15. */
async function restoreFiles(job: Job, restic: Restic, id: string, path: string, call: Call): Promise<void> {
  const words = ["restore", id, "--target", path, "--verify"];
  try {
    return void (await restic.run([...words, "--sparse"], call));
  } catch (error) {
    if (!lacksFlag(error, "--sparse")) throw error;
  }
  await restic.run(words, call).catch((error: Error) => {
    if (!error.message.includes("a disk is full")) throw error;
    throw new Error(`restic 0.14 needs room for the holes of sparse files too, and 0.15 does not; ${error.message}`, {
      cause: error,
    });
  });
  await digHoles(path, job.signal);
}

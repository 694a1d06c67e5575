/** Restores a backup beside the volume and verifies it. The driver swaps it in when the leader has ordered that. */
import { chmod, chown, open } from "node:fs/promises";
import type { Disk } from "../runtime/disks/content.ts";
import { textIn } from "../telemetry/reading.ts";
import { diskFile, hostOf, type Job } from "./job.ts";
import type { Stored } from "./restic-output.ts";
import type { Restic } from "./restic.ts";

type Source = Pick<Stored, "id" | "tags">;

export async function restore(job: Job, from: string, backup: string): Promise<void> {
  const { volume, sizeBytes, machine, root } = job.order;
  const [driver, restic] = [await job.driver(), await job.restic()];
  const source = root === undefined ? await lookUp(job, restic, from, backup) : { id: backup, tags: new Map([["root", root]]) };
  await driver.replace(volume, sizeBytes, machine ? "device" : "folder", async (stage) => {
    await download(job, restic, source, stage);
    await job.awaitSwap();
  });
}

async function lookUp(job: Job, restic: Restic, from: string, backup: string): Promise<Source> {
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
  const say = (): void => {
    const written = /^wchar: (\d+)/m.exec(textIn(`/proc/${pid}/io`))?.[1];
    job.say({ step: "restoring and verifying", ...(written !== undefined && { doneBytes: Number(written) }) });
  };
  const timer = setInterval(say, 1_000);
  say();
  try {
    if (type === "device") {
      const device = await open(path, "r+");
      try {
        await restic.run(["dump", id, `/${diskFile}`], { output: device.fd, onStart });
        await device.sync();
      } finally {
        await device.close();
      }
    } else if (!tags.has("empty")) await restic.run(["restore", id, "--target", path, "--verify"], { onStart });
  } finally {
    clearInterval(timer);
  }
  const [, uid, gid, mode] = /^(\d{1,10}):(\d{1,10}):([0-7]{1,4})$/.exec(tags.get("root") ?? "") ?? [];
  if (type === "device" || mode === undefined) return;
  if (process.getuid?.() === 0) await chown(path, Number(uid), Number(gid));
  await chmod(path, Number.parseInt(mode, 8));
}

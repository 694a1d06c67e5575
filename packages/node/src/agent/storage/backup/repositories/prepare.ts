/** Makes the repository of a backup. */
import { locateRepository, sharedRepository } from "@aether/core/internal/storage/job/repository-names";
import { isFolder } from "../../drivers/folder-content.ts";
import type { Job } from "../job.ts";
import { lacksRepository, type Restic } from "../restic.ts";
import { addOperatorKey } from "./keys.ts";

/** Does the work, and makes the repository first if it is missing and the order allows that. */
export async function withRepository(job: Job, restic: Restic, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!lacksRepository(error)) throw error;
    await makeRepository(job, restic, error);
    await work();
  }
}

/** Before a volume's first backup into a repository below the cluster's address. An earlier job may have died before it wrote the key. */
export async function prepareRepository(job: Job, restic: Restic): Promise<void> {
  const { storage, mayInit } = job.order;
  if (storage === undefined) return;
  if (mayInit) await withRepository(job, restic, () => addOperatorKey(job, restic));
  if (mayInit) job.outcome.repositories = job.repositories.names;
  if (storage.probesShared === true && !(await job.repositories.exists(sharedRepository))) job.outcome.isSharedMissing = true;
}

/** `cause`: restic's error that says that there is none. */
export async function makeRepository(job: Job, restic: Restic, cause: unknown): Promise<void> {
  const { volume, policy, mayInit, storage } = job.order;
  const address = policy.repository?.location ?? "";
  const refresh = `aether volume backup list ${volume} --refresh`;
  // Without the repository of the volume's last backup, the folder may be a mount point on which nothing is mounted.
  const isGone = !mayInit || (storage?.witness !== undefined && !(await job.repositories.exists(storage.witness)));
  const location = locateRepository(address, storage?.witness ?? sharedRepository);
  if (isGone) throw new Error(`the repository ${location} is gone; mount it, or to start over: ${refresh}`, { cause });
  if (address.startsWith("/") && !(await isFolder(address)))
    throw new Error(`this node has no folder ${address}; make or mount it there`, { cause });
  job.reportProgress({ step: "making the repository" });
  await restic.run(["init"]);
}

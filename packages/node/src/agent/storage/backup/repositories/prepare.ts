/** Opens the repository of a backup, and makes it if it is missing. */
import { locateRepository, sharedRepository } from "@aether/core/internal/storage/job/repository-names";
import { isFolder } from "../../drivers/folder-content.ts";
import { nameIn, type Job } from "../job.ts";
import { lacksRepository, type Restic } from "../restic.ts";
import { StoreSlots } from "../store-slots.ts";
import { addOperatorKey } from "./keys.ts";

/** A job in step has no slot yet, and all of a night's begin at once. They wait here only for each other, and never for an upload. */
const openings = new StoreSlots(4);

/** Every backup calls this before its hooks and its pause, so that a repository which takes no backup costs the instance nothing. */
export async function prepareRepository(job: Job, restic: Restic): Promise<void> {
  const { storage, mayInit } = job.order;
  job.reportProgress({ step: "opening the repository" });
  try {
    await probe(job, restic);
  } catch (error) {
    if (!lacksRepository(error)) throw error;
    await makeRepository(job, restic, error);
  }
  if (storage === undefined) return;
  if (mayInit) {
    // An earlier job may have made the repository, and died before it wrote the key.
    await addOperatorKey(job, restic);
    job.outcome.repositories = job.repositories.names;
  }
  if (storage.probesShared === true && !(await job.repositories.exists(sharedRepository))) job.outcome.isSharedMissing = true;
}

/** A job in step waits for no lock here, because the other jobs of its set may have run their hooks already. */
async function probe({ order, signal }: Job, restic: Restic): Promise<void> {
  if (order.set?.inStep !== true) return restic.probe({ waitsForLock: true });
  await openings.of(order.policy.repository?.location).run(() => restic.probe({ waitsForLock: false }), signal);
  signal.throwIfAborted();
}

/** `cause`: restic's error that says that there is none. */
async function makeRepository(job: Job, restic: Restic, cause: unknown): Promise<void> {
  const { policy, mayInit, storage } = job.order;
  const address = policy.repository?.location ?? "";
  const forget = `aether volume backup list ${nameIn(job.order)} --forget-missing`;
  // Without the repository of the volume's last backup, the folder may be a mount point on which nothing is mounted.
  const isGone = !mayInit || (storage?.witness !== undefined && !(await job.repositories.exists(storage.witness)));
  const location = locateRepository(address, storage?.witness ?? sharedRepository);
  if (isGone) throw new Error(`the repository ${location} is gone; mount it, or to start over: ${forget}`, { cause });
  if (address.startsWith("/") && !(await isFolder(address)))
    throw new Error(`this node has no folder ${address}; make or mount it there`, { cause });
  job.reportProgress({ step: "making the repository" });
  await restic.run(["init"]);
}

/**
 * `aether cluster recover`: after a quorum is lost for good, one member's data folder goes on as the only member of a new cluster
 * (docs/internals/cluster.md). The new parts are made in `<dataDir>/recovering/` from a copy of the old ones, and are moved into
 * place at the end, one by one, under the folder's lock. A run that is killed can be begun again, or finished if it had decided.
 *
 * Invariant: no part of the old member is deleted: each is renamed into a `retired-` folder. The decision is written before the first part
 * moves, and the identity moves last, so a mix of old and new parts never carries the new identity.
 */
import { mkdir, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Identity } from "@aether/core/internal/kernel/event";
import { registry } from "@aether/core/internal/registry";
import { FolderBusy } from "@aether/store/internal/log/errors";
import { exists, inspectFolder, lockPath, writeIdentity } from "@aether/store/internal/log/folder";
import type { FolderIdentity } from "@aether/store/internal/log/keys";
import { type FolderLock, lockFolder } from "@aether/store/internal/log/level-db";
import { copiedFolder } from "@aether/store/internal/recover/copied-folder";
import { type RecoverRequest, type Recovered, recoverDisk, type Unusable } from "@aether/store/internal/recover/recover";
import { syncFolder, writePrivateFile } from "@aether/system/internal/durable-file";
import { openWatermarks } from "../member/watermarks.ts";
import { writePeerAddresses } from "../member/peer-addresses.ts";
import { copyParts } from "./copy-parts.ts";
import { readRecovered, type RecoveredFile, writeRecovered } from "./recovered-file.ts";

export interface RecoverFolderRequest {
  /** The data folder of the surviving member. */
  readonly source: string;
  /** The data folder that the new member will have; the same, unless the disk was brought from elsewhere. */
  readonly target: string;
  readonly clusterId: string;
  /** Where the member will listen, "host:port"; null: where it did. */
  readonly address: string | null;
  readonly actor: Identity;
  /** Unix milliseconds. */
  readonly now: number;
  readonly inPlace?: RecoverRequest["inPlace"];
  /** Told before each durable step; a test may end it there. */
  readonly onStep?: OnStep;
}

/** "seats" writes the members' addresses. "retire" moves one old part away, and "place" puts the new one there. */
export type RecoveryStep = "copy" | "recover" | "seats" | "identity" | "decide" | "retire" | "place" | "finish";
export type OnStep = (step: RecoveryStep) => Promise<void>;
const ignoreStep: OnStep = () => Promise.resolve();

/** The result of a recovery, with what the other members had told this one about committed entries. */
export interface FolderReport extends Recovered {
  /** The highest index that this disk knows to have been committed anywhere; above `upTo`, what lies between is surely lost. */
  readonly committedAnywhere: number;
}

/** Why nothing can be done with the folder. `busy`: a process has it open. */
export type FolderUnusable = Unusable | (Omit<Unusable, "unusable"> & { readonly unusable: "busy" });

export interface PreparedRecovery {
  readonly report: FolderReport;
  /** Moves everything into place and keeps the old parts; resolves with the folder they are kept in. */
  commit(): Promise<string>;
  /** Leaves everything as it was; does nothing any more when commit was called. */
  discard(): Promise<void>;
}

const recoveringFolder = (dataDir: string): string => join(dataDir, "recovering");
/** Moved in this order. The identity is last, because only it makes a folder count as a member's. */
const parts = ["log", "guard", "state", "snap", "members.json", "floors.json", "identity.json"];

/** Makes the new member's parts beside the old ones. Nothing that was there is changed; the folders stay locked until commit or discard. */
export async function prepareRecovery(request: RecoverFolderRequest): Promise<PreparedRecovery | FolderUnusable> {
  const { source, target } = request;
  const found = await inspectFolder(source);
  if (found.state === "unformatted") return nothingIn(source);
  if (found.state !== "formatted")
    return withoutIdentity(source, found.state === "unreadable" ? found.detail : "identity.json is gone");
  const isTargetNew = !(await exists(target));
  const locks = await lockAll([...new Set([source, target])]);
  if ("unusable" in locks) return locks;
  let decided = false;
  const unlock = async (): Promise<void> => {
    for (const lock of locks) await lock.release();
  };
  const discard = async (): Promise<void> => {
    if (decided) return;
    await rm(recoveringFolder(target), { recursive: true, force: true });
    await unlock();
    if (isTargetNew) await rm(target, { recursive: true, force: true });
  };
  try {
    const made = await makeParts(request, found.identity);
    if ("unusable" in made) await discard();
    if ("unusable" in made) return made;
    const commit = async (): Promise<string> => {
      decided = true;
      try {
        return await putInPlace(request, made);
      } finally {
        await unlock();
      }
    };
    return { report: made, commit, discard };
  } catch (error) {
    await unlock();
    throw error;
  }
}

const nothingIn = (source: string): FolderUnusable => ({
  unusable: "nothing",
  why: `${source} is not the data folder of a member: there is no log in it`,
  hint: "a member's data folder holds identity.json, guard, log/, state/ and snap/",
});

const withoutIdentity = (source: string, detail: string): FolderUnusable => ({
  unusable: "damaged",
  why: `nothing says whose log lies in ${source}: ${detail}`,
  hint: "put identity.json back from a copy, or recover from another member's disk or from a backup",
});

async function lockAll(folders: readonly string[]): Promise<readonly FolderLock[] | FolderUnusable> {
  const locks: FolderLock[] = [];
  for (const folder of folders) {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const lock = await lockFolder(lockPath(folder)).catch((error: unknown) => {
      if (error instanceof FolderBusy) return null;
      throw error;
    });
    if (lock !== null) {
      locks.push(lock);
      continue;
    }
    for (const other of locks) await other.release();
    return {
      unusable: "busy",
      why: `another process has ${folder} open: a daemon runs on it`,
      hint: "aether cluster stop ends the daemons",
    };
  }
  return locks;
}

async function makeParts(request: RecoverFolderRequest, from: FolderIdentity): Promise<FolderReport | Unusable> {
  const { source, target, clusterId, address, actor, now, inPlace, onStep = ignoreStep } = request;
  const making = recoveringFolder(target);
  await rm(making, { recursive: true, force: true });
  await onStep("copy");
  await copyParts(source, making);
  await onStep("recover");
  const made = await recoverDisk(await copiedFolder(making, from), { from, clusterId, address, actor, now, inPlace }, registry);
  if ("unusable" in made) return made;
  // floors.json has the watermarks: for each member, the highest committed index that it is known to have held.
  const watermarks = await openWatermarks(join(source, "floors.json"), from.clusterId);
  const anywhere = Math.max(made.committed, ...Object.values(watermarks.all()).map(({ index }) => index));
  await onStep("seats");
  await writePeerAddresses(making, clusterId, [{ name: made.node, member: made.member.id, address: made.address }]);
  await writePrivateFile(join(making, "floors.json"), `${JSON.stringify({ clusterId, floors: {} })}\n`);
  await onStep("identity");
  await writeIdentity(making, { clusterId, nodeId: made.member.id });
  return { ...made, committedAnywhere: anywhere };
}

/** Writing recovered.json is the commit point: after it, a new run continues this recovery ({@link finishRecovery}). */
async function putInPlace(
  { target, clusterId, onStep = ignoreStep }: RecoverFolderRequest,
  report: FolderReport,
): Promise<string> {
  const retired = await freeName(target, report.member.old);
  const file: RecoveredFile = { state: "moving", clusterId, member: report.member.id, retired, report };
  await onStep("decide");
  await writeRecovered(target, file);
  return moveParts(target, file, onStep);
}

async function freeName(target: string, member: number): Promise<string> {
  const taken = new Set(await readdir(target));
  for (let n = 1; ; n++) if (!taken.has(`retired-${member}-recovered-${n}`)) return `retired-${member}-recovered-${n}`;
}

/** A part counts as moved once it has left `recovering/`; only then is the part in the data folder the new one. */
async function moveParts(target: string, file: RecoveredFile, onStep: OnStep): Promise<string> {
  const making = recoveringFolder(target);
  const kept = join(target, file.retired);
  await mkdir(kept, { recursive: true });
  for (const part of parts) {
    if (!(await exists(join(making, part)))) continue;
    await onStep("retire");
    if (await exists(join(target, part))) await rename(join(target, part), join(kept, part));
    await onStep("place");
    await rename(join(making, part), join(target, part));
  }
  await syncFolder(kept);
  await syncFolder(target);
  await onStep("finish");
  await writeRecovered(target, { ...file, state: "done" });
  await rm(making, { recursive: true, force: true });
  return kept;
}

export interface FinishedRecovery {
  readonly report: FolderReport;
  readonly retired: string;
}

/** Finishes a recovery into `clusterId` whose moving had begun. Null when it had not: then nothing was changed. Rejects with FolderBusy. */
export async function finishRecovery(target: string, clusterId: string): Promise<FinishedRecovery | null> {
  const file = await readRecovered(target);
  if (file === null || file.clusterId !== clusterId) return null;
  const finished = { report: file.report as FolderReport, retired: join(target, file.retired) };
  if (file.state === "done") return finished;
  const lock = await lockFolder(lockPath(target));
  try {
    await moveParts(target, file, ignoreStep);
  } finally {
    await lock.release();
  }
  return finished;
}

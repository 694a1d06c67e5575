/** Snapshots lie beside their volume. Each is taken and removed by a job on it (docs/internals/storage.md). */
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { JobTask, Snapshot } from "@aether/core/internal/storage/job/shapes";
import { ifFound, readPages, type Aether } from "../../aether/client.ts";
import { log } from "../../base/log.ts";
import { pageOf, until, type PageRequest } from "../protocol/calls.ts";
import { CsiError, type Strings } from "../protocol/messages.ts";
import { formatSnapshotId, isVolumeId, parseSnapshotId, type SnapshotRef } from "../protocol/names.ts";
import { requireVolume } from "./volumes.ts";

export interface ListSnapshotsRequest extends PageRequest {
  readonly sourceVolumeId: string;
  readonly snapshotId: string;
}

export async function createSnapshot(aether: Aether, ref: SnapshotRef, signal: AbortSignal): Promise<object> {
  const { volume, snapshot: name } = ref;
  const other = (await readCatalogs(aether)).find((catalog) => catalog.volume !== volume && listKept(catalog).includes(name));
  if (other !== undefined) throw new CsiError("ALREADY_EXISTS", `volume ${other.volume} has a snapshot of that name`);
  await requireVolume(aether, volume);
  const fault = await runJob(aether, volume, { kind: "snapshot", name }, signal);
  // A job can fail after it has taken the snapshot, as when the machine's `after` hook does.
  const taken = await findSnapshot(aether, ref);
  if (taken !== undefined) return { snapshot: describe(volume, taken) };
  throw new CsiError(
    /\bquota\b|\bfree\b/.test(fault) ? "RESOURCE_EXHAUSTED" : "INTERNAL",
    `the snapshot was not taken: ${fault}`,
  );
}

export async function deleteSnapshot(aether: Aether, ref: SnapshotRef, signal: AbortSignal): Promise<void> {
  const fault = await runJob(aether, ref.volume, { kind: "remove-snapshot", name: ref.snapshot }, signal);
  if ((await findSnapshot(aether, ref)) !== undefined) throw new CsiError("INTERNAL", `the snapshot was not removed: ${fault}`);
}

export async function listSnapshots(aether: Aether, request: ListSnapshotsRequest): Promise<object> {
  const { snapshotId, sourceVolumeId } = request;
  const only = snapshotId === "" ? sourceVolumeId || undefined : (parseSnapshotId(snapshotId)?.volume ?? "");
  const catalogs = only === undefined ? await readCatalogs(aether) : [(await readCatalog(aether, only)) ?? []].flat();
  const all = catalogs
    .flatMap(({ volume, snapshots }) => snapshots.map((each) => ({ snapshot: describe(volume, each) })))
    .filter(
      ({ snapshot }) => [snapshot.snapshotId, ""].includes(snapshotId) && [snapshot.sourceVolumeId, ""].includes(sourceVolumeId),
    );
  return pageOf(request, all, ({ snapshot }) => snapshot.snapshotId);
}

export const findSnapshot = async (aether: Aether, { volume, snapshot }: SnapshotRef): Promise<Snapshot | undefined> =>
  (await readCatalog(aether, volume))?.snapshots.find(({ name }) => name === snapshot);

export const readCatalog = async (aether: Aether, volume: string): Promise<CatalogShown | undefined> =>
  isVolumeId(volume) ? ifFound(aether.volumeBackups.get(volume)) : undefined;

/** The names of those that somebody has asked for, also if they are still being taken. A schedule's are not among them. */
export const listKept = ({ snapshots, jobs }: CatalogShown): readonly string[] => [
  ...snapshots.flatMap(({ name, scheduled, keptUntil }) => (scheduled || keptUntil !== undefined ? [] : name)),
  ...jobs.flatMap(({ task }) => (task.kind === "snapshot" ? (task.name ?? []) : [])),
];

/** Gives the parameters of a class, which must be among the `known` ones. The sidecars' own are left out. */
export function checkParameters(parameters: Strings, known: readonly string[]): Strings {
  const given = Object.entries(parameters).filter(([key]) => !key.startsWith("csi.storage.k8s.io/"));
  const [unknown] = given.find(([key]) => !known.includes(key)) ?? [];
  if (unknown === undefined) return Object.fromEntries(given);
  throw new CsiError("INVALID_ARGUMENT", `there is no parameter ${unknown}; the class takes ${known.join(", ") || "none"}`);
}

async function readCatalogs(aether: Aether): Promise<readonly CatalogShown[]> {
  const all = await readPages(
    (after) => aether.volumeBackups.list({ query: { after } }),
    ({ volumes }) => volumes,
  );
  return all.filter(({ volume }) => isVolumeId(volume));
}

/** Waits for the jobs of earlier calls, and requests the task unless it is done then. Resolves with the job's fault, or "". */
async function runJob(aether: Aether, volume: string, task: JobTask & { name: string }, signal: AbortSignal): Promise<string> {
  const awaitIdle = () =>
    until(signal, async () => {
      const catalog = await readCatalog(aether, volume);
      const open = catalog?.jobs.find((job) => "name" in job.task && job.task.name === task.name);
      return open === undefined ? (catalog ?? null) : (open.waiting ?? `job ${open.id} is ${open.state}`);
    });
  const exists = (await awaitIdle())?.snapshots.some(({ name }) => name === task.name) === true;
  if (exists === (task.kind === "snapshot")) return "";
  const { job } = (await aether.volumeBackups.request(volume, { body: { task } })).answer;
  log("info", "job-requested", { job, ...task });
  await awaitIdle();
  return (await ifFound(aether.volumeBackups.job(job)))?.outcome.fault ?? "";
}

const describe = (volume: string, { name, at, sizeBytes }: Snapshot) => ({
  snapshotId: formatSnapshotId({ volume, snapshot: name }),
  sourceVolumeId: volume,
  sizeBytes,
  creationTime: { seconds: Math.floor(at / 1_000), nanos: Math.floor(at % 1_000) * 1e6 },
  readyToUse: true,
});

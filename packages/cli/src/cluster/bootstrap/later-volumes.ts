/**
 * A volume may have got its first data, and its first backup, after the cluster's backup was made. The cluster's backup then has no record of
 * that data, and a new cluster would start the instance empty. Only a node can read the repository, so a bootstrap takes two steps:
 *
 * 1. It restores each such volume as a used one on a node that does not exist. So the instance waits, also if the bootstrap is interrupted.
 * 2. When the nodes are ready, it gives up those of which the repository has no later backup. An earlier one is of a volume that a
 *    person had deleted.
 */
import { isBoundAgent } from "@aether/core/internal/cluster/agent/restore";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { services } from "@aether/core/internal/delivery/application/state";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import type { Outcome } from "@aether/core/internal/storage/job/shapes";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { isReader, isShared, volumeIdOf, storageOf } from "@aether/core/internal/workloads/spec/storage";
import type { Desired } from "@aether/core/internal/workloads/workload/restore";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import * as Schema from "effect/Schema";
import { type Api, clientOf, once } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { readVolume } from "../../base/placement/volumes.ts";
import { requestJob, pollJob } from "../../storage/backup/api.ts";
import { unreadableText } from "@aether/core/internal/storage/backup/unreadable-text";
import { lookUpFullNames } from "../../base/names/lookup.ts";
import { volumeBackupIn } from "@aether/core/internal/config/volume-backup-section";
import { listAdoptedVolumes } from "./adopted-disks.ts";

const placeholderNode = "old-cluster";
const listingMs = 60_000;

/** The things with a record for each such volume, and the ids of these volumes. */
export function holdLaterVolumes(
  things: readonly WantedThing[],
  configuration: unknown,
): { things: readonly WantedThing[]; held: readonly string[] } {
  const records = readThings<VolumeRow>(things, volumes);
  const survivors = [...readThings<{ duty: string }>(things, agents)].flatMap(([id, agent]) =>
    isBoundAgent(id, agent) || agent.duty === "gone" ? [] : id,
  );

  const adopted = listAdoptedVolumes(things);
  const held = new Map<string, WantedThing>();
  for (const { id, record } of listCoveredVolumes(things, configuration)) {
    const known = records.get(id);
    // An agent that follows the new cluster may have newer data than any backup, which a restore would replace unseen.
    const mayHaveSurvived = known === undefined ? survivors.length > 0 : survivors.includes(known.node ?? "");
    // Shared storage and cloud disks outlive the cluster.
    if (known?.used === true || mayHaveSurvived || isShared(record.driver) || adopted.has(id)) continue;
    held.set(id, { noun: volumes.name, id, wanted: { ...(known ?? record), node: placeholderNode, used: true } });
  }
  const others = things.filter(({ noun, id }) => noun !== volumes.name || !held.has(id));
  return { things: [...others, ...held.values()], held: [...held.keys()] };
}

function readThings<Row>(things: readonly WantedThing[], { name }: { readonly name: string }): ReadonlyMap<string, Partial<Row>> {
  return new Map(things.filter(({ noun }) => noun === name).map(({ id, wanted }) => [id, Object(wanted) as Partial<Row>]));
}

/** The volumes that a backup's workloads declare, and that their own policy or the default one of `configuration` covers. */
export function listCoveredVolumes(things: readonly WantedThing[], configuration: unknown) {
  const owners = readThings<{ application: string; release: unknown }>(things, services);
  const hasDefaultPolicy = volumeBackupIn(configuration) !== undefined;
  return [...readThings<Desired>(things, workloads)].flatMap(([name, { spec, state }]) => {
    const hasRepository = hasDefaultPolicy || spec?.backup?.repository !== undefined;
    if (state === "removed" || !hasRepository || !Schema.is(WorkloadSpec)(spec)) return [];
    const owner = owners.get(spec.service ?? "");
    // A service without a release starts nothing, and its next deployment must not wait.
    return owner?.release === null ? [] : listBackedUpVolumes(name, spec, owner?.application ?? spec.application);
  });
}

/** The ids of a daemon's volumes have the names of nodes, so they cannot be told from its spec. */
function listBackedUpVolumes(workload: string, spec: WorkloadSpec, application: string | undefined) {
  const slots = Array.from({ length: spec.type === "daemon" ? 0 : spec.replicas }, (_, slot) => String(slot));
  const own = spec.template.volumes.filter((entry) => !isReader(entry) && entry.volume === undefined);
  return own.flatMap((entry) => {
    if (spec.backup?.volumes?.includes(entry.name) === false) return [];
    const names = entry.ofApplication && application !== undefined && { keptFor: application, shortName: entry.name };
    const record = { ...storageOf(entry), sizeBytes: entry.sizeBytes, tenant: spec.tenant ?? null, ...names };
    return slots.map((slot) => ({ id: volumeIdOf(workload, slot, entry), record }));
  });
}

/** Returns what is left to do for the volumes that stay held. `since` is the time of the cluster's backup. */
export async function releaseLaterVolumes(api: Api, held: readonly string[], since: number): Promise<readonly LooseEnd[]> {
  const ends = await Promise.all(held.map((id) => releaseVolume(api, id, since)));
  return ends.flat();
}

async function releaseVolume(api: Api, id: string, since: number): Promise<readonly LooseEnd[]> {
  // An earlier run has given the volume up, or a person has restored it.
  const isHeld = async () => (await readVolume(api, id))?.node === placeholderNode;
  if (!(await isHeld())) return [];
  const nameOf = await lookUpFullNames(api, "volume", [id]);
  const ends = adviseOnHeldVolume(nameOf(id), await orNull(readRepository(api, id)), since);
  if (ends.length === 0 && (await isHeld())) await clientOf(api).workloads.deleteVolume(id, once({}));
  return ends;
}

/** Empty only if the volume certainly has no backup after the time `since`. */
export function adviseOnHeldVolume(name: string, listed: Outcome | null, since: number): readonly LooseEnd[] {
  const restore = { what: `the data that volume ${name} got after this backup`, command: `aether volume restore ${name}` };
  const restoreOrRemove = (doubt: string) => [
    restore,
    { what: `${doubt}, start empty`, command: `aether volume remove ${name}` },
  ];
  if (listed?.backups === undefined) return restoreOrRemove(`no node has read the repository of ${name}; if it has no backup`);
  if (listed.backups.some(({ at }) => at >= since)) return [restore];
  // Its folder may not be mounted or copied yet.
  if (listed.isRepositoryMissing === true) return restoreOrRemove(`the repository of ${name} is missing; if there never was one`);
  const unreadable = unreadableText(listed);
  if (unreadable !== undefined) return restoreOrRemove(`${unreadable}; if ${name} has none there`);
  // Only the list of foreign backups shows that the repository was read.
  if (listed.foreign === undefined) return restoreOrRemove(`the repository of ${name} may be missing; if it has no backup`);
  // The application may have been renamed after the cluster's backup.
  if (listed.foreign.some(({ at }) => at >= since))
    return restoreOrRemove(`the backups of ${name} name another application; if they are not its own`);
  return [];
}

/** Null if the job has failed, or no node can take it. */
async function readRepository(api: Api, volume: string): Promise<Outcome | null> {
  const job = await requestJob(api, volume, { kind: "list", from: volume });
  const listed = await orNull(pollJob(api, job, { what: `job ${job} has ended`, withinMs: listingMs, everyMs: 500 }));
  if (listed === null) await clientOf(api).volumeBackups.cancel(job, once({}));
  return listed?.state === "succeeded" ? listed.outcome : null;
}

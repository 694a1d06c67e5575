/**
 * The next step for the record of one repository. The first of these that has something to do is taken:
 *
 * 1. Close it if its owner is gone, and strike out the heirs that are deleted. Their names and ids are free for others from then on.
 * 2. Request the job that gives it the policy's password. Such jobs run one at a time, and one that fails is repeated.
 */
import { agents, agentSupports } from "../../../cluster/agent/state.ts";
import { isSettled } from "../../../cluster/generation/state.ts";
import { allMembers } from "../../../cluster/member/state.ts";
import { isSameJson } from "../../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { catalogOf, catalogs } from "../state.ts";
import { continuesBackups } from "../timeline.ts";
import { isResponding } from "../../failover/volume-failover.ts";
import { VolumeJobRequested } from "../../job/events.ts";
import { isAllDisks } from "../../job/limits.ts";
import { volumeJobs } from "../../job/state.ts";
import { specOfVolume } from "../../volume/replicas.ts";
import { volumes } from "../../volume/state.ts";
import { BackupRepositoryRecorded, BackupRepositoryRekeyBegun, type RepositoryRecord } from "../../repository/events.ts";
import { findOpened, parseRepositoryName, sharedRepository } from "../../job/repository-names.ts";
import {
  backupRepositories,
  findClusterStorage,
  findOwnRepository,
  findRecord,
  ownerExists,
  usesClusterStorage,
} from "../../repository/state.ts";

const retryMs = 600_000;

/** `bits` are random, and name a new job. */
export function reviewRepository(world: World, name: string, now: number, bits: string): readonly DomainEvent[] {
  const row = world.get(backupRepositories, name)?.row;
  if (row === undefined || !isSettled(world)) return [];
  const record = withoutGoneOwners(world, name, row.record);
  if (!isSameJson(record, row.record)) return [BackupRepositoryRecorded.of(name, { record })];

  const storage = findClusterStorage(world);
  const isBehind = record.state !== "absent" && record.address === storage?.address && record.password !== storage.password;
  if (!isBehind || now < (row.retryAt ?? 0) || mustWait(world, name)) return [];
  const volume = findCarrier(world, name, record);
  if (volume === undefined) return [];
  // A job that waited for a member would hold up the volume's backups.
  const member = findRekeyingMember(world, volume, name, 0);
  if (member !== undefined && !isResponding(world, member)) return [];
  const request = {
    task: { kind: "list", from: volume },
    tenant: specOfVolume(world, volume)?.tenant ?? null,
    dueAt: null,
  } as const;
  return [
    VolumeJobRequested.of(`${volume}.${bits.slice(0, 8)}`, { ...request, rekeys: name }),
    BackupRepositoryRekeyBegun.of(name, { retryAt: now + retryMs }),
  ];
}

/** A step of a volume's review. Only its catalog tells that the cluster has made backups in the shared repository. */
export function recordSharedRepository(world: World, volume: string): readonly DomainEvent[] {
  const storage = findClusterStorage(world);
  if (storage === undefined || (findRecord(world, sharedRepository)?.state ?? "absent") !== "absent") return [];
  const { location, backups } = catalogOf(world, volume);
  const isUsed = location === storage.address && backups.some(({ repository }) => repository === undefined);
  if (!isUsed || !usesClusterStorage(world, specOfVolume(world, volume))) return [];
  return [
    BackupRepositoryRecorded.of(sharedRepository, { record: { ...storage, state: "password-only", volumes: [], heirs: [] } }),
  ];
}

/**
 * The node that changes the password of another repository than its job's volume has. That is a member, which has all keys anyway.
 * Undefined if the volume's own node does it, because it has the key too, or because no member runs an agent.
 */
export function findRekeyingMember(world: World, volume: string, rekeys: string | undefined, turn: number): string | undefined {
  if (rekeys === undefined || rekeys === findOwnRepository(world, volume)) return undefined;
  const nodes = allMembers(world).flatMap(({ name }) => (world.get(agents, name) === undefined ? [] : name));
  const ready = nodes.filter((node) => isResponding(world, node));
  // A member may lack restic or the folder, so the next attempt may take another.
  return ready[turn % ready.length] ?? nodes[0];
}

function withoutGoneOwners(world: World, name: string, record: RepositoryRecord): RepositoryRecord {
  const isKept = (id: string): boolean =>
    isAllDisks(id) ? specOfVolume(world, id) !== undefined : world.get(volumes, id)?.row.wanted === "kept";
  const isAbandoned = record.state === "open" && !ownerExists(world, parseRepositoryName(name).owner);
  return { ...record, heirs: record.heirs.filter(isKept), ...(isAbandoned && { state: "closed" }) };
}

/** A job that was ordered before the change has only the former key, and would lose it halfway. */
function mustWait(world: World, name: string): boolean {
  return world.by(volumeJobs, "open", "yes").some(({ row }) => {
    if (row.node !== null && !isResponding(world, row.node)) return false;
    if (row.rekeys !== undefined) return row.node !== null || row.rekeys === name;
    return findOpened(row.order?.storage?.repositories ?? [], name) !== undefined;
  });
}

/** A job belongs to a volume, which is one of the repository's own if possible. A drill has none, so it changes no password. */
function findCarrier(world: World, name: string, { heirs }: RepositoryRecord): string | undefined {
  const canCarry = (volume: string): boolean => {
    const row = world.get(volumes, volume)?.row;
    if (row?.wanted !== "kept" || !isResponding(world, row.node) || !agentSupports(world, row.node, "ownRepositories"))
      return false;
    return usesClusterStorage(world, specOfVolume(world, volume)) && continuesBackups(world, volume);
  };
  const own = heirs.find((volume) => findOwnRepository(world, volume) === name && canCarry(volume));
  return own ?? Array.from(world.all(catalogs), ({ id }) => id).find(canCarry);
}

/** A repository below the address of `[volume_backup]`. Its id is its name (docs/internals/storage.md). */
import { supports } from "../../cluster/cluster/state.ts";
import { services } from "../../delivery/application/state.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { keptVolumes, listOwnerNames, noApplication } from "../../workloads/names/application-names.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { defaultPolicyOf } from "../../workloads/spec/default-backup.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { specOfVolume } from "../volume/replicas.ts";
import type { RepositoryRecord } from "./events.ts";
import { formatRepositoryName, parseRepositoryName, sharedRepository, type RepositoryOwner } from "../job/repository-names.ts";

export interface RepositoryRow {
  readonly record: RepositoryRecord;
  readonly retryAt: number | null;
}

export const backupRepositories: Table<RepositoryRow, "owner" | "volume"> = {
  name: "backup-repository",
  indexes: {
    owner: (_row, id) => (id === sharedRepository ? [] : [formatRepositoryName(parseRepositoryName(id).owner)]),
    volume: ({ record }) => record.volumes,
  },
  due: ({ retryAt }) => retryAt,
};

/** The address and the password of `[volume_backup]`, once its volumes have repositories of their own. */
export function findClusterStorage(world: World): Pick<RepositoryRecord, "address" | "password"> | undefined {
  const repository = defaultPolicyOf(world)?.repository;
  if (repository?.password === undefined || !supports(world, "ownRepositories")) return undefined;
  return { address: repository.location, password: repository.password };
}

export const usesClusterStorage = (world: World, spec: WorkloadSpec | undefined): boolean =>
  spec !== undefined && spec.backup?.repository === undefined && findClusterStorage(world) !== undefined;

export function findRecord(world: World, name: string): RepositoryRecord | undefined {
  const record = world.get(backupRepositories, name)?.row.record;
  return record?.address === findClusterStorage(world)?.address ? record : undefined;
}

/** The names of those among the rows that are repositories at the present address. */
export const listPresent = (world: World, rows: Iterable<Stored<RepositoryRow>>): readonly string[] =>
  Array.from(rows, ({ id }) => id).filter((name) => (findRecord(world, name)?.state ?? "absent") !== "absent");

/** The names of the owner's repositories, and of those of its earlier namesakes, the newest first. */
export const listGenerations = (world: World, owner: RepositoryOwner): readonly string[] =>
  listPresent(world, world.by(backupRepositories, "owner", formatRepositoryName(owner))).toSorted(
    (a, b) => parseRepositoryName(b).generation - parseRepositoryName(a).generation,
  );

/** Undefined if nothing declares the volume. */
export function findOwner(world: World, volume: string): RepositoryOwner | undefined {
  const spec = specOfVolume(world, volume);
  if (spec === undefined) return undefined;
  const tenant = spec.tenant ?? null;
  const [application = noApplication] = listOwnerNames(world, spec) ?? [];
  if (application !== noApplication) return { tenant, kind: "app", name: application };
  return { tenant, kind: "workload", name: workloadOfVolume(world, volume) };
}

/** An owner that is removed lasts as long as its volumes are kept for it. */
export function ownerExists(world: World, { tenant, kind, name }: RepositoryOwner): boolean {
  if (kind === "app" && keptVolumes(world, { name, tenant }).length > 0) return true;
  const parts = kind === "app" ? [...world.by(services, "application", name), ...world.by(workloads, "application", name)] : [];
  return (kind === "app" ? parts.map(({ id }) => id) : [name]).some((id) => {
    const workload = world.get(workloads, id)?.row;
    // A service that has no workload yet is being deployed.
    if (workload === undefined) return kind === "app";
    return workload.wanted !== "purged" && (workload.spec.tenant ?? null) === tenant;
  });
}

/** Where the volume's next backup goes. That repository need not exist yet. */
export function findOwnRepository(world: World, volume: string): string | undefined {
  const owner = findOwner(world, volume);
  if (owner === undefined) return undefined;
  const [newest] = listGenerations(world, owner);
  if (newest === undefined) return formatRepositoryName(owner);
  const isOpen = findRecord(world, newest)?.state === "open";
  return isOpen ? newest : formatRepositoryName(owner, parseRepositoryName(newest).generation + 1);
}

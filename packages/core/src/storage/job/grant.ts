import { agents } from "../../cluster/agent/state.ts";
import { loginPathsOf } from "../../workloads/secret/registry-login.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import { referencesIn, referenceText, secretPathsOf } from "../../workloads/spec/secrets.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { repositoryTenantOf, usesRepository, volumeJobs, type VolumeJobRow } from "./state.ts";
import type { SecretReference } from "../../config/references.ts";
import type { World } from "../../kernel/world.ts";
import type { LogTerms } from "../database/events.ts";
import { databases } from "../database/state.ts";
import { repositoryKeyPath, repositoryOfKeyPath } from "./repository-key-path.ts";
import { findOpened } from "./repository-names.ts";
import { defaultPolicyOf } from "../../workloads/spec/default-backup.ts";

/**
 * A node may have the secrets of a repository and of its data only while it has a job there, those of a service only to replay its log, and
 * the key of a TPM only for a drill.
 */
export const volumeJobGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    listRepositoryJobs(world, agent).flatMap((row) => {
      const { order, task, tenant } = row;
      const tpmKey = task.kind === "drill" ? order?.definition?.template.vm?.tpmKey : undefined;
      const others = [...referencesIn([tpmKey ?? ""], tenant), ...(order?.secrets ?? [])];
      const ofRepository = order?.storage === undefined ? repositorySecretsOf(order?.policy, repositoryTenantOf(row)) : [];
      const { template } = order?.service ?? {};
      const ofReplay =
        template === undefined ? [] : [...secretPathsOf(template, tenant), ...loginPathsOf(template.image, tenant)];
      return [...ofRepository, ...ofReplay, ...others.map(({ path }) => path)];
    }),
  usersOf: (world, path) => [
    ...(repositorySecretsOf(defaultPolicyOf(world), null).includes(path) ? ["the default backup policy"] : []),
    ...world
      .by(workloads, "backupSecret", path)
      .flatMap(({ id, row }) => (isRemoved(row.wanted) ? [] : `the backups of workload ${id}`)),
  ],
};

/** A database's node has the secrets of its log's repository for as long as it has the database. The policy names them, so it is their user. */
export const databaseLogGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    listLogTerms(world, agent).flatMap(({ repository, own, tenant, usesClusterSecrets }) =>
      own === undefined ? repositorySecretsOf({ repository }, usesClusterSecrets ? null : tenant) : [],
    ),
  usersOf: () => [],
};

/** `repository`: the node gets only the key that the secret gives for this repository. */
export interface StorageGrant {
  readonly secret: SecretReference;
  readonly repository?: string;
}

/**
 * What the node's jobs and logs may have to reach the repositories below the cluster's address, by the reference that it asks for. A whole path would
 * be too much, because the storage's keys and the operator's password may be fields of one secret.
 */
export function listStorageGrants(world: World, agent: string, askedPaths: readonly string[]): ReadonlyMap<string, StorageGrant> {
  const grants = new Map<string, StorageGrant>();
  const ofJobs = listRepositoryJobs(world, agent).map(({ order }) => ({
    repository: order?.policy.repository,
    opened: order?.storage?.repositories ?? [],
  }));
  const ofLogs = listLogTerms(world, agent).map(({ repository, own }) => ({ repository, opened: own ? [own] : [] }));
  const askedNames = askedPaths.map(repositoryOfKeyPath);
  for (const { repository, opened } of [...ofJobs, ...ofLogs]) {
    const { accessKey = "", secretKey = "", sshKey = "" } = repository ?? {};
    // An order does not name the generations that only its node has found.
    const asked = askedNames.flatMap((name) => {
      const entry = findOpened(opened, name);
      return entry === undefined ? [] : { ...entry, name };
    });
    for (const { name, keysFrom, password = "" } of [...opened, ...asked]) {
      for (const secret of referencesIn([accessKey, secretKey, sshKey, password], null))
        grants.set(referenceText(secret), { secret });
      for (const text of keysFrom)
        for (const secret of referencesIn([text], null)) grants.set(repositoryKeyPath(name, text), { secret, repository: name });
    }
  }
  return grants;
}

function listRepositoryJobs(world: World, agent: string): readonly VolumeJobRow[] {
  const incarnation = world.get(agents, agent)?.row.incarnation;
  const jobs = world.by(volumeJobs, "view", agent).map(({ row }) => row);
  return jobs.filter(
    ({ order, task }) => (usesRepository(task) || order?.timeline !== undefined) && order?.incarnation === incarnation,
  );
}

function listLogTerms(world: World, agent: string): readonly LogTerms[] {
  const incarnation = world.get(agents, agent)?.row.incarnation;
  return world.by(databases, "view", agent).flatMap(({ row }) => (row.incarnation === incarnation && row.terms) || []);
}

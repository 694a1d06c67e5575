/**
 * The backup policy in force. Three layers are merged key by key: the defaults, the cluster's `[volume_backup]`, and the workload's
 * `[backup]`. Only a repository and its credentials are taken from one layer together.
 */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { theCluster } from "../../cluster/cluster/state.ts";
import { withoutUndefined } from "../../config/toml/defaults.ts";
import type { Fault } from "../../config/toml/file.ts";
import { volumeBackupDefaults, volumeBackupIn, type VolumeBackupSection } from "../../config/volume-backup-section.ts";
import { isRecord } from "../../kernel/json.ts";
import type { World } from "../../kernel/world.ts";
import { buildBackupPolicy, loadBackupKeys, storeBackupKeys, type BackupKeys } from "./backup-keys.ts";
import { repositoryFaults, scheduleFaults } from "./backup-rules.ts";
import type { BackupPolicy } from "./backup.ts";
import { backupSection } from "./keys/backup.ts";
import type { Value } from "./keys/values.ts";

interface Parsed {
  readonly keys?: BackupKeys;
  /** That of a workload without `[backup]`. */
  readonly policy?: BackupPolicy;
  readonly faults: readonly Fault[];
}

/** The part of a workload's spec that counts here. */
export interface BackedUp {
  readonly backup?: BackupPolicy;
  readonly template: { readonly volumes: readonly unknown[] };
}

const defaultKeys = decodeKeys(volumeBackupDefaults) as BackupKeys;
const noSection: Parsed = { faults: [] };

/** Rules ask for the policy with every volume and every auction. */
const parsedSections = new WeakMap<VolumeBackupSection, Parsed>();
const mergedPolicies = new WeakMap<BackupPolicy, { readonly cluster: Parsed; readonly merged: BackupPolicy }>();

/** What holds for a volume when no file says anything. It has no repository. */
export const policyOfDefaults = mergeKeys({}, {});

/** The policy that applies to a workload's volumes. Undefined if neither the workload nor the cluster has one. */
export function backupPolicyOf(world: World, spec: BackedUp | undefined): BackupPolicy | undefined {
  if (spec === undefined) return undefined;
  const cluster = spec.template.volumes.length === 0 ? noSection : parseDefaultPolicy(theCluster(world)?.row.configuration);
  if (spec.backup === undefined) return cluster.policy;
  const known = mergedPolicies.get(spec.backup);
  if (known?.cluster === cluster) return known.merged;
  const merged = mergeKeys(cluster.keys ?? {}, withoutUndefined(loadBackupKeys(spec.backup)));
  mergedPolicies.set(spec.backup, { cluster, merged });
  return merged;
}

export const defaultPolicyOf = (world: World): BackupPolicy | undefined =>
  parseDefaultPolicy(theCluster(world)?.row.configuration).policy;

/** `configuration` is a cluster file, or what the log stores of it. A section with faults gives no policy. */
export function parseDefaultPolicy(configuration: unknown): Parsed {
  const section = volumeBackupIn(configuration);
  if (!isRecord(section) || Object.keys(section).length === 0) return noSection;
  const parsed = parsedSections.get(section) ?? parseSection(section);
  parsedSections.set(section, parsed);
  return parsed;
}

/** The result is what agents are sent, so it has only the fields that they know: `keep` has the rules that are on, and none to keep all. */
function mergeKeys(cluster: BackupKeys, own: BackupKeys): BackupPolicy {
  const written = { ...defaultKeys, ...cluster, ...own };
  const { repository } = buildBackupPolicy(own.repository === undefined ? cluster : own);
  const { keepAll, keep, schedule, repository: _mixed, ...policy } = buildBackupPolicy(written);
  return {
    ...policy,
    ...(repository !== undefined && { repository, ...(schedule && { schedule }) }),
    keep: keepAll === true ? {} : Object.fromEntries(Object.entries(keep).filter(([, count]) => count > 0)),
  };
}

/** A value that does not fit its key is undefined. */
function decodeKeys(section: object): Readonly<Record<string, unknown>> {
  const keys: Readonly<Record<string, Value<unknown> | undefined>> = backupSection.keys;
  return Object.fromEntries(
    Object.entries(section).map(([name, value]) => {
      const key = keys[name];
      return [name, key && Option.getOrUndefined(Schema.decodeUnknownOption(key.schema)(value))];
    }),
  );
}

function parseSection(section: VolumeBackupSection): Parsed {
  const declared: Readonly<Record<string, Value<unknown> | undefined>> = backupSection.keys;
  const keys = decodeKeys(section);
  const wrongValues = Object.keys(keys)
    .filter((name) => keys[name] === undefined)
    .map((name) => ({ path: ["volume_backup", name], message: `${name} does not fit`, hint: declared[name]?.rule ?? "" }));
  if (wrongValues.length > 0) return { faults: wrongValues };

  const stored = { repository: { location: "" }, ...storeBackupKeys(keys) };
  const faults = [...scheduleFaults(stored), ...repositoryFaults(stored)];
  if (faults.length === 0) return { keys, policy: mergeKeys(keys, {}), faults };
  return { faults: faults.map((fault) => ({ ...fault, path: fault.path.with(0, "volume_backup") })) };
}

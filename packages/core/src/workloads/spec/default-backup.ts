/** The cluster's default backup policy, from `[volume_backup]`. It covers the volumes of every workload that names no repository. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { theCluster } from "../../cluster/cluster/state.ts";
import type { Fault } from "../../config/toml/file.ts";
import {
  defaultRetention,
  volumeBackupDefaults,
  volumeBackupIn,
  type VolumeBackupSection,
} from "../../config/volume-backup-section.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { isRecord } from "../../kernel/json.ts";
import type { World } from "../../kernel/world.ts";
import { repositoryFaults, scheduleFaults } from "./backup-rules.ts";
import { defaultBackupPolicy, type BackupPolicy } from "./backup.ts";
import { normaliseSchedule } from "./cron.ts";
import { backupSection } from "./keys/backup.ts";
import { storeKeys } from "./keys/convert.ts";
import type { Value } from "./keys/values.ts";

interface Parsed {
  readonly policy?: BackupPolicy;
  readonly faults: readonly Fault[];
}

/** The part of a workload's spec that counts here. */
export interface BackedUp {
  readonly backup?: BackupPolicy;
  readonly template: { readonly volumes: readonly unknown[] };
}

/** Rules ask for the policy with every volume and every auction. */
const parsedSections = new WeakMap<VolumeBackupSection, Parsed>();

/** `configuration` is a cluster file, or what the log stores of it. A section with faults gives no policy. */
export function parseDefaultPolicy(configuration: unknown): Parsed {
  const section = volumeBackupIn(configuration);
  if (!isRecord(section) || Object.keys(section).length === 0) return { faults: [] };
  const parsed = parsedSections.get(section) ?? parseSection(section);
  parsedSections.set(section, parsed);
  return parsed;
}

export const defaultPolicyOf = (world: World): BackupPolicy | undefined =>
  parseDefaultPolicy(theCluster(world)?.row.configuration).policy;

/** The policy that applies to a workload's volumes. */
export function backupPolicyOf(world: World, spec: BackedUp | undefined): BackupPolicy | undefined {
  if (spec === undefined || spec.template.volumes.length === 0) return spec?.backup;
  return withDefaultPolicy(spec.backup, defaultPolicyOf(world));
}

/** A `[backup]` without a repository keeps the keys that it sets, such as its hooks. */
export function withDefaultPolicy(own: BackupPolicy | undefined, fallback: BackupPolicy | undefined): BackupPolicy | undefined {
  if (fallback === undefined || own?.repository !== undefined) return own;
  const setKeys = Object.entries(own ?? {}).filter(
    ([name, value]) => !isSameJson(value, defaultBackupPolicy[name as keyof BackupPolicy]),
  );
  return { ...fallback, ...Object.fromEntries(setKeys) };
}

function parseSection(section: VolumeBackupSection): Parsed {
  const hasRetention = Object.keys(section).some((name) => name.startsWith("keep_"));
  const written = { ...volumeBackupDefaults, ...(!hasRetention && defaultRetention), ...section };
  const keys: Readonly<Record<string, Value<unknown> | undefined>> = backupSection.keys;
  const values: Record<string, unknown> = {};
  const wrongValues: Fault[] = [];
  for (const [name, value] of Object.entries(written)) {
    const key = keys[name];
    values[name] = key && Option.getOrUndefined(Schema.decodeUnknownOption(key.schema)(value));
    if (values[name] === undefined)
      wrongValues.push({ path: ["volume_backup", name], message: `${name} does not fit`, hint: key?.rule ?? "" });
  }
  if (wrongValues.length > 0) return { faults: wrongValues };

  const stored = storeKeys(backupSection.keys, values) as Partial<BackupPolicy>;
  const policy = {
    ...defaultBackupPolicy,
    ...stored,
    repository: { location: "", ...stored.repository },
    ...(written.schedule !== "none" && { schedule: normaliseSchedule(written.schedule, written.time_zone ?? "UTC") }),
  };
  const faults = [...scheduleFaults(policy), ...repositoryFaults(policy)];
  if (faults.length === 0) return { policy, faults };
  return { faults: faults.map((fault) => ({ ...fault, path: fault.path.with(0, "volume_backup") })) };
}

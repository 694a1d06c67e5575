/** From a recovery file to the backup that it opens. A rebuild and a drill both begin here. */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clusters, type ClusterRow } from "@aether/core/internal/cluster/cluster/state";
import { members } from "@aether/core/internal/cluster/member/state";
import { secrets, type SecretRow } from "@aether/core/internal/workloads/secret/state";
import { deriveCaKey } from "@aether/node/internal/base/pki/cluster-ca";
import { keyIdOf } from "@aether/node/internal/workloads/secrets/seal";
import { make as redact } from "effect/Redacted";
import { pinOfSecret, rotatedSecretName } from "../../base/pki/rotated-secret.ts";
import { openPlace, reading, type OpenedPlace } from "../../base/repository/open-place.ts";
import { accessTo, parsePlace, type BackupPlace, type KnownRemote } from "../../base/repository/place.ts";
import { commitPattern } from "../../base/repository/commit-text.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath, readTextFile } from "../../base/terminal/text-file.ts";
import { openRecovery, parseSealed, type Recovery } from "./format.ts";
import { readPassphrase } from "./passphrase.ts";
import { isBoundAgent } from "@aether/core/internal/cluster/agent/restore";
import { agents, isMemberName, type AgentRow } from "@aether/core/internal/cluster/agent/state";
import type { Profile } from "@aether/core/internal/kernel/labels";
import { cloudDisks, type CloudDiskRow } from "@aether/core/internal/storage/cloud-disk/state";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { volumes as volumeTable } from "@aether/core/internal/storage/volume/state";
import { registry } from "@aether/core/internal/registry";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { services } from "@aether/core/internal/delivery/application/state";
import { nameManyVolumes } from "@aether/core/internal/workloads/names/resolve";
import { workloads } from "@aether/core/internal/workloads/workload/state";

/** The cluster as its backup has it. */
export interface BackedUpCluster {
  readonly row: ClusterRow;
  readonly addresses: readonly string[];
  /** Of the members' agents, by node. */
  readonly profiles: ReadonlyMap<string, Profile>;
  /** The host names that only machines of the cluster's provider had. */
  readonly machineHosts: readonly string[];
  readonly disks: ReadonlyMap<string, CloudDiskRow>;
  readonly volumes: ReadonlyMap<string, VolumeRow>;
  /** The name that a volume had, by its id. */
  readonly nameOfVolume: (id: string) => string;
  readonly commit: string;
  readonly at: number;
}

export async function readRecoveryFile(path: string, shell: Shell): Promise<Recovery> {
  const text = await readTextFile(homePath(path), {
    what: "the recovery file",
    hint: "aether backup recovery-file FILE writes one",
  });
  const sealed = parseSealed(text, path);
  return openRecovery(sealed, await readPassphrase(shell));
}

/** `given` is `--from-backup`: a commit of the file's remote, or another repository. */
export function choosePlace({ remote }: Recovery, given?: string): BackupPlace {
  return given === undefined || commitPattern.test(given) ? { repository: remote, commit: given ?? null } : parsePlace(given);
}

export const remoteOf = (recovery: Recovery): KnownRemote => ({
  ...recovery,
  remoteToken: recovery.remoteToken === null ? null : redact(recovery.remoteToken),
  cluster: { name: recovery.name, secret: redact(recovery.clusterSecret) },
});

export async function fetchBackedUpCluster(recovery: Recovery, place: BackupPlace, shell: Shell): Promise<BackedUpCluster> {
  await using scratch = await mkdtempDisposable(join(tmpdir(), "aether-recovery-"));
  shell.err(`reading ${place.repository}\n`);
  const access = await accessTo(place, shell, remoteOf(recovery));
  return await readBackedUpCluster(
    recovery,
    await openPlace(place, { access, copyTo: join(scratch.path, "backup.git"), inform: () => undefined }),
  );
}

/** The names of volumes follow from these. */
const namingNouns = [volumeTable.name, workloads.name, services.name];

/** Refuses a backup whose secrets the file does not open, because no volume could be restored without them. */
export function readBackedUpCluster(
  { name, clusterSecret }: Recovery,
  { reader, commit }: OpenedPlace,
): Promise<BackedUpCluster> {
  return reading(async () => {
    let row: ClusterRow | undefined;
    const addresses: string[] = [];
    const nodes = new Map<string, AgentRow>();
    const disks = new Map<string, CloudDiskRow>();
    const volumes = new Map<string, VolumeRow>();
    const named = new MemoryWorld(registry.nouns);
    const keyIds: string[] = [];
    for await (const { noun, stored } of reader.rows(commit)) {
      if (noun === clusters.name) row = stored.row as ClusterRow;
      if (noun === members.name) addresses.push(...[(stored.row as { readonly address: string | null }).address ?? []].flat());
      if (noun === agents.name) nodes.set(stored.id, stored.row as AgentRow);
      if (noun === cloudDisks.name) disks.set(stored.id, stored.row as CloudDiskRow);
      if (noun === volumeTable.name) volumes.set(stored.id, stored.row as VolumeRow);
      if (namingNouns.includes(noun)) named.put(noun, stored);
      if (noun === secrets.name) keyIds.push(...[(stored.row as SecretRow).sealed?.keyId ?? []].flat());
    }
    if (row?.name !== name)
      throw new Failure(exit.rejected, `the backup is not of the cluster ${name}`, "name its repository with --from-backup");
    if (keyIds.length > 0 && !keyIds.includes(keyIdOf(deriveCaKey(clusterSecret, name))))
      throw new Failure(
        exit.rejected,
        "the recovery file does not open the backup's secrets: the cluster secret was rotated between the two",
        "take the recovery file of that time, or name a commit of this file's time: --from-backup COMMIT",
      );
    const { at } = await reader.manifest(commit);
    const profiles = new Map([...nodes].filter(([id]) => isMemberName(id)).map(([id, { profile }]) => [id, profile]));
    const machineHosts = listMachineHosts(nodes);
    return { row, addresses, profiles, machineHosts, disks, volumes, nameOfVolume: nameManyVolumes(named), commit, at };
  });
}

function listMachineHosts(nodes: ReadonlyMap<string, AgentRow>): readonly string[] {
  const machines = new Set<string>();
  const joined = new Set<string>();
  for (const [id, row] of nodes) {
    const name = row.report?.state.hostName;
    if (name !== undefined) (isBoundAgent(id, row) ? machines : joined).add(name);
  }
  return [...machines.difference(joined)];
}

/** It names the cluster secret where `keepRotatedSecret` saves it. */
export async function buildSecuritySection({ name, clusterSecret }: Recovery) {
  return { cluster_secret: `\${secrets:${rotatedSecretName(name, await pinOfSecret(name, clusterSecret))}}` };
}

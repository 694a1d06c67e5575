/** The cluster file of a rebuilt cluster: the old one from the backup, with the new place. */
import { join } from "node:path";
import type { ClusterRow } from "@aether/core/internal/cluster/cluster/state";
import { isBucketUrl } from "@aether/core/internal/config/backup-bucket";
import { cloudNames } from "@aether/core/internal/config/cloud-settings";
import { renderClusterFile } from "@aether/core/internal/config/write-cluster-file";
import { writeDurably } from "@aether/system/internal/durable-file";
import { parse, stringify } from "smol-toml";
import { secretsFolder } from "../../base/home/home.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseHostEntry } from "../hosts/placement.ts";
import { readClusterFile } from "../provision/cluster-plan.ts";
import type { Recovery } from "../recovery-file/format.ts";
import { withoutLocalKeys } from "../recovery-file/local-keys.ts";
import { buildSecuritySection } from "../recovery-file/read.ts";
import { keepRotatedSecret } from "../../base/pki/rotated-secret.ts";

export interface Sections {
  readonly cluster: { readonly name: string; readonly size?: number };
  readonly cloud: { readonly provider: string; readonly packages?: readonly string[] };
  readonly hosts?: readonly { readonly address: string }[];
  readonly backup?: object | undefined;
  readonly volume_backup?: object | undefined;
}

const parseSections = (text: string): Sections => parse(text) as unknown as Sections;

/** No cluster begins with an even size. */
const oddSizeWithin = (size: number): number => (size % 2 === 1 ? size : size - 1);

export async function chooseSections(row: ClusterRow, call: Invocation, shell: Shell): Promise<Sections> {
  const old = withoutLocalKeys(parseSections(renderClusterFile({ ...row, size: oddSizeWithin(row.size) })), shell);
  const hosts = [...new Set(call.texts("host"))];
  const file = call.text("cluster-file");
  if (file === undefined) return hosts.length === 0 ? old : moveToHosts(old, hosts);
  if (hosts.length > 0) throw usage("--host and --cluster-file do not go together", "put the hosts into that file");
  const { text, hosts: inventory } = (await readClusterFile(file, shell)).result;
  const given = parseSections(text);
  return {
    ...given,
    cloud: { ...given.cloud, ...(inventory && { provider: "hosts" }) },
    cluster: { ...given.cluster, name: row.name, size: oddSizeWithin(given.cluster.size ?? 3) },
    backup: old.backup,
    volume_backup: old.volume_backup ?? given.volume_backup,
  };
}

/** Fewer hosts than the cluster had give the largest odd size that fits. Further ones are spare. */
export function moveToHosts(old: Sections, hosts: readonly string[]): Sections {
  const ofPlace = new Set(["local", "pools", ...cloudNames]);
  const fitting = Math.min(old.cluster.size ?? 3, hosts.length);
  const { provider, packages = [] } = old.cloud;
  return {
    ...Object.fromEntries(Object.entries(old).filter(([section]) => !ofPlace.has(section))),
    cluster: { name: old.cluster.name, size: oddSizeWithin(fitting) },
    cloud: provider === "hosts" ? old.cloud : { provider: "hosts", packages },
    hosts: hosts.map(parseHostEntry),
  };
}

const tokenPathOf = ({ name }: Recovery): string => `${name}/backup-token`;

export async function saveSecrets(recovery: Recovery, home: string): Promise<void> {
  const { name, clusterSecret, remote, remoteToken } = recovery;
  await keepRotatedSecret(home, name, clusterSecret);
  if (remoteToken !== null && !isBucketUrl(remote))
    await writeDurably(join(secretsFolder(home), tokenPathOf(recovery)), `${remoteToken}\n`, 0o600);
}

/** The text of a file that names what {@link saveSecrets} saves. */
export async function renderWithSecrets(sections: Sections, recovery: Recovery): Promise<string> {
  // A backup from elsewhere may name another remote, which must not get this token.
  const backup = { ...sections.backup, ...describeRemote(recovery) };
  return stringify({ ...sections, security: await buildSecuritySection(recovery), backup });
}

function describeRemote(recovery: Recovery): object {
  // The new cluster finds a bucket by `[volume_backup]`, and its keys among the restored secrets.
  if (isBucketUrl(recovery.remote)) return { remote: undefined };
  return {
    remote: recovery.remote,
    remote_user: recovery.remoteUser,
    remote_ca: recovery.remoteCa ?? undefined,
    remote_token: recovery.remoteToken === null ? undefined : `\${secrets:${tokenPathOf(recovery)}}`,
  };
}

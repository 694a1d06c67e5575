/** The secrets that rotations have made or replaced on this computer. Each has a file named for its CA, which stays once it was in use. */
import { basename, dirname, join } from "node:path";
import { caPin } from "@aether/node/internal/base/pki/ca-bundle";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { secretsFolder, type ClusterFolder } from "../home/home.ts";
import { certificateOf } from "./person.ts";

/** Below `$AETHER_HOME/secrets`, so a cluster file can name it by `${secrets:…}`. */
export const rotatedSecretName = (cluster: string, pin: string): string => `${cluster}/cluster-secret-${pin.slice(0, 12)}`;

export const rotatedSecretFile = (home: string, cluster: string, pin: string): string =>
  join(secretsFolder(home), rotatedSecretName(cluster, pin));

/** Returns the path. */
export async function keepRotatedSecret(home: string, cluster: string, secret: string): Promise<string> {
  const path = rotatedSecretFile(home, cluster, await pinOfSecret(cluster, secret));
  await writeDurably(path, `${secret}\n`, 0o600);
  return path;
}

export async function pinOfSecret(cluster: string, secret: string): Promise<string> {
  const { deriveCa } = await import("@aether/node/internal/base/pki/cluster-ca");
  return caPin((await deriveCa(secret, cluster)).certificate);
}

/**
 * The secret of the CA that the folder has now, if a rotation made it here; else null. It also overwrites the folder's secret file, if
 * there is one. So a rotation whose command was interrupted is completed by whatever needs the secret next.
 */
export async function adoptRotatedSecret(folder: ClusterFolder): Promise<string | null> {
  const home = dirname(dirname(folder.root));
  const cluster = basename(folder.root);
  const ca = certificateOf((await readIfThere(join(folder.pki, "ca.pem"))) ?? "");
  const rotated = ca === null ? null : await readIfThere(rotatedSecretFile(home, cluster, caPin(ca)));
  const kept = rotated === null ? null : await readIfThere(folder.secret);
  if (rotated === null || kept === null || kept.trim() === rotated.trim()) return rotated;
  // Older backups need it.
  if (kept.trim() !== "") await keepRotatedSecret(home, cluster, kept.trim());
  await writeDurably(folder.secret, rotated, 0o600);
  return rotated;
}

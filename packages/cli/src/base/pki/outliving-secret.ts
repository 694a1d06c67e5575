/** The cluster secret outlives `cluster destroy`: any copy of a backup needs it, and nobody knows which copies there are. */
import { basename } from "node:path";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { ClusterFolder } from "../home/home.ts";
import type { Shell } from "../terminal/shell.ts";
import { adoptRotatedSecret, keepRotatedSecret, pinOfSecret, rotatedSecretName } from "./rotated-secret.ts";

/**
 * Call it before anything is deleted. Returns fields for the command's result. There are none if Aether keeps no secret on this
 * computer: then the operator keeps it elsewhere.
 */
export async function keepSecretForBackups(
  shell: Pick<Shell, "home" | "err">,
  folder: ClusterFolder,
): Promise<{ readonly secretFile?: string }> {
  // A rebuild, like a rotation, puts the secret where it outlives the folder.
  const outliving = await adoptRotatedSecret(folder);
  const cluster = basename(folder.root);
  const secret = (outliving ?? (await readIfThere(folder.secret)))?.trim() ?? "";
  if (secret === "") return {};
  const secretFile = await keepRotatedSecret(shell.home, cluster, secret);
  const reference = `\${secrets:${rotatedSecretName(cluster, await pinOfSecret(cluster, secret))}}`;
  shell.err(
    `note: the cluster secret is kept in ${secretFile}; delete it when you need no backup of ${cluster} any more\n` +
      `for a cluster from a backup, write under [security]: cluster_secret = "${reference}"\n`,
  );
  return { secretFile };
}

/** The cluster secret outlives `cluster destroy`: any copy of a backup needs it, and nobody knows which copies there are. */
import { statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { listFolder, readIfThere } from "@aether/system/internal/durable-file";
import type { ClusterFolder } from "../home/home.ts";
import type { Shell } from "../terminal/shell.ts";
import { adoptRotatedSecret, keepRotatedSecret, pinOfSecret, rotatedSecretFile, rotatedSecretName } from "./rotated-secret.ts";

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
      `a bootstrap with --from-backup finds it on this computer; to name it, write under [security]: cluster_secret = "${reference}"\n`,
  );
  return { secretFile };
}

/** The file of the secret that was kept last for a cluster of this name, or null. */
export async function findSecretForBackups(home: string, cluster: string): Promise<string | null> {
  const anyPin = rotatedSecretFile(home, cluster, "");
  const files = (await listFolder(dirname(anyPin)))
    .map((name) => join(dirname(anyPin), name))
    .filter((file) => file.startsWith(anyPin));
  return files.toSorted((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0] ?? null;
}

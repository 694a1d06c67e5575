/** The new secret on this computer: where it comes from, where it is kept, and what its owner has to do with it. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import type { RotationShown } from "@aether/core/internal/identity/rotation/routes";
import { secretFault, secretHint } from "@aether/core/internal/identity/rotation/transitions";
import { readIfThere } from "@aether/system/internal/durable-file";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import {
  adoptRotatedSecret,
  keepRotatedSecret,
  pinOfSecret,
  rotatedSecretFile,
  rotatedSecretName,
} from "../../base/pki/rotated-secret.ts";
import { usage } from "../../base/terminal/failure.ts";
import { homePath, readTextFile } from "../../base/terminal/text-file.ts";

export async function readGivenSecret(path: string): Promise<string> {
  const secret = (await readTextFile(homePath(path), { what: "the new secret", bytesMax: 16 * 1024 })).trim();
  const fault = secretFault(secret);
  if (fault !== null) throw usage(fault, secretHint);
  return secret;
}

interface PreparedSecret {
  readonly secret: string;
  readonly pin: string;
  readonly file: string | null;
  /** Deletes the secret's file if this run created it, unless `taken`, the pin that the cluster is rotating to, is this secret's pin. */
  readonly discardUnless: (taken: string | undefined) => Promise<void>;
}

/** Saves the new secret before any member learns it. A secret that the user gave is copied only if the cluster's folder holds the old one. */
export async function prepareSecret(home: string, cluster: string, given: string | undefined): Promise<PreparedSecret> {
  const secret = given ?? randomBytes(32).toString("base64url");
  const isKept = given === undefined || existsSync(clusterFolder(home, cluster).secret);
  const pin = await pinOfSecret(cluster, secret);
  const isNew = !existsSync(rotatedSecretFile(home, cluster, pin));
  const file = isKept ? await keepRotatedSecret(home, cluster, secret) : null;
  const discardUnless = async (taken: string | undefined) => (file !== null && isNew && taken !== pin ? rm(file) : undefined);
  return { secret, pin, file, discardUnless };
}

/** The secret of this rotation, if it was made here. */
export const findNewSecret = async (home: string, cluster: string, { next }: RotationShown): Promise<string | undefined> =>
  (await readIfThere(rotatedSecretFile(home, cluster, next.pin)))?.trim();

/** Completes the cluster's folder after a rotation. `file`: where the new secret is. `notes`: what is left to do. */
export async function settleSecret(
  home: string,
  cluster: string,
  { previous, next }: RotationShown,
): Promise<{ readonly file: string | null; readonly notes: readonly string[] }> {
  const folder = clusterFolder(home, cluster);
  await adoptRotatedSecret(folder);
  const file = rotatedSecretFile(home, cluster, next.pin);
  const oldFile = rotatedSecretFile(home, cluster, previous.pin);
  const journal = await readJournal(folder.journal);
  const { security } = (journal?.configuration ?? {}) as { readonly security?: { readonly cluster_secret?: string } };
  const isHere = existsSync(file);
  const reference = isHere ? `, or write "\${secrets:${rotatedSecretName(cluster, next.pin)}}" there` : "";
  const notes = [
    ...(isHere ? [`the new secret is in ${file}: keep a copy elsewhere`] : []),
    ...(journal === null ? ["the computer that made the cluster needs the new secret to make members"] : []),
    ...(journal === null || security?.cluster_secret !== undefined || !existsSync(folder.secret)
      ? [`put the new secret where security.cluster_secret in the cluster file points${reference}`]
      : []),
    `secrets in earlier backups open only with the old one${existsSync(oldFile) ? `, which is in ${oldFile}` : ": keep it"}`,
    "join tokens from before no longer work",
    "if people log in, publish the new line: aether operator oidc show",
  ];
  return { file: isHere ? file : null, notes };
}

/** Signing on the computer that made a cluster, without asking a member. */
import type { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { value as reveal } from "effect/Redacted";
import { caKeyFile, caOfKey, type ClusterCa } from "@aether/node/internal/base/pki/cluster-ca";
import { reissue } from "@aether/node/internal/base/pki/reissue";
import { readIfThere } from "@aether/system/internal/durable-file";
import { readJournal } from "../home/journal.ts";
import type { ClusterFolder } from "../home/home.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { findSecret } from "./cluster-secret.ts";
import { caFile, keepCaKey, openAuthority } from "./pki.ts";

type Cluster = { readonly id: string; readonly name: string };
type Here = Pick<Shell, "env" | "home">;

/** Resolves with a function that issues a certificate again. Both throw a Failure when that cannot be done here. */
export async function localAuthority(
  folder: ClusterFolder,
  cluster: Cluster,
  shell: Here,
): Promise<(old: X509Certificate) => Promise<string>> {
  const ca = await fromKey(folder, cluster).catch(() => fromSecret(folder, cluster, shell));
  return (old) =>
    reissue(ca, old).catch((error: Error) => {
      throw new Failure(exit.failed, error.message, "");
    });
}

async function fromKey({ pki }: ClusterFolder, { name }: Cluster): Promise<ClusterCa> {
  return caOfKey(await readFile(caKeyFile(caFile(pki)), "utf8"), name, await readFile(caFile(pki), "utf8"));
}

async function fromSecret(folder: ClusterFolder, { id, name }: Cluster, shell: Here): Promise<ClusterCa> {
  const journal = await readJournal(folder.journal);
  // Without the CA's certificate nothing would show that the secret is the right one.
  if (journal === null || (await readIfThere(caFile(folder.pki))) === null)
    throw new Failure(exit.notFound, `${name} was not made on this computer`, "");
  const authority = await openAuthority(folder.pki, id, name, reveal(await findSecret(journal, folder, shell)));
  if (journal.provider === "local") await keepCaKey(authority);
  return authority.ca;
}

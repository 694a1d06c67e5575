/** What is left of the cluster that a rebuild replaces: members that still run, and its folder on this computer. */
import { existsSync } from "node:fs";
import { mkdir, rename } from "node:fs/promises";
import { dirname, join } from "node:path";
import { claimedClusterId } from "@aether/node/internal/agent/link/keys";
import { claimedClusterName, readServerCertificate } from "@aether/node/internal/cluster/client/server-certificate";
import { forgetCluster, readContexts } from "../../base/context/contexts.ts";
import { clusterFolder } from "../../base/home/home.ts";
import type { Journal } from "../../base/home/journal.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Recovery } from "../recovery-file/format.ts";

interface LivingMember {
  readonly address: string;
  readonly clusterId: string | null;
}

const probeMs = 5_000;

/** The members that answer, at all addresses that the file, the backup and this computer know. */
export async function findLivingMembers(
  { name, endpoints }: Pick<Recovery, "name" | "endpoints">,
  addresses: readonly string[],
  home: string,
): Promise<readonly LivingMember[]> {
  const known = (await readContexts(home)).contexts.flatMap((context) =>
    context.cluster.name === name ? context.endpoints : [],
  );
  const all = [...new Set([...endpoints, ...addresses, ...known])];
  const answers = await Promise.all(all.map((address) => findMemberAt(address, name)));
  return answers.filter((member) => member !== null);
}

/** Whether this run goes on with an unfinished rebuild, which has left this journal. Throws if the old cluster has come back since. */
export function isResumable(
  name: string,
  journal: Pick<Journal, "state" | "identity"> | null,
  isSameFile: boolean,
  living: readonly LivingMember[],
): boolean {
  const ofOldCluster = living.filter(({ clusterId }) => clusterId !== journal?.identity?.clusterId);
  refuseLivingCluster(name, ofOldCluster);
  // While the cluster forms, other hosts correct the first run.
  if (journal?.state !== "ready") return true;
  // A ready cluster that does not answer has been lost again.
  return isSameFile && living.length > 0;
}

/** A member that lives has newer data than any backup, and two clusters would write to the same repositories. */
export function refuseLivingCluster(name: string, living: readonly LivingMember[]): void {
  if (living.length === 0) return;
  throw new Failure(
    exit.rejected,
    `${name} is not lost: a member answers at ${living.map(({ address }) => address).join(", ")}; nothing was changed`,
    "see: aether cluster status; without a quorum: aether cluster recover --help; to rebuild all the same, switch its machines off",
  );
}

/**
 * Only the issuer's name counts. A member also lives with an expired certificate, or with a CA that is newer than the recovery file.
 * The server is told nothing, so it need not prove its claim.
 */
async function findMemberAt(address: string, name: string): Promise<LivingMember | null> {
  const certificate = await readServerCertificate(address, probeMs);
  if (certificate === undefined || claimedClusterName(certificate) !== name) return null;
  return { address, clusterId: claimedClusterId(certificate) };
}

/** Nothing is deleted: the folder of a local cluster holds its volumes. */
export async function setOldFolderAside(name: string, shell: Shell): Promise<void> {
  const { root } = clusterFolder(shell.home, name);
  await forgetCluster(shell.home, name);
  if (!existsSync(root)) return;
  const aside = join(shell.home, "lost", `${name}-${Date.now()}`);
  await mkdir(dirname(aside), { recursive: true, mode: 0o700 });
  await rename(root, aside);
  shell.err(`note: the old cluster's folder is now ${aside}\n`);
}

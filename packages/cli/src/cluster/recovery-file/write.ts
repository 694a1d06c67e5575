/** `aether backup recovery-file FILE`. A file is of use only with backups, so the command makes those that are missing, and tries the file. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { findBackupBucket, isBucketUrl } from "@aether/core/internal/config/backup-bucket";
import { parseMemberSettings } from "@aether/core/internal/config/member-settings";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { writeDurably } from "@aether/system/internal/durable-file";
import { value as reveal } from "effect/Redacted";
import { clientOf, type ClusterAnswer } from "../../base/context/api.ts";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { isSecretOf } from "../../base/pki/pki.ts";
import { isRemote } from "../../base/repository/place.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { makeFirstBackups, type VolumeWithoutBackup } from "../../storage/recovery/first-backups.ts";
import { withBackups, type Session } from "../../storage/backup/api.ts";
import { describeBucket, storeKeyFile } from "./bucket.ts";
import { sealRecovery, type Recovery, type RecoveryRemote } from "./format.ts";
import { choosePassphrase } from "./passphrase.ts";
import { choosePlace, fetchBackedUpCluster } from "./read.ts";
import { findToken } from "./token.ts";
import { allItems } from "../../base/context/list-items.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { artifactsRoute } from "../../workloads/artifact/list.ts";

const waitMs = 600_000;

export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const file = resolve(homePath(call.arg("file")));
  if (existsSync(file))
    throw new Failure(exit.rejected, `${file} exists, and may be all that opens older backups`, "name a new file");
  const recovery = await gatherRecovery(session);
  const passphrase = await choosePassphrase(shell);

  shell.err("backing up the cluster's state\n");
  const timeoutMs = call.duration("timeout") ?? waitMs;
  await clientOf(api).backups.trigger({ body: {}, timeoutMs });
  await clientOf(api).backups.push({ body: { force: false }, timeoutMs });
  // The file must do without this computer's variables.
  if (isRemote(recovery.remote)) await fetchBackedUpCluster(recovery, choosePlace(recovery), { ...shell, env: {} });
  else
    shell.err(`note: a rebuild needs the folder ${printable(recovery.remote)}, or a copy of it, on the computer that runs it\n`);
  if (isBucketUrl(recovery.remote)) await storeKeyFile(recovery, shell);
  await writeDurably(file, sealRecovery(recovery, passphrase), 0o600);

  const uncovered = await makeFirstBackups(session);
  const withoutBackup = uncovered.map(({ name }) => name);
  for (const { name, fault } of uncovered)
    if (fault === undefined) shell.err(`warning: ${name} has no backup; see: aether volume show ${name}\n`);
  await awaitArtifacts(session, file, timeoutMs);
  const words =
    `wrote ${file}; keep it and its passphrase away from the cluster and this computer\n` +
    `next: aether backup drill --recovery-file ${shellWord(call.arg("file"))}`;
  printResult(call, shell, { file, name: recovery.name, remote: recovery.remote, withoutBackup }, words);
  requireFirstBackups(file, uncovered);
});

function requireFirstBackups(file: string, uncovered: readonly VolumeWithoutBackup[]): void {
  const lines = uncovered.flatMap(({ name, fault }) => (fault === undefined ? [] : `\n  ${name}: ${printable(fault)}`));
  if (lines.length === 0) return;
  throw new Failure(
    exit.failed,
    `a rebuild would lose these volumes, because their first backups have failed:${lines.join("")}`,
    `keep ${file}, which also opens later backups; remove the cause, and then: aether app backup create APP, or aether volume backup create VOLUME`,
  );
}

async function gatherRecovery(session: Session): Promise<Recovery> {
  const { api, context, shell } = session;
  const cluster = await clientOf(api).cluster.get();
  const { name, configuration } = cluster;
  const remote = await describeRemote(session, cluster);
  const clusterSecret = reveal(await findSecret({ name, configuration }, clusterFolder(shell.home, name), shell));
  if (!(await isSecretOf(await readFile(context.ca, "utf8"), name, clusterSecret)))
    throw new Failure(
      exit.rejected,
      `this computer does not have the present secret of ${name}`,
      "run this where the secret was rotated",
    );
  return { name, clusterSecret, endpoints: context.endpoints, ...remote };
}

async function describeRemote({ api, shell }: Session, cluster: ClusterAnswer): Promise<RecoveryRemote> {
  const bucket = findBackupBucket(cluster.name, cluster.configuration);
  if (bucket !== null) {
    await requireFeature(api, "backupsInBucket", "a recovery file without [backup] remote");
    return describeBucket(api, bucket, shell);
  }
  const backup = parseMemberSettings(cluster.configuration)?.backup;
  if (backup?.remote == null)
    throw new Failure(
      exit.rejected,
      "the cluster's backups are pushed to no remote, so they would be lost with it",
      "give [volume_backup] an S3 bucket, or [backup] a remote, in the cluster file; then: aether cluster apply FILE",
    );
  const { remote, remoteUser, remoteCa } = backup;
  return { remote, remoteUser, remoteCa, remoteToken: await findToken(cluster, remote, shell) };
}

/** The leader copies uploaded programs and images to the remote only after the first push. */
async function awaitArtifacts({ api, shell }: Session, file: string, withinMs: number): Promise<void> {
  const { items } = await allItems(api, artifactsRoute, {});
  if (items.length > 0) shell.err("waiting until the remote has the uploaded artifacts\n");
  for (const { digest } of items) {
    const hint = `${file} is written, and the copy goes on; see: aether artifact show ${digest}`;
    await waitFor({ what: "the remote has all artifacts", withinMs, everyMs: 1_000, hint }, async () => {
      const { copies } = await clientOf(api).artifacts.copies(digest);
      const { state = "unknown", why } = copies.find(({ remote }) => remote !== undefined)?.remote ?? {};
      return state === "held" ? { ready: null } : { waiting: printable(why ?? state) };
    });
  }
}

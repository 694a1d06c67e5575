/** What a recovery file needs when the cluster's backups are in a bucket. */
import type { BackupBucket } from "@aether/core/internal/config/backup-bucket";
import { referencesIn } from "@aether/core/internal/workloads/spec/secrets";
import { extractSecretText } from "@aether/node/internal/agent/workloads/resources/secrets";
import { atRemote, isBucket } from "@aether/store/internal/git/remote";
import { clientOf, type Api } from "../../base/context/api.ts";
import { accessTo } from "../../base/repository/place.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Recovery, RecoveryRemote } from "./format.ts";
import { choosePlace, remoteOf } from "./read.ts";

/** The keys come from the cluster's own secrets. Those in an outside store are given as variables. */
export async function describeBucket(api: Api, bucket: BackupBucket, { env }: Pick<Shell, "env">): Promise<RecoveryRemote> {
  const token = env["AETHER_BACKUP_TOKEN"] ?? "";
  const user = env["AETHER_BACKUP_USER"] ?? "";
  const isGiven = token !== "" && user !== "";
  return {
    remote: bucket.url,
    remoteUser: isGiven ? user : await readKey(api, bucket.accessKey),
    remoteToken: isGiven ? token : await readKey(api, bucket.secretKey),
    remoteCa: null,
    ...(bucket.region !== null && { remoteRegion: bucket.region }),
  };
}

async function readKey(api: Api, text: string): Promise<string> {
  const [reference = { path: "" }] = referencesIn([text], null);
  try {
    const { secrets } = await clientOf(api).secrets.read({ body: { names: [reference.path] } });
    return extractSecretText(reference, Buffer.from(secrets[0]?.base64 ?? "", "base64"));
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
    throw new Failure(
      exit.rejected,
      `the recovery file needs the bucket's keys, and the cluster does not store ${reference.path} itself`,
      "set AETHER_BACKUP_USER to the access key and AETHER_BACKUP_TOKEN to the secret key, and run this again",
    );
  }
}

/** Lets `age` decrypt the bundles with the cluster secret. A rebuild does not need this file. */
export async function storeKeyFile(recovery: Recovery, shell: Pick<Shell, "err">): Promise<void> {
  const remote = { url: recovery.remote, ...(await accessTo(choosePlace(recovery), { env: {} }, remoteOf(recovery))) };
  await atRemote(remote, {}, async (place) => {
    if (isBucket(place)) await place.putKeyFile(recovery.clusterSecret);
  }).catch(({ message }: Error) => shell.err(`warning: only Aether will be able to read the bucket's bundles: ${message}\n`));
}

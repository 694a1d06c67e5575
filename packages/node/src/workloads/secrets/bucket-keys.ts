/** What a member needs for the cluster's backups in a bucket. */
import type { BackupBucket } from "@aether/core/internal/config/backup-bucket";
import { referencesIn } from "@aether/core/internal/workloads/spec/secrets";
import { Refused } from "@aether/store/internal/git/remote-faults";
import type { BucketKeys } from "@aether/store/internal/git/sealed-bucket";
import { extractSecretText } from "../../agent/workloads/resources/secrets.ts";
import { bucketEncryptionOf } from "./seal.ts";
import type { MemberSecrets } from "./service.ts";

type Secrets = Pick<MemberSecrets, "forAgent" | "keyring">;

/** Rejects with {@link Refused}. */
export async function readBucketKeys(secrets: Secrets, bucket: BackupBucket): Promise<BucketKeys> {
  try {
    const [sealing] = await secrets.keyring();
    const accessKey = await readBucketKey(secrets, bucket.accessKey);
    const secretKey = await readBucketKey(secrets, bucket.secretKey);
    return { accessKey, secretKey, region: bucket.region, encryption: bucketEncryptionOf(sealing) };
  } catch (cause) {
    throw new Refused((cause as Error).message, { cause });
  }
}

/** The value of `${secrets:…}`, as a node reads it for its volumes' backups. */
export async function readBucketKey(secrets: Secrets, text = ""): Promise<string> {
  const [reference] = referencesIn([text], null);
  if (reference === undefined) throw new Error(`${text} names no secret`);
  const [answer = { fault: `there is no secret ${reference.path}` }] = await secrets.forAgent([reference]);
  if ("fault" in answer) throw new Error(answer.fault);
  return extractSecretText({ path: reference.path }, Buffer.from(answer.value, "base64"));
}

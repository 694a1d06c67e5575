/** Tries the bucket of `[volume_backup]` with its keys, so that a wrong key is found when it is set, and not in the next night. */
import { randomUUID } from "node:crypto";
import { text } from "node:stream/consumers";
import { Bucket, BucketRefusal, type BucketAccess } from "@aether/cloud/internal/aws/s3-bucket";
import { errorText } from "@aether/core/internal/kernel/text/error-text";

const withinMs = 20_000;

const remedies: Readonly<Record<string, string>> = {
  InvalidAccessKeyId: "it does not know `access_key`",
  SignatureDoesNotMatch: "`secret_key` does not belong to `access_key`",
  AccessDenied: "`access_key` must be allowed to list, read, write and delete there",
  NoSuchBucket: "create the bucket, or the first backup will try to",
  AuthorizationHeaderMalformed: "`region` is not the bucket's",
  PermanentRedirect: "the address or `region` is not the bucket's",
  RequestTimeTooSkewed: "this member's clock is wrong",
};

/** Does all that restic does with a file. Resolves with the fault, or with null. */
export async function checkBucket(access: BucketAccess): Promise<string | null> {
  const signal = AbortSignal.timeout(withinMs);
  const bucket = new Bucket({ ...access, signal });
  const content = randomUUID();
  // A key that may delete only restic's locks is good enough for a policy that keeps all backups.
  const path = `aether-check/locks/${content}`;
  try {
    await bucket.put(path, content);
    try {
      if ((await text(bucket.read(path, 1_024))) !== content) return "the server returns other content than it was given";
      await bucket.list(path).next();
    } finally {
      await bucket.remove(path);
    }
    return null;
  } catch (error) {
    if (signal.aborted) return `the server has not answered within ${withinMs / 1_000} s`;
    const remedy = error instanceof BucketRefusal ? remedies[error.code] : undefined;
    const fault = errorText(error).replace(path, "a test object");
    return remedy === undefined ? fault : `${fault}: ${remedy}`;
  }
}

/** Stores one object in a repository on S3. */
import { Bucket, BucketRefusal } from "@aether/cloud/internal/aws/s3-bucket";
import type { ResticSetting } from "../restic.ts";

export async function putObject(
  { repository, secret, signal }: Pick<ResticSetting, "repository" | "secret" | "signal">,
  path: string,
  content: string,
): Promise<void> {
  const { location, region } = repository;
  const accessKey = await secret(repository.accessKey ?? "");
  const secretKey = await secret(repository.secretKey ?? "");
  try {
    await new Bucket({ location, accessKey, secretKey, region, signal }).put(path, content);
  } catch (cause) {
    if (!(cause instanceof BucketRefusal)) throw cause;
    throw new Error(`${cause.message}; check \`region\` and what \`access_key\` may do`, { cause });
  }
}

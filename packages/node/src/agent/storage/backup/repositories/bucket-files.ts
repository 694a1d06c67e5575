/** The files of a repository on S3. */
import { createReadStream, createWriteStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { Bucket, BucketRefusal } from "@aether/cloud/internal/aws/s3-bucket";
import { hashFile } from "@aether/system/internal/hash-file";
import { filesLimits, type FilesSetting, type ListedFile, type RepositoryFiles } from "./files.ts";

/** Most objects are small, so their time is that of the round trip. */
const requestsMax = 16;

export async function openBucketFiles({ repository, secret, signal }: FilesSetting): Promise<RepositoryFiles> {
  const { location, region } = repository;
  const accessKey = await secret(repository.accessKey ?? "");
  const secretKey = await secret(repository.secretKey ?? "");
  const bucket = new Bucket({ location, accessKey, secretKey, region, signal, silenceMs: filesLimits.answerMs });

  async function put(path: string, localFile: string): Promise<void> {
    const content = { bytes: (await stat(localFile)).size, sha256: await hashFile(localFile) };
    const stream = createReadStream(localFile);
    await bucket.put(path, { ...content, stream }).finally(() => stream.destroy());
  }
  async function list(folder: string): Promise<readonly ListedFile[]> {
    const files: ListedFile[] = [];
    for await (const { path, bytes } of bucket.list(`${folder}/`)) files.push({ name: path.slice(folder.length + 1), bytes });
    return files;
  }
  async function listFolders(): Promise<readonly string[]> {
    try {
      return await Array.fromAsync(bucket.listFolders());
    } catch (error) {
      // `restic init` makes the bucket.
      return error instanceof BucketRefusal && error.code === "NoSuchBucket" ? [] : explainRefusal(error);
    }
  }
  return {
    listFolders,
    put: (path, localFile) => put(path, localFile).catch(explainRefusal),
    list: (folder) => list(folder).catch(explainRefusal),
    download: (folder, files, localFolder) =>
      inParallel(files, ({ name, bytes }) =>
        pipeline(bucket.read(`${folder}/${name}`, bytes), createWriteStream(join(localFolder, name))),
      ),
    remove: (folder, names) => inParallel(names, (name) => bucket.remove(`${folder}/${name}`)),
  };
}

/** No request is under way any more when it rejects. */
async function inParallel<Item>(items: readonly Item[], request: (item: Item) => Promise<void>): Promise<void> {
  const queue = items.values();
  const faults: unknown[] = [];
  async function work(): Promise<void> {
    for (const item of queue) if (faults.length === 0) await request(item).catch((error: unknown) => faults.push(error));
  }
  await Promise.all(Array.from({ length: requestsMax }, work));
  if (faults.length > 0) explainRefusal(faults[0]);
}

function explainRefusal(cause: unknown): never {
  if (!(cause instanceof BucketRefusal)) throw cause;
  throw new Error(`${cause.message}; check \`region\` and what \`access_key\` may do`, { cause });
}

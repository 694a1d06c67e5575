/** An archive of `docker save` or `podman save`, as the command that uploads it sees it. */
import { createWriteStream } from "node:fs";
import { posix } from "node:path";
import { Readable, type Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { pack } from "tar-stream";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { findImageSettings, parseImageConfig, type ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { UnfitArchive } from "./entries.ts";
import { readArchive } from "./read.ts";

/** Files up to `file` are read as JSON, until `all` have been kept. */
const documentBytesMax = { file: 2 ** 20, all: 16 * 2 ** 20 };

/** Throws UnfitArchive. */
export async function readArchivedSettings(file: string): Promise<ImageSettings> {
  const documents = new Map<string, unknown>();
  let room = documentBytesMax.all;
  await readArchive(file, async ({ path, type, bytes, content }) => {
    if (type !== "file" || bytes > Math.min(documentBytesMax.file, room)) return;
    const document = parseJson((await buffer(await content())).toString());
    if (document === undefined) return;
    documents.set(path, document);
    room -= bytes;
  });
  // An index may list platforms that were not saved, and manifest.json has the one that was.
  const listed = documents.get("manifest.json");
  const image: unknown = Array.isArray(listed) ? listed[0] : undefined;
  const settings = isRecord(image)
    ? parseImageConfig(documents.get(posix.normalize(String(image["Config"]))))
    : await findImageSettings(documents.get("index.json"), async (_kind, digest) =>
        documents.get(`blobs/${digest.replace(":", "/")}`),
      );
  if (settings === undefined) throw new UnfitArchive("has no image for Linux");
  return settings;
}

/**
 * Copies the archive without what tells when it was saved, so that one image always has one digest. Docker 25 to 28 give its entries the
 * present time, and containerd's store notes that time in the index. Throws UnfitArchive.
 */
export async function copyWithoutTimes(file: string, copy: string): Promise<void> {
  const packer = pack();
  const mtime = new Date(0);
  const write = async (): Promise<void> => {
    await readArchive(file, async ({ path: name, type, bytes: size, target: linkname, content }) => {
      if (type === "folder") packer.entry({ name, mtime, type: "directory" });
      else if (type !== "file") packer.entry({ name, mtime, type: type === "link" ? "symlink" : "link", linkname });
      else if (name === "index.json") packer.entry({ name, mtime }, withoutCreation((await buffer(await content())).toString()));
      else await pipeline(await content(), packer.entry({ name, mtime, size }) as unknown as Writable);
    });
    packer.finalize();
  };
  const written = write().catch((error: unknown) => {
    packer.destroy(error as Error);
    throw error;
  });
  await Promise.all([written, pipeline(Readable.from(packer as AsyncIterable<Buffer>), createWriteStream(copy))]);
}

const withoutCreation = (index: string): string =>
  JSON.stringify(JSON.parse(index), (key, value: unknown) => (key === "org.opencontainers.image.created" ? undefined : value));

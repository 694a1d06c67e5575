/** A large file at a remote. At a git server, chunk N is a commit without parents under `REF/N` (docs/internals/workloads.md). */
import { createHash } from "node:crypto";
import { rm } from "node:fs/promises";
import { promisify } from "node:util";
import { deflate } from "node:zlib";
import { pushBucketChunks, readBucketChunk } from "./bucket-chunks.ts";
import { encodeCommit, hashObject, type GitObject, type Oid, type TreeEntry } from "./object.ts";
import { parseTree, encodeTree } from "./tree-bytes.ts";
import { kindCodes, objectHead, packHead } from "./pack-format.ts";
import { Refused } from "./remote-faults.ts";
import { fetchCommit } from "./remote-fetch.ts";
import { openLocal } from "./remote-local.ts";
import { updateRef } from "./remote-push.ts";
import { atRemote, isBucket, type Remote } from "./remote.ts";
import { Repository } from "./repository.ts";
import { askForRefs } from "./smart-http.ts";

export interface ChunkedFile {
  readonly ref: string;
  readonly bytes: number;
  readonly signal: AbortSignal;
}

const chunkBytes = 16 * 2 ** 20;
/** Every push of a backup reads the list of all refs. */
const refsMax = 20_000;
const compress = promisify(deflate);

/** Sends the chunks that the remote lacks. `read` gives parts of 1 MiB. */
export function pushChunks(
  to: Remote,
  { ref, bytes, signal }: ChunkedFile,
  read: (offset: number) => AsyncIterable<Uint8Array>,
): Promise<void> {
  return atRemote(to, { signal }, async (place) => {
    if (typeof place === "string") throw new Refused(`${place} is no git server`);
    const all = Array.from({ length: Math.ceil(bytes / chunkBytes) }, (_, n) => n);
    const readChunk = (n: number) => firstChunk(read(n * chunkBytes));
    if (isBucket(place)) return pushBucketChunks(place, ref, all, readChunk);
    const { remote, advertised } = await askForRefs(place, "git-receive-pack");
    const lacking = all.filter((n) => !advertised.refs.has(`${ref}/${n}`));
    if (lacking.length > 0 && advertised.refs.size + lacking.length > refsMax)
      throw new Refused(`the remote would have more than ${refsMax} refs`);
    for (const n of lacking) {
      const { commit, pack } = await buildPack(readChunk(n));
      const packBytes = pack.reduce((sum, { length }) => sum + length, 0);
      await updateRef(remote, advertised, { ref: `${ref}/${n}`, from: null, to: commit }, { bytes: packBytes, read: () => pack });
    }
  });
}

/** The bytes from `offset` on, from a bucket, a server or a mirror of it. The folder `scratch` holds one chunk at a time. */
export async function* readChunks(
  from: Remote,
  { ref, bytes, signal }: ChunkedFile,
  offset: number,
  scratch: string,
): AsyncGenerator<Uint8Array> {
  const clear = () => rm(scratch, { recursive: true, force: true });
  let server: Awaited<ReturnType<typeof askForRefs>> | undefined;
  const openChunk = (n: number) =>
    atRemote<Iterable<Uint8Array> | AsyncIterable<Uint8Array>>(from, { signal }, async (place, transfer) => {
      if (isBucket(place)) return [await readBucketChunk(place, ref, n)];
      if (typeof place === "string") {
        const repository = await openLocal(place);
        return readParts(repository, present(await repository.ref(`${ref}/${n}`)));
      }
      server ??= await askForRefs(place, "git-upload-pack");
      const commit = present(server.advertised.refs.get(`${ref}/${n}`) ?? null);
      await clear();
      const repository = await Repository.create(scratch);
      await fetchCommit(server.remote, server.advertised, commit, repository, transfer);
      return readParts(repository, commit);
    });
  try {
    for (let n = Math.floor(offset / chunkBytes), skip = offset % chunkBytes; n * chunkBytes < bytes; n++) {
      for await (const part of await openChunk(n)) {
        if (skip < part.length) yield part.subarray(skip);
        skip = Math.max(0, skip - part.length);
      }
    }
  } finally {
    await clear();
  }
}

async function* readParts(repository: Repository, commit: Oid): AsyncIterable<Uint8Array> {
  for (const { oid } of parseTree(await repository.read((await repository.commit(commit)).tree)))
    yield (await repository.read(oid)).bytes;
}

async function* firstChunk(parts: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let taken = 0;
  for await (const part of parts) {
    // The reader uses its buffer again, and encryption reads ahead.
    yield Buffer.from(part);
    if ((taken += part.length) >= chunkBytes) return;
  }
}

function present(commit: Oid | null): Oid {
  if (commit === null) throw new Refused("it has no whole copy");
  return commit;
}

/** Builds a pack with one commit, whose files are the parts of a chunk. */
async function buildPack(parts: AsyncIterable<Uint8Array>): Promise<{ readonly commit: Oid; readonly pack: readonly Buffer[] }> {
  const objects = new Map<Oid, Buffer[]>();
  const add = async (object: GitObject): Promise<Oid> => {
    const oid = hashObject(object);
    if (!objects.has(oid))
      objects.set(oid, [objectHead(kindCodes[object.kind], object.bytes.length), await compress(object.bytes, { level: 1 })]);
    return oid;
  };
  const entries: TreeEntry[] = [];
  for await (const bytes of parts)
    entries.push({ name: String(entries.length).padStart(2, "0"), kind: "blob", oid: await add({ kind: "blob", bytes }) });
  const tree = await add(encodeTree(entries));
  const commit = await add(
    encodeCommit({ tree, parents: [], by: "Aether <aether@localhost>", at: 0, message: "Chunk of an artifact" }),
  );
  const pack = [packHead(objects.size), ...[...objects.values()].flat()];
  return { commit, pack: [...pack, pack.reduce((sum, piece) => sum.update(piece), createHash("sha1")).digest()] };
}

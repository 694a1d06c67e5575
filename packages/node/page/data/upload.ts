/** The browser's side of an upload (docs/internals/workloads.md). It is loaded with the first file. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { partBytes, shortDigest, tagOfFile } from "@aether/core/internal/workloads/artifact/names";
import type { Upload } from "@aether/core/internal/workloads/artifact/routes";
import { sha256 } from "@noble/hashes/sha2.js";
import { hexOf } from "../text/bytes.ts";
import { withQuery } from "../text/place.ts";
import { sizeText } from "../text/words.ts";
import { call, failure, problemOf } from "./api.ts";
import { readBytes } from "./local-files.ts";
import { state } from "./state.ts";

export interface Work {
  readonly signal: AbortSignal;
  readonly report: (progress: { readonly text: string; readonly part?: number }) => void;
}

export interface HashedFile {
  readonly blob: Blob;
  readonly name: string;
  readonly digest: string;
  /** Shows that a tenant has the content, and not only its digest. */
  readonly proof: string | undefined;
}

/** In parts, because the browser's own digest needs the whole file in memory. */
export async function hashFile(blob: Blob, name: string, { signal, report }: Work): Promise<HashedFile> {
  if (blob.size === 0) throw failure(`${name} is empty`, "check the step that made it");
  const { tenant, applications, name: person } = state.session!;
  const prover = applications === undefined ? tenant : person;
  const hashes = [sha256.create(), ...(prover === null ? [] : [sha256.create().update(new TextEncoder().encode(`${prover}\n`))])];
  for (let at = 0; at < blob.size; at += partBytes) {
    signal.throwIfAborted();
    report({ text: `Reading ${name} (${sizeText(blob.size)})`, part: at / blob.size });
    const part = await readBytes(blob.slice(at, at + partBytes), name);
    for (const hash of hashes) hash.update(part);
  }
  const [digest, proof] = hashes.map((hash) => `sha256:${hexOf(hash.digest())}`);
  return { blob, name, digest: digest!, proof };
}

/** How long to go on without progress. It includes the time that members need to hash the file, at 20 MB a second. */
const patienceMs = (bytes: number): number => 120_000 + bytes / 20_000;

/** Without `naming` the artifact is temporary, as a local file of `aether apply` is. Gives its NAME:VERSION. */
export async function uploadFile(file: HashedFile, work: Work, naming?: { name?: string; version?: string }): Promise<string> {
  const { blob, name, digest, proof } = file;
  const own = tagOfFile(file.name);
  const version = (naming && (naming.version || own.version)) ?? shortDigest(digest);
  const tag = { name: naming?.name || own.name, version, file: name, temporary: naming === undefined };
  for (let most = -1, since = performance.now(); performance.now() - since < patienceMs(blob.size);) {
    work.signal.throwIfAborted();
    try {
      const body = { bytes: blob.size, tag, proof };
      const upload = await call<Upload>(apiPaths.artifacts.upload(digest), { method: "POST", body });
      if (upload.state === "stored") return `${tag.name}:${version}`;
      const done = upload.copies.reduce((sum, { received }) => sum + received, upload.received);
      if (done > most) {
        most = done;
        since = performance.now();
      }
      if (upload.state === "receiving") await sendParts(file, upload.received, work, () => (since = performance.now()));
      else work.report({ text: `The members verify and copy ${name}` });
    } catch (error) {
      if (work.signal.aborted || !["unreachable", "ambiguous", "no_leader"].includes(problemOf(error).reason)) throw error;
      // The stream turns to another member meanwhile, where the upload begins again.
      work.report({ text: `Waiting for a member, to go on with ${name}` });
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw failure(`the upload of ${name} makes no progress`, "try again: what has arrived is not sent twice");
}

/** Returns early when the member expects another offset. */
async function sendParts({ blob, name, digest }: HashedFile, from: number, work: Work, onTaken: () => void): Promise<void> {
  for (let offset = from; offset < blob.size; offset += partBytes) {
    work.signal.throwIfAborted();
    work.report({ text: `Uploading ${name}: ${sizeText(offset)} of ${sizeText(blob.size)}`, part: offset / blob.size });
    const body = await readBytes(blob.slice(offset, offset + partBytes), name);
    const path = withQuery(apiPaths.artifacts.append(digest), { offset, bytes: blob.size });
    const { received } = await call<Pick<Upload, "received">>(path, { method: "PUT", body });
    if (received !== offset + body.length) return;
    onTaken();
  }
}

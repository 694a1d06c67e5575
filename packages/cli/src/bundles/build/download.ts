/**
 * Downloads a file into a cache that all roles share, where it is named by its digest.
 *
 * 1. If the request has a digest and the cache holds an intact file of that digest, no server is asked. Without a digest the server always is.
 * 2. The bytes go into a draft, which outlasts a failure. So a transfer that breaks off resumes, in this build or the next.
 * 3. A fault that may pass is tried again, in up to four attempts in all. A refusal of the server is not.
 * 4. The whole draft is hashed. It enters the cache only if it has the requested digest, or if none was requested.
 */
import { hash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { BadRedirect, openFollowingRedirects, type OpenAnswer } from "@aether/cloud/internal/http/outbound";
import { indexLimits } from "@aether/core/internal/bundles/format/parse-index";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { ifMissing, readIfThere } from "@aether/system/internal/durable-file";
import { hashFile } from "@aether/system/internal/hash-file";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { alone } from "../../base/tools/cache.ts";
import type { Download, RequestHeaders } from "../gather/gatherer.ts";

export interface Downloader {
  readonly cache: string;
  readonly env: Shell["env"];
  readonly report: (text: string) => void;
}

/** The two files of an unfinished download. */
interface Draft {
  /** Holds the bytes that have arrived. */
  readonly path: string;
  /** Holds the server's ETag or Last-Modified for those bytes. It is empty if the server gave neither. */
  readonly validatorPath: string;
}

/** How the draft was completed: by appending to bytes of an earlier attempt, or from its first byte. */
type Transfer = "resumed" | "from-start";

/** A download has no time limit, but an attempt fails when nothing arrives for this long. */
const silenceMs = 60_000;
const attemptsMax = 4;
const mebibyte = 1 << 20;

/** The server has answered, and another attempt would get the same answer. */
class Refusal extends Error {}

export async function download(request: Download, downloader: Downloader): Promise<{ path: string; digest: string }> {
  const { url, digest: wantedDigest } = request;
  const hasValidDigest = wantedDigest === undefined || /^sha256:[0-9a-f]{64}$/.test(wantedDigest);
  if (!URL.canParse(url) || !hasValidDigest)
    throw new Failure(exit.failed, `${printable(url)} or its digest is not valid`, "check the spec and its lock");
  const cacheFolder = join(downloader.cache, "downloads");
  const cachePathOf = (digest: string): string => join(cacheFolder, digest.slice("sha256:".length));
  // Requests for one digest share their draft, even if their URLs differ.
  const draftFolder = join(downloader.cache, "partial", hash("sha256", wantedDigest ?? url).slice(0, 32));
  const draft: Draft = { path: join(draftFolder, "part"), validatorPath: join(draftFolder, "part.version") };
  await mkdir(cacheFolder, { recursive: true });

  // `alone` locks the folder. A second build that wants the same file waits here, and then looks into the cache.
  return alone(draftFolder, async () => {
    if (wantedDigest !== undefined && (await isIntact(cachePathOf(wantedDigest), wantedDigest)))
      return { path: cachePathOf(wantedDigest), digest: wantedDigest };
    const digest = await fetchVerified(request, draft, downloader);
    await rename(draft.path, cachePathOf(digest));
    return { path: cachePathOf(digest), digest };
  });
}

/** A file in the cache is hashed again at each use, so that damage to the cache is never signed. A damaged file is downloaded again. */
async function isIntact(path: string, digest: string): Promise<boolean> {
  const actualHash = await hashFile(path).catch(ifMissing(null));
  return actualHash !== null && `sha256:${actualHash}` === digest;
}

/** Completes the draft, and resolves with its digest. A draft with another digest than the requested one is deleted. */
async function fetchVerified(request: Download, draft: Draft, downloader: Downloader): Promise<string> {
  for (let round = 1; ; round++) {
    const transfer = await fetchWithRetries(request, draft, downloader);
    const digest = `sha256:${await hashFile(draft.path)}`;
    await rm(draft.validatorPath, { force: true });
    if (request.digest === undefined || digest === request.digest) return digest;
    await rm(draft.path);
    // After a resumed transfer the earlier bytes may be the wrong ones, so the file gets one more round from its start.
    if (transfer === "resumed" && round === 1) continue;
    const hint = "the file has changed at its source, or on the way; if a change is meant, build with --update";
    throw new Failure(exit.rejected, `${urlText(request.url)} has the digest ${digest}, not ${request.digest}`, hint);
  }
}

/** The pauses between the attempts are 0 ms, 250 ms and 1 s. An attempt counts even if it has made progress. */
async function fetchWithRetries(request: Download, draft: Draft, downloader: Downloader): Promise<Transfer> {
  const notDownloaded = (error: unknown, hint: string): Failure =>
    new Failure(exit.failed, `${urlText(request.url)} was not downloaded: ${printable(faultText(error))}`, hint);
  for (let attempt = 1; ; attempt++) {
    try {
      return await fetchOnce(request, draft, downloader);
    } catch (error) {
      // A Failure, such as one from the request's `headers` function, already has its message for the user.
      if (error instanceof Failure) throw error;
      if (error instanceof Refusal || error instanceof BadRedirect)
        throw notDownloaded(error, "check the spec; if the lock names a version that is gone, build with --update");
      // A local file gets one attempt only.
      if (attempt === attemptsMax || request.url.startsWith("file:"))
        throw notDownloaded(error, "check the network and HTTPS_PROXY; the same command resumes");
      await sleep(250 * (attempt - 1) ** 2);
    }
  }
}

/** One attempt to complete the draft. */
async function fetchOnce(request: Download, draft: Draft, { env, report }: Downloader): Promise<Transfer> {
  const url = new URL(request.url);
  if (url.protocol === "file:") {
    await pipeline(createReadStream(fileURLToPath(url)), createWriteStream(draft.path));
    return "from-start";
  }
  const validator = (await readIfThere(draft.validatorPath)) ?? "";
  // Earlier bytes are used only if a digest or the server's validator can show that they are of the same file.
  const canResume = request.digest !== undefined || validator !== "";
  const heldBytes = canResume ? await sizeOrZero(draft.path) : 0;
  const ownHeaders = typeof request.headers === "function" ? await request.headers() : request.headers;
  const headers = { "user-agent": "aether", ...rangeHeaders(heldBytes, validator) };
  const limits = { withinMs: Infinity, silenceMs, bytesMax: indexLimits.fileBytes };
  const answer = await openFollowingRedirects(url, { env, headers, ...limits }, ownHeaders);

  if (isRequestedRest(answer, heldBytes)) {
    await appendAll(draft.path, withProgress(answer, heldBytes, request.url, report));
    return "resumed";
  }
  if (answer.status !== 200) return failAttempt(answer, draft);
  // The server sends the whole file, also if it ignores ranges or the file has changed. The draft then begins again.
  await writeFile(draft.path, "");
  await writeFile(draft.validatorPath, validatorOf(answer));
  await appendAll(draft.path, withProgress(answer, 0, request.url, report));
  return "from-start";
}

/** A server may send less than was asked for. Without a digest nothing else would notice that the file is cut short. */
function isRequestedRest({ status, headers }: OpenAnswer, heldBytes: number): boolean {
  if (heldBytes === 0 || status !== 206) return false;
  const [, firstByte, lastByte, totalBytes] = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(headers["content-range"] ?? "") ?? [];
  return Number(firstByte) === heldBytes && Number(lastByte) + 1 === Number(totalBytes);
}

async function sizeOrZero(path: string): Promise<number> {
  const stats = await stat(path).catch(ifMissing(null));
  return stats?.size ?? 0;
}

/** With `if-range`, a server whose file has changed sends the whole new file instead of the rest. */
function rangeHeaders(heldBytes: number, validator: string): RequestHeaders {
  if (heldBytes === 0) return {};
  const range = `bytes=${heldBytes}-`;
  return validator === "" ? { range } : { range, "if-range": validator };
}

/** `if-range` takes only a strong ETag, which begins with a quote; a weak one begins with `W/`. Otherwise the date is used, or "". */
function validatorOf({ headers }: OpenAnswer): string {
  if (headers.etag?.startsWith('"') === true) return headers.etag;
  return headers["last-modified"] ?? "";
}

/** Throws for an answer that is neither the file nor its requested rest: a plain Error if another attempt may help, else a Refusal. */
async function failAttempt(answer: OpenAnswer, draft: Draft): Promise<never> {
  const { status } = answer;
  answer.destroy();
  const message = `the server answers ${status} ${answer.statusText}`;
  // The server has sent another range (206), or has no such range (416). Without the draft, the next attempt asks for the whole file.
  if (status === 206 || status === 416) {
    await rm(draft.path, { force: true });
    throw new Error(message);
  }
  const isTemporary = status === 429 || status >= 500;
  throw isTemporary ? new Error(message) : new Refusal(message);
}

/** Yields the answer's body. A log should get few lines, so progress is reported at each tenth, but at most once in 4 MiB. */
async function* withProgress(
  answer: OpenAnswer,
  heldBytes: number,
  url: string,
  report: Downloader["report"],
): AsyncGenerator<Buffer> {
  // Without a Content-Length the total is NaN. Progress is then reported at every 64 MiB.
  const totalBytes = heldBytes + Number(answer.headers["content-length"]);
  const isTotalKnown = totalBytes > 0;
  const stepBytes = isTotalKnown ? Math.max(totalBytes / 10, 4 * mebibyte) : 64 * mebibyte;
  const ofTotal = isTotalKnown ? ` of ${bytesText(totalBytes)}` : "";
  let receivedBytes = heldBytes;
  for await (const chunk of answer.body) {
    const stepsBefore = Math.floor(receivedBytes / stepBytes);
    receivedBytes += chunk.length;
    if (Math.floor(receivedBytes / stepBytes) > stepsBefore)
      report(`downloading ${urlText(url)}: ${bytesText(receivedBytes)}${ofTotal}`);
    yield chunk;
  }
}

/** A write stream would drop what it has buffered when the source fails, and the next attempt could not resume from those bytes. */
const appendAll = (path: string, chunks: AsyncIterable<Buffer>): Promise<void> => writeFile(path, chunks, { flag: "a" });

/** A URL for messages, without its query and fragment, because a signed URL has its secret in the query. */
const urlText = (url: string): string => printable(url.replace(/[?#].*$/s, ""));

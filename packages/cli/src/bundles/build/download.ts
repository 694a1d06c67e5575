/** Downloads into a cache by digest, which all roles share. A transfer that breaks off resumes, in this build or the next. */
import { hash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { open, type OpenAnswer } from "@aether/cloud/internal/http/outbound";
import { ifMissing, readIfThere } from "@aether/cloud/internal/local/durable-file";
import { indexLimits } from "@aether/core/internal/bundles/format/parse-index";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { hashFile } from "@aether/node/internal/host/hash-file";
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

const silenceMs = 60_000;
const redirectsMax = 8;
const attemptsMax = 4;

/** The server has answered, and another attempt would get the same answer. */
class Refusal extends Error {}

/** Without a digest it always asks the server. With one, a file in the cache is hashed again, so damage to the cache is never signed. */
export async function download(request: Download, downloader: Downloader): Promise<{ path: string; digest: string }> {
  const { digest: wanted } = request;
  if (!URL.canParse(request.url) || (wanted !== undefined && !/^sha256:[0-9a-f]{64}$/.test(wanted)))
    throw new Failure(exit.failed, `${printable(request.url)} or its digest is not valid`, "check the spec and its lock");
  const folder = join(downloader.cache, "downloads");
  const pathOf = (digest: string): string => join(folder, digest.slice("sha256:".length));
  const drafts = join(downloader.cache, "partial", hash("sha256", wanted ?? request.url).slice(0, 32));
  await mkdir(folder, { recursive: true });
  return alone(drafts, async () => {
    if (wanted !== undefined && `sha256:${await hashFile(pathOf(wanted)).catch(ifMissing(""))}` === wanted)
      return { path: pathOf(wanted), digest: wanted };
    const draft = join(drafts, "part");
    for (let isFirst = true; ; isFirst = false) {
      const wasResumed = await fetchWhole(request, draft, downloader);
      const digest = `sha256:${await hashFile(draft)}`;
      await rm(`${draft}.version`, { force: true });
      if (digest === (wanted ?? digest)) {
        await rename(draft, pathOf(digest));
        return { path: pathOf(digest), digest };
      }
      await rm(draft);
      // The old part may be what is wrong.
      if (wasResumed && isFirst) continue;
      const hint = "the file has changed at its source, or on the way; if a change is meant, build with --update";
      throw new Failure(exit.rejected, `${shown(request.url)} has the digest ${digest}, not ${wanted}`, hint);
    }
  });
}

/** Resolves with whether it kept bytes of an earlier attempt. */
async function fetchWhole(request: Download, draft: string, downloader: Downloader): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await fetchRest(request, draft, downloader);
    } catch (error) {
      if (error instanceof Failure) throw error;
      if (error instanceof Refusal || attempt === attemptsMax || request.url.startsWith("file:")) {
        const hint =
          error instanceof Refusal
            ? "check the spec; if the lock names a version that is gone, build with --update"
            : "check the network and HTTPS_PROXY; the same command resumes";
        throw new Failure(exit.failed, `${shown(request.url)} was not downloaded: ${printable(faultText(error))}`, hint);
      }
      await sleep(250 * (attempt - 1) ** 2);
    }
  }
}

async function fetchRest(request: Download, draft: string, { env, report }: Downloader): Promise<boolean> {
  const url = new URL(request.url);
  if (url.protocol === "file:") return pipeline(createReadStream(fileURLToPath(url)), createWriteStream(draft)).then(() => false);
  const version = await readIfThere(`${draft}.version`);
  // Without a digest to check, only the server can say that the first part is of the same file.
  const held = request.digest === undefined && !version ? 0 : ((await stat(draft).catch(ifMissing(null)))?.size ?? 0);
  const range = held === 0 ? {} : { range: `bytes=${held}-`, ...(version && { "if-range": version }) };
  const own = typeof request.headers === "function" ? await request.headers() : request.headers;
  const answer = await follow(url, own ?? {}, range, env);
  const { statusCode = 0, headers } = answer;
  const isRest = statusCode === 206 && headers["content-range"]?.startsWith(`bytes ${held}-`) === true;
  if (statusCode !== 200 && !isRest) {
    answer.destroy();
    const isBadRange = statusCode === 206 || statusCode === 416;
    if (isBadRange) await rm(draft, { force: true });
    const why = `the server answers ${statusCode} ${answer.statusMessage}`;
    throw isBadRange || statusCode === 429 || statusCode >= 500 ? new Error(why) : new Refusal(why);
  }
  if (!isRest) {
    await writeFile(draft, "");
    await writeFile(`${draft}.version`, (headers.etag?.startsWith('"') === true ? headers.etag : headers["last-modified"]) ?? "");
  }
  let bytes = isRest ? held : 0;
  const total = bytes + Number(headers["content-length"]);
  // In tenths, or without a length in steps of 64 MiB, so that a log gets few lines.
  const step = Math.max(total > 0 ? total / 10 : 64 << 20, 4 << 20);
  async function* counted(): AsyncGenerator<Buffer> {
    for await (const chunk of answer.body) {
      if (Math.floor(bytes / step) < Math.floor((bytes += chunk.length) / step))
        report(`downloading ${shown(request.url)}: ${bytesText(bytes)}${total > 0 ? ` of ${bytesText(total)}` : ""}`);
      yield chunk;
    }
  }
  await appendAll(draft, counted());
  return isRest;
}

/** Not a stream, which would drop what it has buffered when the source fails. */
const appendAll = (path: string, chunks: AsyncIterable<Buffer>): Promise<void> => writeFile(path, chunks, { flag: "a" });

async function follow(first: URL, own: RequestHeaders, range: object, env: Shell["env"]): Promise<OpenAnswer> {
  for (let url = first, redirects = 0; ; redirects++) {
    const headers = { "user-agent": "aether", ...(url.origin === first.origin && own), ...range };
    const answer = await open(url, { env, headers, withinMs: Infinity, silenceMs, bytesMax: indexLimits.fileBytes });
    const { location } = answer.headers;
    if (location === undefined || Math.floor((answer.statusCode ?? 0) / 100) !== 3) return answer;
    answer.destroy();
    url = new URL(location, url);
    if (redirects === redirectsMax) throw new Refusal("it redirects without end");
    if (url.protocol !== "https:" && url.protocol !== first.protocol) throw new Refusal(`it redirects to ${url.protocol}`);
  }
}

/** A signed URL has its secret in the query. */
const shown = (url: string): string => printable(url.replace(/[?#].*$/s, ""));

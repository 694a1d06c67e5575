/** A bundle from a URL, in the form that `bundle_url` has: its digest is part of it. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { parseBundleUrl } from "@aether/node/internal/cluster/enrollment/start-script";
import { hashFile } from "@aether/system/internal/hash-file";
import { openDownload } from "../../base/bundle/open-download.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export async function download(text: string, file: string, env: Shell["env"], report: (text: string) => void): Promise<void> {
  const bundle = parseBundleUrl(text.replace(/#.*$/, (digest) => digest.toLowerCase()));
  if (bundle === null || !URL.canParse(bundle.url))
    throw usage(
      "the URL of a bundle has the form https://HOST/PATH#sha256=HEX",
      "the digest is what sha256sum prints for the file",
    );
  const url = new URL(bundle.url);
  // A signed URL has its secret in the query.
  const shown = url.origin + url.pathname;
  async function* counted(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      report(`downloading ${shown}: ${(bytes >> 23) * 8} MiB`);
      yield chunk;
    }
  }
  try {
    await pipeline(await openDownload(url, env), counted, createWriteStream(file));
  } catch (error) {
    const hint = "check the URL, or fetch the file yourself: aether cluster upgrade --to FILE";
    throw new Failure(exit.failed, `${shown} was not downloaded: ${errorText(error)}`, hint);
  }
  const sha256 = await hashFile(file);
  if (sha256 !== bundle.sha256)
    throw new Failure(
      exit.rejected,
      `${shown} has the digest ${sha256}, not the one in the URL`,
      "the file was changed or damaged",
    );
}

/** Downloads a file of a release whose publisher lists its checksum, in the form of sha256sum. */
import { readFile } from "node:fs/promises";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { GatherContext } from "./gatherer.ts";

/** `folder` is a URL. A list with only a checksum, as Helm's, is of the one file. */
export async function downloadListed(context: GatherContext, folder: string, name: string, list: string): Promise<string> {
  const listing = await readFile(await context.download({ url: `${folder}/${list}` }), "utf8");
  const rows = listing
    .trim()
    .split("\n")
    .map((line) => line.trim().split(/\s+\*?/));
  const [sum = ""] = rows.find(([, listed]) => listed === name || (listed === undefined && rows.length === 1)) ?? [];
  if (!/^[0-9a-f]{64}$/.test(sum))
    throw new Failure(exit.notFound, `${folder}/${list} does not list ${name}`, "check that this release has that file");
  return context.download({ url: `${folder}/${name}`, digest: `sha256:${sum}` });
}

export const withoutSlash = (url: string): string => url.replace(/\/+$/, "");

/** An agent of 0.7.0 restores a file without its journals, which corrupts an SQLite database that has a write-ahead log. */
import { hasWriteAheadLog } from "@aether/core/internal/storage/job/journal-files";
import { orNull } from "../../base/placement/read.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

const tarBlockBytes = 512;

/** `archive`: the download of the path from the backup. Only its beginning is read. */
export async function refuseLoneDatabase(path: string, archive: AsyncIterable<Buffer>): Promise<void> {
  // A link cannot be downloaded, and the restore itself reports a path that is missing.
  if (!hasWriteAheadLog((await orNull(readFirstContent(archive))) ?? "")) return;
  throw new Failure(
    exit.rejected,
    `${path} is an SQLite database, and the volume's agent would leave its present journal, which corrupts it`,
    "upgrade the agent to 0.8.0, or restore the parent folder",
  );
}

/** The block after the first entry's header, as latin1. */
async function readFirstContent(archive: AsyncIterable<Buffer>): Promise<string> {
  let text = "";
  for await (const piece of archive) {
    text += piece.toString("latin1", 0, 2 * tarBlockBytes);
    if (text.length >= 2 * tarBlockBytes) break;
  }
  return text.slice(tarBlockBytes);
}

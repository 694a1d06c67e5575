/** The token that goes into a recovery file, and so to the remote that the log names. */
import type { StoredConfiguration } from "@aether/core/internal/config/changes";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { ClusterAnswer } from "../../base/context/api.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { isRemote } from "../../base/repository/place.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** The log's `remote_token` is never resolved here, because it could name any variable or secret of this computer. */
export async function findToken(
  { name, configuration }: Pick<ClusterAnswer, "name" | "configuration">,
  remote: string,
  { env, home }: Pick<Shell, "env" | "home">,
): Promise<string | null> {
  if (!isRemote(remote)) return null;
  const given = env["AETHER_BACKUP_TOKEN"] ?? "";
  if (given !== "") return given;

  const folder = clusterFolder(home, name);
  const applied = (await readJournal(folder.journal))?.settings.backup;
  // This computer's token must not go to another remote than the one that it was given for.
  const saved = applied?.remoteToken === true && applied.remote === remote ? await readIfThere(folder.backupToken) : null;
  if (saved !== null) return saved.trim();

  if ((configuration as StoredConfiguration)["backup"]?.["remote_token"] === undefined) return null;
  throw new Failure(
    exit.rejected,
    `this computer has no token for ${printable(remote)}`,
    "if that is your repository, set AETHER_BACKUP_TOKEN to its token, and run this again",
  );
}

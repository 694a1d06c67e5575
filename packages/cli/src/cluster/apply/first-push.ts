/**
 * Tries a changed remote of the backups, with the requests of `aether backup create` and `aether backup push`. A member pushes, because this
 * computer may reach other hosts and folders than the members do. A failure only warns: the file is applied, and scripts rely on the exit code.
 */
import { findBackupBucket, isBucketUrl } from "@aether/core/internal/config/backup-bucket";
import type { Difference } from "@aether/core/internal/config/changes";
import { clientOf } from "../../base/context/api.ts";
import { clusterSupports } from "../../base/context/require-feature-level.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import type { Applying } from "./applying.ts";
import { isRemoteChanged } from "./backup-token.ts";

interface Changed {
  readonly changes: readonly Pick<Difference, "key">[];
  /** The members that have got a new token. */
  readonly renewed: readonly string[];
}

const bucketKeys = new Set(["repository", "access_key", "secret_key", "region"].map((key) => `volume_backup.${key}`));

/** The first push of a long history may take hours, and goes on without this command. */
const requestMsMax = 30_000;

/** Resolves with the warning, or with "". */
export async function tryChangedRemote(a: Applying, changed: Changed): Promise<string> {
  const remote = await findChangedRemote(a, changed);
  if (remote === null) return "";
  try {
    await pushTo(a, remote);
    return "";
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return formatWarning(error, isBucketUrl(remote) ? "[volume_backup]" : "[backup]");
  }
}

async function findChangedRemote({ plan, connection }: Applying, { changes, renewed }: Changed): Promise<string | null> {
  const bucket = findBackupBucket(plan.name, plan.configuration);
  if (bucket === null) return isRemoteChanged(changes) || renewed.length > 0 ? (plan.settings.backup?.remote ?? null) : null;
  const isChanged = isRemoteChanged(changes) || changes.some(({ key }) => bucketKeys.has(key));
  return isChanged && (await clusterSupports(connection.api, "backupsInBucket")) ? bucket.url : null;
}

async function pushTo({ connection, withinMs, inform: report }: Applying, remote: string): Promise<void> {
  const { backups } = clientOf(connection.api);
  const timeoutMs = Math.min(withinMs, requestMsMax);
  report("pushing a backup to the remote");
  // A member restarts its backups after it has taken the configuration, and would push to the old remote until then.
  const { enabled } = await waitFor({ what: "the member uses the new remote", withinMs: timeoutMs }, async () => {
    const { schedule } = await backups.list({ query: { limit: 1 } });
    return schedule.remote === remote ? { ready: schedule } : { waiting: "it has the earlier one" };
  });
  if (enabled) await backups.trigger({ body: {}, timeoutMs });
  await backups.push({ body: { force: false }, timeoutMs });
}

function formatWarning({ message, hint, reason }: Failure, section: string): string {
  // A request that has timed out says nothing about the remote.
  if (reason === "ambiguous")
    return (
      "warning: no push to the backups' remote has ended yet: the backup is large, or the remote does not answer\n" +
      "hint: to wait for the result: aether backup push\n"
    );
  const nextStep = `correct ${section} in the file and apply it again, or correct the remote and run: aether backup push`;
  const hints = hint === "" ? [nextStep] : [printable(hint), nextStep];
  return `warning: backups do not reach the remote: ${printable(message)}\nhint: ${hints.join("\n      ")}\n`;
}

/** The token of the backups' remote goes to each member by itself: it is in no log. */
import { value as reveal, type Redacted } from "effect/Redacted";
import type { Difference } from "@aether/core/internal/config/changes";
import { clientOf } from "../../base/context/api.ts";
import { missingSecrets, resolveRemote } from "../provision/cluster-plan.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { withMembers, type Applying } from "./applying.ts";

/**
 * Gives the token to every member that answers, also when no key of the file has changed: its value may have changed under the same name.
 * A token that a provider keeps is fetched only when the remote changes. Resolves with the members whose token has changed.
 */
export async function handOutToken(a: Applying, wanted: readonly Difference[]): Promise<readonly string[]> {
  const { backupToken: found } = await withToken(a, wanted);
  if (found === "elsewhere" || (found === null && !isRemoteChanged(wanted))) return [];
  const remote = a.plan.settings.backup?.remote;
  const body = { token: found === null ? null : reveal(found), ...(remote != null && { remote }) };
  const given = await withMembers(a, async (api, name) => {
    const { changed } = await clientOf(api).member.backupToken({ body });
    return changed ? [name] : [];
  });
  return given.flat();
}

export const isRemoteChanged = (wanted: readonly Pick<Difference, "key">[]): boolean =>
  wanted.some(({ key }) => key.startsWith("backup.remote"));

/** With the token of a changed remote. This computer keeps it for new members, who must not get the old remote's. */
export const withToken = async (a: Applying, wanted: readonly Difference[]): Promise<Applying["secrets"]> =>
  a.secrets.backupToken === "elsewhere" && isRemoteChanged(wanted)
    ? { ...a.secrets, backupToken: await fromProvider(a) }
    : a.secrets;

async function fromProvider({ plan, shell }: Applying): Promise<Redacted | null> {
  const folder = clusterFolder(shell.home, plan.name);
  const remote = await resolveRemote(plan, folder, shell);
  if (remote !== null) return remote.remoteToken;
  const [missing] = await missingSecrets(plan, folder, shell);
  throw new Failure(
    exit.failed,
    missing?.message ?? "a secret of the file was not found",
    `expected: ${missing?.expected ?? ""}`,
  );
}

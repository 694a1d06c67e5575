/** Git sources that a restore has suspended. */
import { restoreReasonStart } from "@aether/core/internal/sources/git-source/state";
import { clientOf, type Api } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";

/** Lines for standard error. Errors are ignored, because the restore is done. */
export async function askForSuspendedSources(api: Api): Promise<string> {
  const listed = await clientOf(api)
    .git.list()
    .catch(() => undefined);
  const suspended = (listed?.sources ?? []).filter(({ reason }) => reason.startsWith(restoreReasonStart));
  const lines = suspended.flatMap(({ name, reason }) => [
    `note: git source ${name} is suspended: ${reason}`,
    `to keep the restore, commit it (aether git patch ${name} | git apply); then: aether git resume ${name}`,
  ]);
  return lines.map((line) => `${printable(line)}\n`).join("");
}

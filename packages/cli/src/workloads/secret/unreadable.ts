/** Restored secrets that the cluster has no key for. */
import type { SecretListed } from "@aether/core/internal/workloads/secret/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { counted } from "../../base/terminal/counted.ts";

/** Lines for standard error; empty when all can be read. */
export function unreadableWarning(secrets: readonly SecretListed[]): string {
  const count = secrets.filter(({ state }) => state === "unreadable").length;
  if (count === 0) return "";
  return (
    `warning: another cluster secret has sealed ${counted(count, "secret")}; workloads that need them cannot start\n` +
    "set each again, or give that cluster secret: aether secret reseal @FILE\n"
  );
}

/** The warning to print after a restore. Errors are ignored, because the restore itself has succeeded. */
export const askForUnreadable = (api: Api): Promise<string> =>
  clientOf(api)
    .secrets.list()
    .then(
      ({ secrets }) => unreadableWarning(secrets),
      () => "",
    );

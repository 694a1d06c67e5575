/** Keeps `[network] admin_from` from locking out the computer that sets it. Only the members know from which address it calls. */
import { adminSourcesIn, isAdminAddress } from "@aether/core/internal/config/admin-sources";
import type { MemberAnswer } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

export function refuseLockout(configuration: unknown, members: readonly Pick<MemberAnswer, "node" | "callerAddress">[]): void {
  const sources = adminSourcesIn(configuration);
  if (sources === undefined) return;
  if (members.length === 0)
    throw new Failure(exit.notReady, "no member says from which address this computer calls", "run this again");
  for (const { node, callerAddress } of members) {
    if (callerAddress === undefined)
      throw new Failure(exit.rejected, `admin_from needs 0.9.0, and ${node} runs an older release`, "upgrade the cluster first");
    if (isAdminAddress(callerAddress, sources)) continue;
    const message = `admin_from would lock this computer out: ${node} sees it at ${callerAddress}`;
    throw new Failure(exit.rejected, message, `add "${callerAddress}" to [network] admin_from, and run this again`);
  }
}

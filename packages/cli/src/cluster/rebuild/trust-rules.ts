import { restoredSuspension } from "@aether/core/internal/identity/login/protocol";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

/** The caller becomes their author, since no person comes along. A rule that the old cluster had suspended stays so. Returns the lines to print. */
export async function resumeRestoredRules(api: Api): Promise<string> {
  const { rules = [] } = (await orNull(clientOf(api).trustRules.list())) ?? {};
  let lines = "";
  for (const { name, author: _author, suspension, ...rule } of rules) {
    if (suspension !== restoredSuspension) continue;
    try {
      await clientOf(api).trustRules.set(name, once({ body: rule }));
      lines += `the trust rule ${name} admits its jobs again\n`;
    } catch (error) {
      // The rebuild goes on, because its first backup matters more.
      if (!(error instanceof Failure)) throw error;
      lines += `warning: the trust rule ${name} stays suspended: ${printable(error.message)}\n`;
    }
  }
  return lines;
}

import { findSubject } from "@aether/core/internal/identity/signature/declaration";
import { noSigners, verifyTrust } from "@aether/core/internal/identity/signature/trust";
import type { RolloutOrder } from "@aether/core/internal/maintenance/rollout/protocol";
import { isKeptSystem } from "@aether/core/internal/maintenance/rollout/signed-system";
import type { Call } from "./driver.ts";

/**
 * Throws unless the signers have signed this NixOS system or these pins. Returns the time in their statement, if any. `running` is that
 * time of the system that runs.
 */
export function requireSigned({ system, allowOlder }: RolloutOrder, call: Call, running?: string): string | undefined {
  const trust = call.trust?.() ?? noSigners;
  const now = Date.now();
  if (trust.policy === null || isKeptSystem(system)) return undefined;
  const subject = findSubject(trust, system, now);
  const why = verifyTrust({ trust, subject, running, allowOlder, now });
  if (why !== null) throw new Error(why);
  return subject.version;
}

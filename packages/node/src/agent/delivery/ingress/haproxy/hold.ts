/**
 * Holds requests in HAProxy while their service restarts. Its routes then have the row `held-SERVICE`, which is a key of holds.map. That map
 * has `held-SINCE` for as long as the hold lasts, and otherwise the service's ordinary row, by which a request goes on after its wait.
 * It waits before it has a pool, so the wait counts for no release.
 */
import { heldRequestsMax } from "@aether/core/internal/delivery/routing/bounds";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { cfg } from "./template.ts";

export const heldPrefix = "held-";
export const holdScriptFile = "hold.lua";
export const holdScript = embed(import.meta.url, "./hold.lua");

/** Pool 0 answers a request that has waited in vain. */
export const holdRules = (rule: string, limitMs: number): string => cfg`
  # Wait while the service restarts.
  acl held var(txn.pool) -m beg ${heldPrefix}
  .if feature(LUA)
    ${rule} lua.hold ${limitMs} ${heldRequestsMax} if held
  .endif
  ${rule} set-var(txn.began) date(0,ms) if held
  ${rule} set-var(txn.pool) var(txn.pool),map(holds.map,0) if held
  ${rule} set-var(txn.pool) str(0) if held
`;

/**
 * A new cluster has no leader to wait for, so its lowest voter asks for votes without an election timeout. It asks again while the others
 * are starting. No other voter does, so the votes cannot split. If it is down or cut off, the election timeouts choose another.
 */
import type { Driver } from "@aether/raft/internal/driver/driver";
import type { Clock } from "@aether/raft/internal/types";

/** The term of a log that was formatted just now. Every election has a higher one. */
const formattedTerm = 1;
const pauseMs = 50;
/** By then the election timeouts have come. */
const triesMax = 40;

/** It ends by itself. A driver that has stopped ignores it. */
export function hastenFirstElection(driver: Pick<Driver, "status" | "campaign">, clock: Pick<Clock, "after">, tries = 0): void {
  const { id, role, membership } = driver.status();
  if (role.term !== formattedTerm || tries === triesMax) return;
  // The voters are known only once the log's first entry is applied.
  if (id === Math.min(...membership.voters)) driver.campaign();
  clock.after(pauseMs, () => hastenFirstElection(driver, clock, tries + 1));
}

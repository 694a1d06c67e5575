/** The step that a job reports while it waits for a lock in its repository. The leader reads the lock's host from that text. */

/** restic takes a lock for stale this long after its last renewal. */
export const lockLifeMs = 30 * 60_000;

/** With a host of 32 characters, it still fits into a job's progress. */
export function formatLockStep(host: string, expiresAt: number): string {
  const minutes = Math.ceil(expiresAt / 60_000);
  const time = [Math.floor(minutes / 60) % 24, minutes % 60].map((part) => String(part).padStart(2, "0")).join(":");
  return `waiting for a lock of ${host} (if that host is dead, until ${time} UTC)`;
}

export const parseLockHost = (step: string): string | undefined => /^waiting for a lock of (.+) \(/.exec(step)?.[1];

/**
 * Whether a systemd service stays up. With `Restart=always`, a service that crashes every few seconds is "active" most of the time and
 * never "failed", so its state alone cannot tell. The properties are those of org.freedesktop.systemd1(5).
 */

/** For `systemctl show --property=`. */
export const restartProperties = "SubState,Restart,NRestarts,ActiveEnterTimestampMonotonic";

/** A service that systemd would restart is believed only after it has run for this long. */
export const probationMs = 10_000;

/** A service that has crashed repeatedly is believed again after it has run for this long. */
const recoveryMs = 30_000;

/** One restart is common at boot, when a service starts before something that it needs. */
const crashLoopRestarts = 2;

export type Stability = "stable" | "just-started" | "crash-loop";

/** One unit's output of `systemctl show`. */
export const readUnitProperty = (shown: string, name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(shown)?.[1] ?? "";

/** systemd and Node both read CLOCK_MONOTONIC. */
export const monotonicNowMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

export function stabilityOf(shown: string, nowMs: number): Stability {
  const policy = readUnitProperty(shown, "Restart");
  if (policy === "" || policy === "no") return "stable";

  const subState = readUnitProperty(shown, "SubState");
  // systemd 254 added the state auto-restart-queued.
  const isBetweenRuns = subState.startsWith("auto-restart") || subState.startsWith("start");
  if (!isBetweenRuns && subState !== "running") return "stable";

  const startedAtMs = Number(readUnitProperty(shown, "ActiveEnterTimestampMonotonic")) / 1_000;
  const uptimeMs = isBetweenRuns ? 0 : nowMs - startedAtMs;
  const restarts = Number(readUnitProperty(shown, "NRestarts"));
  if (restarts >= crashLoopRestarts && uptimeMs < recoveryMs) return "crash-loop";
  return uptimeMs < probationMs ? "just-started" : "stable";
}

import { setTimeout as sleep } from "node:timers/promises";
import { backoffMs } from "@aether/core/internal/kernel/backoff";

/** Ends early, and without an error, when the signal is aborted. */
export const pause = (ms: number, signal: AbortSignal): Promise<void> => sleep(ms, undefined, { signal }).catch(() => undefined);

/** How long to wait after so many failures in a row. */
export const retryMs = (failures: number, maxMs = 5_000): number => backoffMs(200, failures, maxMs) * (0.75 + Math.random() / 4);

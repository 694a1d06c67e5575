/** The times of fences, in milliseconds. */
import { drift, leaseWaitMs, timeScale } from "../../cluster/agent-protocol/times.ts";
import { backoffMs } from "../../kernel/backoff.ts";

/** Between the two readings that prove a switch off. */
export const readingsApartMs = 5_000 * timeScale;
/** After the guard of a pool has let go. */
export const stragglersMs = 60_000 * timeScale;

export const retryMs = (rounds: number): number => backoffMs(5_000, rounds, 300_000);

/** The deadman feeds the watchdog for the last time when K ends. */
export const leaseProofMs = (watchdogMs: number): number => leaseWaitMs + Math.ceil((watchdogMs * (1 + drift)) / (1 - drift));

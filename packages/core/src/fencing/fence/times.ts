/** The times of fences, in milliseconds. */
import { drift, leaseWaitMs, timeScale } from "../../cluster/agent-protocol/times.ts";
import { backoffMs } from "../../kernel/backoff.ts";

/** Between the two readings that prove a switch off. */
export const readingsApartMs = 5_000 * timeScale;
/** The answer to a second reading that, by the log's time, comes earlier than that. */
export const tooSoon = "too-soon";
/** How long a fence waits after a pool's guard has released it, because nodes return one by one. */
export const stragglersMs = 60_000 * timeScale;

export const retryMs = (rounds: number): number => backoffMs(5_000, rounds, 300_000);

/**
 * How long a node must be without a lease to be proven stopped. The deadman feeds the watchdog until its time for stopping singletons ends,
 * so the watchdog's timeout is added (docs/internals/fencing.md).
 */
export const leaseProofMs = (watchdogMs: number): number => leaseWaitMs + Math.ceil((watchdogMs * (1 + drift)) / (1 - drift));

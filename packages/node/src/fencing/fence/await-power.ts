/** Waits until a fence device (a "switch") has carried out a power order. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Clock } from "@aether/raft/internal/types";
import { pause } from "@aether/system/internal/wait";
import { isRefused } from "../bmc/refused.ts";
import type { PowerReading, FenceDevice } from "../devices/fence-device.ts";

export const pollMs = 1_000;
/** How long a switch may be changing. */
const changingMs = 180_000;

/** `obeyMs`: how long the switch may ignore the order. Throws when a limit is over, or on an abort. */
export async function awaitPower(
  power: FenceDevice,
  wanted: "on" | "off",
  { timers, signal, obeyMs }: { readonly timers: Clock; readonly signal: AbortSignal; readonly obeyMs: number },
): Promise<PowerReading> {
  let isChanging = false;
  for (const since = timers.now(); ; await sleep(timers, pollMs, signal)) {
    signal.throwIfAborted();
    const reading = await tryReading(power, signal);
    if (reading.power === wanted) return reading;
    if (reading.power !== "failed") isChanging = reading.power === "changing";
    const limitMs = isChanging ? changingMs : (power.obeyMs ?? obeyMs);
    if (timers.now() - since >= limitMs)
      throw new Error(`it is not ${wanted} ${limitMs / 1_000} s after the order was accepted: ${reading.evidence}`);
  }
}

/** For readings after an order: a BMC is often slow or in error while the power changes. A refused password is final, as devices lock accounts. */
export const tryReading = (power: FenceDevice, signal: AbortSignal) =>
  power.read().catch((error: unknown) => {
    if (signal.aborted || isRefused(error, 401, 403)) throw error;
    return { power: "failed", evidence: errorText(error) } as const;
  });

/** Until an abort, or at least so long: timers can fire early. */
export async function sleep(timers: Clock, ms: number, signal: AbortSignal): Promise<void> {
  for (const until = timers.now() + ms; timers.now() < until && !signal.aborted;)
    await pause(timers, Math.ceil(until - timers.now()), signal).catch(() => undefined);
}

/**
 * Power of a machine. The vendor's own "stopped" keeps the host and bills for it, so a stop of ours goes on to give the host back.
 * Interrupted in between it shows as failed, and doing it again finishes it.
 */
import { bookKeys } from "../contract/derivation.ts";
import type { PowerAction } from "../contract/provider.ts";
import type { PowerVerb } from "./compute-api.ts";
import type { ComputeParts } from "./compute.ts";
import { fault } from "./failure.ts";
import { hasPowerLabel, isDeallocated, isDeleting, isOff, isRunning } from "./machine.ts";
import type { Machine } from "./shapes.ts";

export async function powerMachine(
  parts: ComputeParts,
  machine: Machine,
  action: PowerAction,
  signal: AbortSignal,
): Promise<void> {
  const { name } = machine;
  const op = `${action} ${name}`;
  if (isDeleting(machine)) throw fault({ _tag: "Conflict", kind: "busy", op, message: `${name} is being deleted` });
  const press = async (verb: PowerVerb, isHard = false): Promise<void> => {
    const pending = await parts.api.power(name, verb, isHard, signal);
    const end = await parts.rest.finish(op, pending, parts.times.powerMs, signal);
    if (end !== null) throw fault({ ...end, op });
  };
  if (hasPowerLabel(machine)) {
    const power = action === "stop-graceful" || action === "stop-hard" ? "off" : "on";
    await parts.api.changeTags(machine.id, "Merge", { [bookKeys.power]: power }, signal);
  }
  switch (action) {
    case "start":
      return isRunning(machine) ? undefined : press("start");
    case "stop-graceful":
    case "stop-hard":
      if (isDeallocated(machine)) return;
      // Deallocating would end the guest too, but only `powerOff` lets us choose between a graceful and a hard stop.
      if (!isOff(machine)) await press("powerOff", action === "stop-hard");
      return press("deallocate");
    case "reboot":
      return isOff(machine) ? press("start") : press("restart");
  }
}

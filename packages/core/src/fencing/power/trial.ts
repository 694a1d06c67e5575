/** A reset of a node that speaks is a trial of the fence device: if the node returns with a new boot, the device is verified. */
import { agents } from "../../cluster/agent/state.ts";
import { keyOf, declaringName, hasPassedReset, isVerified } from "../../cluster/fence-levels/effective-levels.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { FenceDeviceVerified } from "../levels/events.ts";
import type { PowerFenceLevel } from "../../cluster/fence-levels/levels.ts";
import { PowerTrialStarted } from "./events.ts";
import { powerFenceLevels, type PowerRow } from "./state.ts";

/** The boot that this request would end, if the request can be a trial. A silent node may be rebooting for another reason. */
function bootOnTrial(world: World, node: string, row: PowerRow): string | undefined {
  if (row.action !== "reset" || row.boot !== undefined) return undefined;
  const agent = world.get(agents, node)?.row;
  return agent?.contact === "reachable" ? agent.report?.stamp.boot : undefined;
}

/** The devices in the order in which a request tries them. A trial begins with the unverified ones, or it would never reach a second device. */
export function devicesToTry(world: World, node: string, row: PowerRow): readonly PowerFenceLevel[] {
  const levels = powerFenceLevels(world, node);
  if (bootOnTrial(world, node, row) === undefined) return levels;
  const unverified = levels.filter((level) => !isVerified(world, node, level));
  return [...unverified, ...levels.filter((level) => !unverified.includes(level))];
}

/** The events that go with an order through this device. */
export function startTrial(world: World, node: string, row: PowerRow, device: string): readonly DomainEvent[] {
  const boot = bootOnTrial(world, node, row);
  return boot === undefined || hasPassedReset(world, node, device) ? [] : [PowerTrialStarted.of(node, { device, boot })];
}

/** The event that verifies the device, once the node has reported a new boot in time. Otherwise null. */
export function passTrial(world: World, node: string, row: PowerRow, now: number): DomainEvent | null {
  const { trial } = row;
  if (trial === undefined || row.state !== "done" || now > (trial.until ?? Infinity)) return null;
  const agent = world.get(agents, node)?.row;
  if (agent?.incarnation !== row.incarnation) return null;
  const reportedBoot = agent.report?.stamp.boot;
  if (reportedBoot === undefined || reportedBoot === trial.boot) return null;
  const owner = declaringName(world, node);
  const key = keyOf(world, node);
  if (owner === undefined || key === null || hasPassedReset(world, node, trial.device)) return null;
  return FenceDeviceVerified.of(owner, { key, device: trial.device });
}

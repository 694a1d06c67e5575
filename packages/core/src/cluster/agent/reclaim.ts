/** The drain of a node whose spot machine the vendor is about to take back. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { spotVendorField } from "./machine-labels.ts";
import { needsEvacuation } from "./drain.ts";
import { AgentDrainLimited, AgentDrainStarted, AgentVolumeMovesOrdered } from "./events.ts";

/**
 * For an agent on duty that has reported the notice. A member beside it stays on duty, because a drained member is never healed.
 * The deadline leaves the instances time to stop in order: AWS gives two minutes' notice, and the others 30 seconds.
 */
export function reclaimEvents(world: World, node: string, now: number): readonly DomainEvent[] {
  const { spotVendor } = spotVendorField(world, node);
  if (spotVendor === undefined) return [];
  const reason = `${spotVendor} takes its spot machine back`;
  const hasVolumes = world.countBy(volumes, "kept", node) > 0;
  const evacuates = hasVolumes || needsEvacuation(world, node);
  const started = AgentDrainStarted.of(node, { reason, evacuates });
  if (!evacuates) return [started];
  const limited = AgentDrainLimited.of(node, { deadline: now + (spotVendor === "aws" ? 90_000 : 15_000) });
  return hasVolumes ? [started, limited, AgentVolumeMovesOrdered.of(node, {})] : [started, limited];
}

/** A deleted cloud machine proves its node's fence. No guard holds that proof back, because nothing is switched off for it. */
import { contactOf, incarnationOf, memberContactOf } from "../../cluster/agent/contact.ts";
import { absenceEvidence, cloudInstances, deletedAtVendor } from "../../cluster/cloud-instance/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { isProvided } from "../../cluster/fence-levels/effective-levels.ts";
import type { World } from "../../kernel/world.ts";
import { FenceHostWiped, FenceProven, FenceRequested, type FenceEvent } from "./events.ts";
import { fences } from "./state.ts";

export const isHeard = (world: World, node: string): boolean =>
  contactOf(world, node) === "reachable" || memberContactOf(world, node) === "reachable";

/** The next event on the way to a fence that is proven and wiped, or null. */
export function proveByDeletion(world: World, node: string, now: number): FenceEvent | null {
  const machine = world.get(cloudInstances, node)?.row;
  if (machine?.why !== deletedAtVendor || !isProvided(world, node) || isHeard(world, node)) return null;
  const fence = world.get(fences, node)?.row;
  const incarnation = incarnationOf(world, node);
  const evidence = absenceEvidence(machine);
  const because = "its machine was deleted";
  if (fence === undefined || fence.state === "closed")
    return FenceRequested.of(node, { cause: "silence", because, incarnation, notBefore: now });
  // The fence of another host, or from before a recovery, must close first.
  if (fence.incarnation !== incarnation || isInherited(world, fence.requested.index)) return null;
  if (fence.state !== "proven" || fence.proof?.by === "lease") return FenceProven.of(node, { by: "provider", evidence });
  return fence.wiped === true ? null : FenceHostWiped.of(node, { because });
}

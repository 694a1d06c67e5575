/** The things of a view from which names and lasting addresses follow in the private network. */
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { networkAddressesInView, networkNodesInView } from "@aether/core/internal/network/protocol/view-key";
import type { View } from "../../ports.ts";

const keys = [portPolicyInView, networkNodesInView, networkAddressesInView];

/** A thing that has not changed is the same object in the next view. */
export function differsInNetwork(before: View | undefined, view: View): boolean {
  const differs = (thing: string): boolean => before?.things[thing] !== view.things[thing] && keys.some((key) => key.owns(thing));
  return Object.keys(view.things).some(differs) || Object.keys(before?.things ?? {}).some(differs);
}

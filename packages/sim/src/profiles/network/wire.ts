/** Carries a packet as WireGuard does: to the key with the longest prefix, and only if the receiver ties the source to the sender's key. */
import { blockOf, blockPrefix } from "@aether/core/internal/network/addressing/blocks";
import type { NetworkPlan, PlannedPeer } from "@aether/node/internal/agent/network/ports";
import { findReceiver, mayLeave, type Packet } from "@aether/node/internal/agent/network/testing/packet-model";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { Kernel, Router } from "./router.ts";

export interface Arrival {
  readonly router: Router;
  readonly kernel: Kernel;
  readonly task: Task;
  readonly isRelayed: boolean;
}

/** Undefined: it is refused or lost. */
export function carry(routers: readonly Router[], sender: Router, packet: Packet): Arrival | undefined {
  const own = sender.kernel;
  if (own === undefined || !mayLeave(own.plan, packet)) return undefined;
  const isLocal = own.plan.instances.some(({ address, isHere }) => address === packet.to && isHere);
  const router = isLocal ? sender : findByKey(routers, peerOf(own.plan, packet.to));
  const kernel = router?.kernel;
  if (router === undefined || kernel === undefined) return undefined;
  if (!isLocal && peerOf(kernel.plan, packet.from)?.view.keys?.direct !== own.keys.direct) return undefined;
  const isRelayed = !isLocal && sender.isBehindNat && router.isBehindNat;
  if (isRelayed && !routers.some((relay) => relays(relay, own) && relays(relay, kernel))) return undefined;
  const task = router.taskOf(findReceiver(kernel.plan, packet)?.placement ?? "");
  return task && { router, kernel, task, isRelayed };
}

const peerOf = ({ peers }: NetworkPlan, address: string): PlannedPeer | undefined =>
  peers.find(({ prefixes }) => prefixes.includes(`${address}/32`)) ??
  peers.find(({ prefixes }) => prefixes.includes(`${blockOf(address)}/${blockPrefix}`));

const findByKey = (routers: readonly Router[], peer: PlannedPeer | undefined): Router | undefined =>
  peer && routers.find(({ kernel }) => kernel !== undefined && kernel.keys.direct === peer.view.keys?.direct);

/** Whether the two have a tunnel, and both know the first as a relay node. */
function relays({ kernel: relay }: Router, user: Kernel): boolean {
  if (relay?.plan.own.view.relaySlot === undefined) return false;
  const isKnown = user.plan.peers.some(({ view }) => view.relaySlot !== undefined && view.keys?.direct === relay.keys.direct);
  return isKnown && relay.plan.peers.some(({ view }) => view.keys?.direct === user.keys.direct);
}

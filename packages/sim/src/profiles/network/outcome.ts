/** What is still wrong with the private network after the faults, in words. The list must become empty. */
import { agentLifecycle, agents } from "@aether/core/internal/cluster/agent/state";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import type { World } from "@aether/core/internal/kernel/world";
import { addressOf, networkAddresses } from "@aether/core/internal/network/address/state";
import { networkAddressesInView } from "@aether/core/internal/network/protocol/view-key";
import type { Caller, Files, Instance } from "./files.ts";
import type { Kernel, Router } from "./router.ts";
import { triedPorts } from "./rules.ts";
import { carry } from "./wire.ts";

interface End<C extends Caller = Caller> {
  readonly caller: C;
  readonly node: string;
  readonly address: string;
}

export function findGaps(rows: World, routers: readonly Router[], files: Files): readonly string[] {
  const living = routers.filter(({ name, machine: { simHost } }) => {
    const row = rows.get(agents, name)?.row;
    return !simHost.retired && row?.key === simHost.key && agentLifecycle(row) === "active";
  });
  // A guest that migrates belongs to both of its nodes.
  const instances = rows.by(networkAddresses, "state", "used").flatMap(({ id: address, row }) => {
    const nodes = row.movingTo === undefined ? [row.node] : [row.node, row.movingTo.node];
    return nodes.map((node): End<Instance> => ({ caller: files.instance(row.placement), node, address }));
  });
  const ends: readonly End[] = [
    ...instances,
    ...Array.from(rows.all(entrances), ({ id: node }): End => ({ caller: "entrance", node, address: "" })),
  ];
  const mayTalk = ({ caller: one }: End, { caller: other }: End): boolean =>
    (other !== "entrance" && files.allows(one, other, Infinity)) || (one !== "entrance" && files.allows(other, one, Infinity));

  function findSurplus({ name }: Router, { plan, view }: Kernel): readonly string[] {
    const own = ends.filter(({ node }) => node === name);
    const partners = ends.filter((end) => end.node === name || own.some((each) => mayTalk(each, end)));
    const isForRelay = (peer: Kernel["plan"]["peers"][number]): boolean =>
      (peer.view.relaySlot !== undefined && plan.own.view.isRelayed === true) ||
      (plan.own.view.relaySlot !== undefined && peer.view.isRelayed === true);
    const peers = plan.peers.filter((peer) => !isForRelay(peer) && partners.every(({ node }) => node !== peer.name));
    const addresses = networkAddressesInView.entries(view).filter(([id]) => partners.every(({ address }) => address !== id));
    return [...peers.map((peer) => peer.name), ...addresses.map(([id]) => id)].map((thing) => `${name} need not know ${thing}`);
  }

  // Two nodes behind NAT need a third that is reachable and on duty.
  const hasRelay = living.some(({ name, isBehindNat }) => !isBehindNat && rows.get(agents, name)?.row.duty === "on-duty");

  function findUnreached(sender: Router, kernel: Kernel, { caller, address }: End): readonly string[] {
    const from = caller === "entrance" ? kernel.plan.own.entrance : address;
    return instances.flatMap(({ caller: callee, node, address: to }) => {
      const router = living.find(({ name }) => name === node);
      if (router?.taskOf(callee.placement) === undefined) return [];
      if (router !== sender && router.isBehindNat && sender.isBehindNat && !hasRelay) return [];
      const ports = triedPorts.filter((port) => files.allows(caller, callee, Infinity, port));
      const closed = ports.filter((port) => carry(routers, sender, { from, to, port })?.task.id !== callee.placement);
      return closed.map((port) => `${from} on ${sender.name} does not reach ${callee.placement}:${port}`);
    });
  }

  return living.flatMap((router) => {
    const { name, kernel, machine } = router;
    if (kernel === undefined) return [`${name} has no router`];
    const isAlive = ({ caller }: End): boolean => caller === "entrance" || router.taskOf(caller.placement) !== undefined;
    return [
      ...machine.programs.running.flatMap(({ id }) => (addressOf(rows, id) === undefined ? [`${id} has no address`] : [])),
      ...findSurplus(router, kernel),
      ...ends.filter((end) => end.node === name && isAlive(end)).flatMap((end) => findUnreached(router, kernel, end)),
    ];
  });
}

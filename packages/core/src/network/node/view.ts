import { observedPublicHost, publicAddresses } from "../../cluster/public-address/state.ts";
import { withHost } from "../../kernel/address.ts";
import type { NounView } from "../../kernel/view.ts";
import { groups } from "../policy/groups.ts";
import { networkNodesInView, type NetworkNodeView } from "../protocol/view-key.ts";
import { ReportNetworkNode } from "./commands.ts";
import { routerOf, toWatchers, type NetworkNodeRow } from "./state.ts";

/** It lacks the groups, so that a node's new instance changes nothing for the peers that it has already. */
export const networkNodeView: NounView<NetworkNodeRow, NetworkNodeView> = {
  key: networkNodesInView,
  to: toWatchers,
  followsById: publicAddresses.name,
  render(row, _level, world, id) {
    const { keys, nextKeys, endpoints = [] } = routerOf(row) ?? {};
    const publicHost = id === undefined ? undefined : observedPublicHost(world, id);
    return {
      blocks: row.blocks.map(({ block }) => block),
      ...(keys && { keys }),
      ...(nextKeys && { nextKeys }),
      endpoints: withPublicEndpoint(endpoints, publicHost),
      ...(row.groups.includes(groups.entrances) && { isEntrance: true }),
      ...(row.groups.includes(groups.relayed) && { isRelayed: true }),
      ...(row.relaySlot !== undefined && { relaySlot: row.relaySlot }),
      ...(row.rotation !== undefined && { rotation: row.rotation }),
    };
  },
  receipt: ReportNetworkNode.type,
};

/** A cloud machine reports its private address. The public one comes last, so that peers in the cloud keep to the vendor's network. */
function withPublicEndpoint(reported: readonly string[], publicHost: string | undefined): readonly string[] {
  const [first] = reported;
  if (first === undefined || publicHost === undefined) return reported;
  return [...new Set([...reported, withHost(first, publicHost)])];
}

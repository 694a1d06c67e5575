import { networkFeatureLevel } from "../../config/network-settings.ts";
import type { NounView } from "../../kernel/view.ts";
import { groups } from "../policy/groups.ts";
import { networkNodesInView, type NetworkNodeView } from "../protocol/view-key.ts";
import { ReportNetworkNode } from "./commands.ts";
import { routerOf, toWatchers, type NetworkNodeRow } from "./state.ts";

/** It lacks the groups, so that a node's new instance changes nothing for the peers that it has already. */
export const networkNodeView: NounView<NetworkNodeRow, NetworkNodeView> = {
  key: networkNodesInView,
  to: toWatchers,
  render(row, level) {
    if (level < networkFeatureLevel) return undefined;
    const { keys, nextKeys, endpoints = [] } = routerOf(row) ?? {};
    return {
      blocks: row.blocks.map(({ block }) => block),
      ...(keys && { keys }),
      ...(nextKeys && { nextKeys }),
      endpoints,
      ...(row.groups.includes(groups.entrances) && { isEntrance: true }),
      ...(row.groups.includes(groups.relayed) && { isRelayed: true }),
      ...(row.relaySlot !== undefined && { relaySlot: row.relaySlot }),
      ...(row.rotation !== undefined && { rotation: row.rotation }),
    };
  },
  receipt: ReportNetworkNode.type,
};

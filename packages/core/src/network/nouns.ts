/** The private network: docs/internals/network.md. Neither noun is in a backup, since placements are not. */
import type { Domain } from "../kernel/domain.ts";
import { defineNoun } from "../kernel/noun.ts";
import { networkAddressRules } from "./address/decide.ts";
import { networkAddressEvents } from "./address/events.ts";
import { evolveNetworkAddress, networkAddresses } from "./address/state.ts";
import { networkNodeRules } from "./node/decide.ts";
import { networkNodeEvents } from "./node/events.ts";
import { evolveNetworkNode, networkNodes, toWatchers } from "./node/state.ts";
import { networkNodeView } from "./node/view.ts";
import { networkAddressesInView } from "./protocol/view-key.ts";
import { networkConditions } from "./status/conditions.ts";
import { privateNetworkRoutes } from "./status/routes.ts";

const networkNode = defineNoun({
  ...networkNodes,
  events: networkNodeEvents,
  commands: networkNodeRules,
  evolve: evolveNetworkNode,
  view: networkNodeView,
  conditions: networkConditions,
  routes: [privateNetworkRoutes],
});

const networkAddress = defineNoun({
  ...networkAddresses,
  events: networkAddressEvents,
  commands: networkAddressRules,
  evolve: evolveNetworkAddress,
  view: {
    key: networkAddressesInView,
    to: toWatchers,
    render: ({ owner: _owner, hasMoved: _hasMoved, released, ...view }) => (released === undefined ? view : undefined),
  },
});

export const networkDomain: Domain = { nouns: [networkNode, networkAddress] };

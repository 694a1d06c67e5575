/** What all agents are told of a member. */
import { withHost } from "../../kernel/address.ts";
import type { NounView } from "../../kernel/view.ts";
import { agentAddressOf } from "../agent-protocol/endpoint.ts";
import { observedPublicHost, publicAddresses } from "../public-address/state.ts";
import type { NodeRow } from "./state.ts";
import { membersInView, type MemberAddresses } from "./view-key.ts";

export const memberView: NounView<NodeRow, MemberAddresses> = {
  key: membersInView,
  to: "all",
  followsById: publicAddresses.name,
  render({ name, address, left }, _level, world) {
    if (address === null || left) return undefined;
    const advertised = agentAddressOf(address);
    const publicHost = observedPublicHost(world, name);
    const publicAgentAddress = publicHost === undefined ? advertised : withHost(advertised, publicHost);
    return { address, agentAddresses: [advertised], ...(publicAgentAddress !== advertised && { publicAgentAddress }) };
  },
};

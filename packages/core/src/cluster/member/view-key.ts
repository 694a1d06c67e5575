import { viewKey } from "../../kernel/view-key.ts";

export interface MemberAddresses {
  readonly address: string;
  readonly agentAddresses: readonly string[];
  /** For agents outside a cloud's network. It is not in `agentAddresses`, which the cloud's own agents dial at random. */
  readonly publicAgentAddress?: string;
}

export const membersInView = viewKey<MemberAddresses>("node");

import { viewKey } from "../../kernel/view-key.ts";

export interface MemberAddresses {
  readonly address: string;
  readonly agentAddresses: readonly string[];
  /** For agents outside a cloud's network. It is not in `agentAddresses`, which the cloud's own agents dial at random. */
  readonly publicAgentAddress?: string;
}

/** The addresses of a member that has not left, under the id of the member's row. All agents get them, to know whom to dial. */
export const membersInView = viewKey<MemberAddresses>("node");

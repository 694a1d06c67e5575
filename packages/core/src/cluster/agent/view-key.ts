import { viewKey } from "../../kernel/view-key.ts";
import type { OwnView } from "./view.ts";

export const agentsInView = viewKey<OwnView>("agent");

/** The IP addresses from which a node connects to others. Every agent gets them in `broadcast` frames. Level 7. */
export interface NodeAddresses {
  /** Where its workloads answer. */
  readonly host: string;
  /** The further addresses of a node that is in several networks. */
  readonly sources?: readonly string[];
}

export const nodeAddressesInBroadcast = viewKey<NodeAddresses>("agent");

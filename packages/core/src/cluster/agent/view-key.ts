import { viewKey } from "../../kernel/view-key.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { Duty } from "../member/transitions.ts";
import type { Report } from "./events.ts";

/** A node's profile and duty, under the node's name. Only that node gets it. */
export const agentsInView = viewKey<OwnView>("agent");

/** The IP addresses from which a node connects to others. Every agent gets them in `broadcast` frames. */
export interface NodeAddresses {
  /** Where its workloads answer. */
  readonly host: string;
  /** The further addresses of a node that is in several networks. */
  readonly sources?: readonly string[];
}

/** A node's addresses, under the node's name. All agents get them in `broadcast` frames, while private ports may admit nodes. */
export const nodeAddressesInBroadcast = viewKey<NodeAddresses>("agent");

export interface OwnView extends Profile {
  readonly duty: Duty;
  /** Whether it may run work. When false, the agent stops all that runs. */
  readonly carries: boolean;
  /** Index of the entry that ordered the duty. */
  readonly since: number;
  /** The boot that gets the lease. */
  readonly boot: string | null;
  /** `handover`: the previous boot may still run work. `shared`: a second machine runs with this agent's key. */
  readonly handover?: true;
  readonly shared?: true;
  /** As the cluster has recorded it. A fence may rely on it. */
  readonly watchdog?: Report["watchdog"];
  /** On a spot machine: the vendor whose notice the agent is to poll for. */
  readonly spotVendor?: string;
}

import type { LogSection } from "../../config/log-settings.ts";
import type { NetworkSettings } from "../../config/network-settings.ts";
import { viewKey } from "../../kernel/view-key.ts";

/** The cluster's `[network]` and `[logs]`. It is in no view while those sections ask for nothing. */
export interface PortPolicy {
  /** Automatically chosen ports are private, and tenants are kept from each other's. An enforcing private network implies it. */
  readonly privatePorts: boolean;
  /** Addresses and subnets that reach private ports although they are no nodes. */
  readonly allowFrom: readonly string[];
  /** Absent while the private network is off. */
  readonly network?: NetworkSettings;
  /** `admin_from`, on own hosts. Level 9. */
  readonly sshFrom?: readonly string[];
  readonly logs?: LogSection;
  /** `[volumes] protect_disk`. */
  readonly protectsDisk?: true;
}

/** The cluster's one port policy, under the id of the cluster's row. All agents get it. */
export const portPolicyInView = viewKey<PortPolicy>("cluster");

/**
 * Whether a node's private ports may admit another node. What an instance sends out has its node's address, so tenants must then be kept
 * from those ports by their own node. An enforcing private network admits no node, unless `allow_from` happens to cover it.
 */
export const mayAdmitNodes = ({ network, allowFrom }: PortPolicy): boolean =>
  network?.mode !== "enforcing" || allowFrom.length > 0;

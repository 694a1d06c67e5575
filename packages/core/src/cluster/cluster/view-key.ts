import type { NetworkSettings } from "../../config/network-settings.ts";
import { viewKey } from "../../kernel/view-key.ts";

/** The cluster's `[network]`. It is in no view while that section asks for nothing. Level 7. */
export interface PortPolicy {
  /** Automatically chosen ports are private, and tenants are kept from each other's. An enforcing private network implies it. */
  readonly privatePorts: boolean;
  /** Addresses and subnets that reach private ports although they are no nodes. */
  readonly allowFrom: readonly string[];
  /** Absent while the private network is off. */
  readonly network?: NetworkSettings;
}

export const portPolicyInView = viewKey<PortPolicy>("cluster");

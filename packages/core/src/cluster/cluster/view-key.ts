import { viewKey } from "../../kernel/view-key.ts";

/** The cluster's `[network]`. It is in no view while that section asks for nothing. Level 7. */
export interface PortPolicy {
  /** Automatically chosen ports are private, and tenants are kept from each other's. */
  readonly privatePorts: boolean;
  /** Addresses and subnets that reach private ports although they are no nodes. */
  readonly allowFrom: readonly string[];
}

export const portPolicyInView = viewKey<PortPolicy>("cluster");

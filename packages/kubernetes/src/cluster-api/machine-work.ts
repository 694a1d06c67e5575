import type { FailureDomain } from "@aether/core/internal/metal/machine/failure-domain-routes";
import type { AetherMachine, Machine, MachineStatus } from "../kinds/provider.ts";
import type { Pass } from "../reconcile/controller.ts";
import type { Outcome } from "../reconcile/outcome.ts";

/** What a virtual or bare-metal machine is made from. */
export interface MachineWork {
  readonly pass: Pass<AetherMachine>;
  readonly machine: Machine;
  /** Ends the pass unless the Cluster and the bootstrap data are ready for a new machine. Else it gives the data's Secret and the domain. */
  readonly prepare: () => Promise<{ readonly secretName: string; readonly domain: FailureDomain | undefined }>;
}

/** `providerID` is given once the machine has its name. */
export interface Observation extends Pick<MachineStatus, "node" | "addresses"> {
  readonly outcome: Outcome;
  readonly providerID?: string;
}

/** What a blueprint must keep to if its services share networks. The reader of blueprints and the leader both ask here. */
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

/** A service or a job. `instances` is the most that it may get. */
interface Part {
  readonly name: string;
  readonly spec: WorkloadSpec;
  readonly instances: number;
}

interface SharingFault {
  readonly message: string;
  readonly hint: string;
}

export function findNetworkSharingFault({ name, spec, instances }: Part, all: readonly Part[]): SharingFault | undefined {
  if (!hasSharedNetwork(spec.template)) return undefined;
  if (spec.type !== "service") {
    const what = spec.type === "job" ? "is a job" : "runs on each node";
    return { message: `${name} ${what}, so it cannot share a network`, hint: "give each container its own network" };
  }
  const ownerName = spec.template.container?.networkOf;
  if (ownerName === undefined)
    return instances > 1 ? { message: `${name} shares its network, so it has one instance`, hint: "do not scale it" } : undefined;
  // A side container has its owner's address, and so its rights in the private network. The owner must therefore be of the same blueprint.
  const owner = all.find((each) => each.name === ownerName)?.spec;
  if (owner === undefined)
    return { message: `${name} is in the network of ${ownerName}, which is not there`, hint: "name a service of the same file" };
  if (owner.template.container?.sharesNetwork !== true)
    return { message: `${ownerName} does not share its network with ${name}`, hint: `give ${ownerName} share_network = true` };
  if (owner.constraints.pool === spec.constraints.pool) return undefined;
  return { message: `${name} runs on the node of ${ownerName}, which is in another pool`, hint: "give both the same pool" };
}

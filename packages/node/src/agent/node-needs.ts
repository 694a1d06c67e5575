/** Which part of a node answers each need of a bid. */
import { peerAddressNeed } from "@aether/core/internal/workloads/spec/peers";
import { privatePortsNeed } from "@aether/core/internal/workloads/spec/private-ports";
import type { LazyNetwork } from "./network/lazy-network.ts";
import type { NodeWorkOptions } from "./node-work-options.ts";
import { isNetworkNeed, Needs, probeNeed } from "./workloads/bid/needs.ts";
import type { MetadataGuard } from "./workloads/metadata/guard.ts";
import type { PrivatePorts } from "./workloads/private-ports/private-ports.ts";
import { lackOfPeerAddress } from "./workloads/resources/peers.ts";
import { secretsIn } from "./workloads/resources/secrets.ts";
import { isRuntimeName, type Runtimes } from "./workloads/runtime/list.ts";
import type { Task } from "./workloads/runtime/runtime.ts";

interface NodeParts {
  readonly network: LazyNetwork;
  readonly privatePorts: PrivatePorts;
  readonly runtimes: Runtimes;
  readonly listTasks: () => readonly Task[];
}

/** `parts` are read at each probe, so they may be made later. */
export function buildNeeds(options: NodeWorkOptions, parts: NodeParts, metadata: MetadataGuard): Needs {
  const readSecret = secretsIn(options.folder.path);
  return new Needs(options.clock, async (need) => {
    const { network, runtimes } = parts;
    if (isNetworkNeed(need)) return (await network.findLack(need)) ?? runtimes.findLack("network", null);
    if (need.startsWith(`${peerAddressNeed}:`)) return lackOfPeerAddress(need, network, options.address);
    if (need === privatePortsNeed) return parts.privatePorts.findLack();
    // Every workload needs one runtime, so that need carries a lack which holds for all.
    const lackOfAll = isRuntimeName(need) ? await metadata.findLack() : null;
    return lackOfAll ?? probeNeed(need, runtimes, readSecret, parts.listTasks());
  });
}

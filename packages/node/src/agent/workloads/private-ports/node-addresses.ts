/** The IP addresses of the cluster's nodes, as members broadcast them, and those from which this node reaches them. */
import { isIPv6 } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { nodeAddressesInBroadcast, type NodeAddresses } from "@aether/core/internal/cluster/agent/view-key";
import { isLoopback } from "@aether/core/internal/kernel/address";
import type { Changes } from "../../delivery/dns/directory.ts";
import { addressTowards } from "../resources/addresses.ts";

/** The most that a report holds. */
const sourcesMax = 8;
const networksMax = 256;

export class KnownNodes {
  /** By "agent/NAME". */
  readonly things = new Map<string, NodeAddresses>();

  /** Applies a broadcast, and returns whether it has changed the address of any node. */
  take({ whole, things, removed }: Changes): boolean {
    const given = Object.entries(things).filter(([thing]) => nodeAddressesInBroadcast.owns(thing));
    const gone = whole ? [...this.things.keys()].filter((thing) => !Object.hasOwn(things, thing)) : removed;
    let hasChanged = false;
    for (const thing of gone) if (this.things.delete(thing)) hasChanged = true;
    for (const [thing, addresses] of given) {
      if (isDeepStrictEqual(this.things.get(thing), addresses)) continue;
      this.things.set(thing, addresses as NodeAddresses);
      hasChanged = true;
    }
    return hasChanged;
  }

  get addresses(): readonly string[] {
    return [...this.things.values()].flatMap(({ host, sources = [] }) => [host, ...sources]);
  }

  has(name: string): boolean {
    return this.things.has(nodeAddressesInBroadcast.key(name));
  }

  /**
   * The addresses that this node's kernel chooses for connections to the other nodes. A node with a private and a public network calls a
   * node outside from its public address, which that node must admit too. One node of each /24 or /64 stands for its neighbours.
   */
  async findSources(ownName: string): Promise<readonly string[]> {
    const others = [...this.things].filter(([thing]) => thing !== nodeAddressesInBroadcast.key(ownName));
    const byNetwork = new Map(others.map(([, { host }]) => [networkOf(host), host]));
    const sources = new Set<string>();
    for (const host of [...byNetwork.values()].slice(0, networksMax)) {
      const source = await addressTowards([isIPv6(host) ? `[${host}]:1` : `${host}:1`]).catch(() => null);
      if (source !== null && !isLoopback(source)) sources.add(source);
    }
    return [...sources].toSorted().slice(0, sourcesMax);
  }
}

const networkOf = (host: string): string => (isIPv6(host) ? host.split(":", 4).join(":") : host.split(".", 3).join("."));

/** The controllers of the private network on a market of the auctions' tests. Its nodes report routers when a test says so. */
import { hash } from "node:crypto";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { networkSectionIn, type NetworkSection } from "@aether/core/internal/config/network-settings";
import { addressOf, membershipOf, type NetworkAddress } from "@aether/core/internal/network/address/state";
import { networkNodes } from "@aether/core/internal/network/node/state";
import type { PublicKeys } from "@aether/core/internal/network/protocol/view-key";
import type { RouterReport } from "@aether/core/internal/network/protocol/report";
import { placements, type Placement } from "@aether/core/internal/workloads/placement/state";
import type { Answer } from "@aether/store/internal/types";
import { makeLog } from "../../base/process/log.ts";
import { Runner } from "../../cluster/runner/runner.ts";
import type { Market } from "../../workloads/scheduler/testing/market.ts";
import { networkController } from "../controller.ts";
import { holdController } from "../hold-controller.ts";

export const keysOf = (name: string): PublicKeys => ({
  direct: hash("sha256", `direct ${name}`, "base64"),
  relayed: hash("sha256", `relayed ${name}`, "base64"),
});

export const routerReport = (name: string, changes: Partial<RouterReport> = {}): RouterReport => ({
  state: "ready",
  engine: "kernel",
  keys: keysOf(name),
  rotated: 0,
  endpoints: ["192.0.2.7:7401"],
  isBehindNat: false,
  blocks: [],
  brokenPaths: [],
  refusals: [],
  ...changes,
});

export class NetworkBench<M extends Market = Market> {
  readonly market: M;
  readonly liveness = { hasSilentNode: false };

  constructor(market: M) {
    this.market = market;
    const { store, clock } = market;
    const log = makeLog(
      (line) => market.logged.push(line),
      () => new Date(0),
    );
    void new Runner([networkController, holdController(this)], { node: "n1", store, timers: clock, clock, log });
    market.apply([ClusterConfigured.of("home", { configuration: this.#configurationWith({}) })]);
  }

  /** Turns the network on, and all nodes report routers. */
  async start(section: NetworkSection = { mode: "enforcing" }): Promise<this> {
    const outcome = this.configure(section);
    if (outcome !== "accepted") throw new Error(outcome);
    await this.market.pass();
    for (const name of this.#nodeNames) this.report(name);
    await this.market.pass();
    return this;
  }

  /** "accepted", or the refusal's message. */
  configure(section: NetworkSection): string {
    const replaces = theCluster(this.market.world)?.row.configurationIndex ?? 0;
    const answer = this.market.try({
      type: "ConfigureCluster",
      id: "home",
      configuration: this.#configurationWith(section),
      replaces,
    });
    return answer.ok ? "accepted" : answer.rejection.message;
  }

  get section(): NetworkSection {
    return networkSectionIn(theCluster(this.market.world)?.row.configuration);
  }

  report(name: string, changes: Partial<RouterReport> = {}): Answer {
    return this.market.receipt(name, "ReportNetworkNode", name, routerReport(name, changes));
  }

  node(name: string) {
    return this.market.world.get(networkNodes, name)?.row;
  }

  /** The workload's first that has not ended. */
  placement(workload: string): Placement {
    const found = this.market.world.by(placements, "workload", workload).find(({ row }) => row.ended === null);
    if (found === undefined) throw new Error(`${workload} has no placement`);
    return found;
  }

  address(workload: string): NetworkAddress | undefined {
    return addressOf(this.market.world, this.placement(workload).id);
  }

  /** Without that of the node. */
  groups(workload: string): readonly string[] | undefined {
    const row = this.address(workload)?.row;
    return row && membershipOf(row).groups;
  }

  get #nodeNames(): readonly string[] {
    return Array.from(this.market.world.all(agents), ({ id }) => id).toSorted();
  }

  #configurationWith(network: NetworkSection): object {
    return { cluster: { name: "home", size: 1 }, cloud: { provider: "local" }, network };
  }
}

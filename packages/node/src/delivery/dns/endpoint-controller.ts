/**
 * The leader's controller of endpoints, the rows that DNS answers from: it lists the instances that serve, and unlists the others. An
 * endpoint has the id of its placement. To list it is to write its row, and to unlist it is to remove that.
 */
import { agents, agentLifecycle } from "@aether/core/internal/cluster/agent/state";
import { services } from "@aether/core/internal/delivery/application/state";
import { networkSettingsOf } from "@aether/core/internal/cluster/cluster/port-policy";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, skipSweepsFor, type Wakeup } from "@aether/core/internal/kernel/controller";
import { networkAddresses } from "@aether/core/internal/network/address/state";
import { listPeers, networkNodes } from "@aether/core/internal/network/node/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { batchMax, UpdateEndpoints } from "@aether/core/internal/delivery/discovery/commands";
import { roomIn } from "@aether/core/internal/delivery/discovery/decide";
import { endpoints, reportedEndpoint } from "@aether/core/internal/delivery/discovery/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { Clock } from "@aether/raft/internal/types";
import type { Log } from "../../base/process/log.ts";
import type { ControllerContext, NodeController } from "../../cluster/runner/controller.ts";
import { Reachability, type AskAgents } from "./reachability.ts";

export interface EndpointPorts {
  readonly askAgents: AskAgents;
  readonly timers: Pick<Clock, "now">;
  readonly log: Pick<Log, "warn">;
}

/** The time between two rounds in which `Reachability` pings the agents, and has others probe the instances of silent ones. */
const roundMs = 1_500;
/** Each entry costs a frame for every agent, so changes are collected for longer in a large cluster. */
const pauseMs = { min: 50, perAgent: 0.2, max: 1_000 };
const batchesMax = 5;
/** The most instances that one pass reads, and the most that it tries to list. All of a large cluster would hold up the leader's heartbeats. */
const defaultPassMax = 5_000;

export const endpointController = (ports: EndpointPorts, passMax = defaultPassMax): NodeController => ({
  name: "endpoints",
  gapMs: pauseMs.min,
  start(context) {
    const term = new EndpointReconciler(ports, context, passMax);
    return { reconcile: (wakeup) => term.pass(wakeup) };
  },
});

/** The controller's state during one leadership. */
class EndpointReconciler {
  readonly #ports: EndpointPorts;
  readonly #context: ControllerContext;
  readonly #reachability: Reachability;
  readonly #passMax: number;
  /** Placements to read again although their own rows have not changed. */
  readonly #unread = new Set<string>();
  /** An id stays here until its row is what it should be, so a command that is lost is made again. */
  readonly #unsettled = new Set<string>();
  /** Instances that serve but did not fit the limits. They are tried again when an endpoint is removed. */
  readonly #overLimit = new Set<string>();
  #hasSwept = false;
  #networkMode: string | undefined;
  #nextRoundAt = 0;
  #nextWriteAt = 0;

  constructor(ports: EndpointPorts, context: ControllerContext, passMax: number) {
    this.#ports = ports;
    this.#passMax = passMax;
    this.#context = context;
    const onChange = (id: string): void => {
      this.#unsettled.add(id);
      context.wake();
    };
    this.#reachability = new Reachability(ports.askAgents, onChange, (node) => listPeers(context.world, node));
  }

  pass(wakeup: Wakeup): readonly Command[] {
    const { world, wakeIn } = this.#context;
    const now = this.#ports.timers.now();
    const mode = networkSettingsOf(world)?.mode;
    const hasOtherMode = mode !== this.#networkMode;
    this.#networkMode = mode;
    if (wakeup.sweep || !this.#hasSwept || hasOtherMode) this.#sweep();
    // Also in a sweep, which takes several passes and sees no sign of life.
    this.#follow(wakeup);
    this.#readSome();
    if (!this.#reachability.isIdle) {
      if (now >= this.#nextRoundAt) {
        this.#nextRoundAt = now + roundMs;
        this.#reachability.round().catch((error: Error) => this.#ports.log.warn("endpoints-not-probed", { why: error.message }));
      }
      wakeIn(this.#nextRoundAt - now);
    }
    const commands = now < this.#nextWriteAt ? [] : this.#commands();
    if (commands.length > 0)
      this.#nextWriteAt = now + Math.min(pauseMs.max, pauseMs.min + pauseMs.perAgent * this.#reachability.pools.size);
    if (this.#unsettled.size > 0) wakeIn(Math.max(0, this.#nextWriteAt - now));
    return commands;
  }

  /** Has all rows read again. `#follow` has only those read that a change concerns. */
  #sweep(): void {
    const { world } = this.#context;
    this.#hasSwept = true;
    this.#reachability.pools.clear();
    for (const { id } of world.all(agents)) this.#readAgent(id);
    const known = [...world.all(placements), ...world.all(endpoints)].map(({ id }) => id);
    for (const id of [...known, ...this.#reachability.watched]) this.#unread.add(id);
  }

  #follow(wakeup: Wakeup): void {
    // Each round reads the peers of a silent node again.
    skipSweepsFor(wakeup, [networkNodes.name]);
    for (const id of changedIds(wakeup, placements.name)) this.#readPlacement(id, true);
    for (const address of changedIds(wakeup, networkAddresses.name)) {
      const placement = this.#context.world.get(networkAddresses, address)?.row.placement;
      if (placement !== undefined) this.#readPlacement(placement, false);
    }
    for (const name of changedIds(wakeup, workloads.name))
      for (const { id } of this.#context.world.by(placements, "workload", name)) this.#unread.add(id);
    // An application's service may have given its name to another release.
    for (const name of new Set([...changedIds(wakeup, services.name), ...changedIds(wakeup, deployments.name).map(serviceOf)]))
      for (const release of this.#context.world.by(workloads, "service", name))
        for (const { id } of this.#context.world.by(placements, "workload", release.id)) this.#unread.add(id);
    for (const name of changedIds(wakeup, agents.name)) {
      this.#readAgent(name);
      for (const id of this.#reachability.idsOn(name)) this.#unread.add(id);
    }
    // Only the removal of an endpoint makes room for those that did not fit.
    if (changedIds(wakeup, endpoints.name).every((id) => this.#context.world.get(endpoints, id) !== undefined)) return;
    for (const id of this.#overLimit) this.#unsettled.add(id);
  }

  #readSome(): void {
    const { wake, continuePass = wake } = this.#context;
    let left = this.#passMax;
    for (const id of this.#unread) {
      if (left-- === 0) return continuePass();
      this.#unread.delete(id);
      this.#readPlacement(id, false);
    }
  }

  #readAgent(name: string): void {
    const row = this.#context.world.get(agents, name)?.row;
    if (row?.contact === "reachable" && agentLifecycle(row) === "active") this.#reachability.pools.set(name, row.profile.pool);
    else this.#reachability.pools.delete(name);
  }

  /** `isSignOfLife`: the placement's own row has just changed, which counts as having heard from its node. */
  #readPlacement(id: string, isSignOfLife: boolean): void {
    const { world } = this.#context;
    const endpoint = reportedEndpoint(world, id);
    if (endpoint === undefined) this.#reachability.forget(id);
    else this.#reachability.watch(id, endpoint, isSignOfLife);
    this.#overLimit.delete(id);
    if (endpoint !== undefined || world.get(endpoints, id) !== undefined) this.#unsettled.add(id);
  }

  #commands(): readonly Command[] {
    const { world } = this.#context;
    const list = new Array<string>();
    const unlist = new Array<string>();
    const fits = roomIn(world);
    let triesLeft = this.#passMax;
    for (const id of this.#unsettled) {
      const listed = world.get(endpoints, id)?.row;
      // Only instances that are not listed wait for a later pass. One that has died must leave the answers at once.
      if (listed === undefined && triesLeft-- <= 0) continue;
      const reported = reportedEndpoint(world, id);
      // When nothing says whether the instance is alive, it stays listed or unlisted as it is, until its node is lost.
      const isWanted =
        reported !== undefined && (this.#reachability.isAlive(id) ?? (listed !== undefined && !this.#isLost(reported.node)));
      this.#overLimit.delete(id);
      const isAsWanted = isWanted ? isSameJson(listed, reported) : listed === undefined;
      if (isAsWanted) this.#unsettled.delete(id);
      else if (!isWanted) unlist.push(id);
      else if (fits(id, reported)) list.push(id);
      else {
        this.#unsettled.delete(id);
        this.#overLimit.add(id);
      }
    }
    const commands: Command[] = [];
    while (commands.length < batchesMax && list.length + unlist.length > 0)
      commands.push(
        UpdateEndpoints.of(unlist[0] ?? list[0] ?? "", { list: list.splice(0, batchMax), unlist: unlist.splice(0, batchMax) }),
      );
    return commands;
  }

  #isLost(node: string): boolean {
    return this.#context.world.get(agents, node)?.row.contact === "lost";
  }
}

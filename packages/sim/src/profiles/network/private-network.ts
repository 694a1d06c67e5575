/** The private network of a run: gives each host a router, puts operator, faults and rules together, and leads through the check at the end. */
import { networkSettingsOf } from "@aether/core/internal/cluster/cluster/port-policy";
import type { NetworkRunPlan } from "../../plan/network.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import { loseQuorum } from "../outages/faults.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { configure, handOnAddresses, operate } from "./operator.ts";
import { findGaps } from "./outcome.ts";
import { Router } from "./router.ts";
import { NetworkRules } from "./rules.ts";

type WorkOf = (simHost: SimHost, host: WorkHost) => HostWork;

/** Packets are sent so long after a kernel has taken a plan. The other kernels may have theirs by then, or not. */
const packetsAfterMs = 300;
const exileFromMs = 30_000;
const briefExileMs = 150_000;

export class PrivateNetwork {
  readonly #scene: Scene;
  readonly #plan: NetworkRunPlan;
  readonly #workloads: Workloads;
  readonly #innerWorkOf: WorkOf;
  readonly #routers: Router[] = [];
  readonly #rules: NetworkRules;
  #arePacketsDue = false;

  constructor(workloads: Workloads, plan: NetworkRunPlan, innerWorkOf: WorkOf) {
    this.#scene = new Scene(workloads.scene.cluster, workloads.scene.plan);
    this.#plan = plan;
    this.#workloads = workloads;
    this.#innerWorkOf = innerWorkOf;
    this.#rules = new NetworkRules(this.#scene, this.#routers);
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  readonly workOf: WorkOf = (simHost, host) => {
    const machine = this.#workloads.machineOf(simHost);
    const isBehindNat = this.#plan.hasNat && Number(simHost.name.slice(1)) >= 3;
    const known = this.#routers.find((each) => each.machine === machine);
    const router = known ?? new Router(machine, isBehindNat, () => this.#sendPacketsSoon());
    if (known === undefined) this.#routers.push(router);
    const { work, ...rest } = router.workOf(host, (inner) => this.#innerWorkOf(simHost, inner));
    const obey: typeof work.obey = (orders) => {
      this.#scene.cluster.observe(() => this.#rules.checkView(simHost.name, orders.view));
      work.obey(orders);
    };
    return { ...rest, work: { ...work, obey } };
  };

  start(): void {
    const scene = this.#scene;
    const { cluster } = scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      for (const { type, id, ...fields } of events.filter((event) => event.type.startsWith("Network"))) {
        scene.count(type);
        cluster.world.record("log", `${index} ${type} ${id} ${JSON.stringify(fields["placement"] ?? fields["groups"] ?? "")}`);
      }
      cluster.observe(() => this.#rules.committed(events, index));
    };
    operate(scene, this.#plan);
    this.#injectFaults();
  }

  /** `must` lets time pass until the list is empty. The agents have settled. */
  conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const { rows, cluster } = this.#scene;
    return must("each allowed pair connects, and no node knows more", () => {
      if (networkSettingsOf(rows) === undefined) cluster.order(configure(this.#scene, "counting"));
      return findGaps(rows, this.#routers, this.#rules.files);
    });
  }

  #sendPacketsSoon(): void {
    const { cluster } = this.#scene;
    if (this.#arePacketsDue) return;
    this.#arePacketsDue = true;
    cluster.world.after(cluster.stream("network/packets").around(packetsAfterMs), null, "packets", () => {
      this.#arePacketsDue = false;
      cluster.observe(() => this.#rules.checkPackets());
    });
  }

  #injectFaults(): void {
    const scene = this.#scene;
    const { forMs } = scene.cluster.plan;
    const draw = scene.cluster.stream("network/faults");
    scene.repeat("router faults", this.#plan.routerFaultsPerS, () => {
      if (this.#routers.length > 0) this.#spoil(draw.pick(this.#routers), draw.between(500, 40_000));
    });
    if (this.#plan.losesQuorum) scene.beforeEnd(draw.between(0.3, 0.6) * forMs, () => loseQuorum(scene, 0.3 * forMs));
    if (this.#plan.exile !== null) scene.beforeEnd(exileFromMs, () => this.#exile());
  }

  #spoil(router: Router, ms: number): void {
    this.#scene.count("routerFaults");
    router.machine.simHost.record(`takes no plan for ${ms.toFixed(0)} ms`);
    router.setFaulty(true);
    this.#scene.beforeEnd(ms, () => router.setFaulty(false));
  }

  /** It strikes the router that knows the most addresses. */
  #exile(): void {
    const { cluster } = this.#scene;
    const known = ({ kernel }: Router): number => Object.values(kernel?.plan.sets ?? {}).flat().length;
    const [router] = this.#routers.toSorted((a, b) => known(b) - known(a));
    if (router === undefined) return;
    this.#scene.count(`exiles.${this.#plan.exile}`);
    this.#scene.beforeEnd(2_000, () => handOnAddresses(this.#scene));
    if (this.#plan.exile === "faulty") return this.#spoil(router, Infinity);
    const { simHost } = router.machine;
    const until = Math.min(cluster.faultsEndAt, this.#plan.exile === "brief" ? cluster.world.now + briefExileMs : Infinity);
    simHost.record("is cut off from the members");
    simHost.isUnplugged = true;
    this.#scene.beforeEnd(until - cluster.world.now, () => (simHost.isUnplugged = false));
  }
}

/** What must hold of addresses, views and packets under faults (docs/internals/testing/simulator.md). */
import { agentLifecycle, agents } from "@aether/core/internal/cluster/agent/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { networkAddresses } from "@aether/core/internal/network/address/state";
import { networkNodes } from "@aether/core/internal/network/node/state";
import { watchedGroups } from "@aether/core/internal/network/policy/groups";
import { networkAddressesInView, networkNodesInView } from "@aether/core/internal/network/protocol/view-key";
import { workloadOf } from "@aether/core/internal/workloads/placement/state";
import type { View } from "@aether/node/internal/agent/ports";
import { hold } from "../../checks/violation.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { Files, type Caller } from "./files.ts";
import type { Kernel, Router } from "./router.ts";
import { carry } from "./wire.ts";

/** The ports that callers try: every declared one of the run, and one that nobody declares. */
export const triedPorts = [5432, 8000, 22];

/** The setting that the operator writes every few seconds, each time after the one before has been committed. */
export const tickSetting = "network-tick";
/** The leader's controller has followed a change when it has led through this many ticks since. */
const ticksToFollow = 3;

export class NetworkRules {
  readonly files = new Files();
  readonly #scene: Scene;
  readonly #routers: readonly Router[];
  /** Every address that was ever given, with the workload that had it last. Callers try them all. */
  readonly #lastOwners = new Map<string, string>();
  /** The indexes of the present leader's ticks. */
  #ticks: number[] = [];
  /** A view from `index` on follows all that was committed up to `upTo`. */
  readonly #followed: { readonly index: number; readonly upTo: number }[] = [];
  /** The entry with which each router's host was revoked or left. */
  readonly #outSince = new Map<Router, number>();
  /** By node: the things of the network that its view should have, from an index on. */
  readonly #expected = new Map<string, { readonly index: number; readonly things: string }[]>();

  constructor(scene: Scene, routers: readonly Router[]) {
    this.#scene = scene;
    this.#routers = routers;
  }

  committed(events: readonly DomainEvent[], index: number): void {
    this.files.committed(this.#scene.rows, events, index);
    for (const event of events) {
      if (event.type === "LeaderElected") this.#ticks = [];
      if (event.type === "SettingChanged" && event.id === tickSetting) this.#tick(index);
      if (event.type === "NetworkAddressGiven") this.#checkReuse(event.id, workloadOf(String(event["placement"])));
    }
    if (events.some(({ type }) => type.startsWith("Network"))) this.#scanViews(index);
    if (events.some(({ type }) => type === "AgentRevoked" || type === "AgentLeft"))
      for (const router of this.#routers)
        if (this.#isOut(router) && !this.#outSince.has(router)) this.#outSince.set(router, index);
  }

  checkView(node: string, view: View): void {
    const { index } = view.epoch;
    const things = [...networkNodesInView.entries(view), ...networkAddressesInView.entries(view)].map(([id]) => id);
    const actual = things.toSorted().join();
    const expected = this.#expected.get(node)?.findLast((each) => each.index <= index)?.things ?? "";
    hold(actual === expected, "a view has what its node watches", () => `${node} at ${index}: ${actual}, not ${expected}`);
  }

  /** Each caller sends to each address, at each port. */
  checkPackets(): void {
    const owners = new Map<string, string>();
    for (const router of this.#routers) {
      const { kernel } = router;
      if (kernel === undefined) continue;
      this.#checkRevoked(router, kernel);
      if (kernel.plan.own.view.isEntrance === true) this.#sendFrom(router, kernel, "entrance", kernel.plan.own.entrance);
      for (const { placement, address } of kernel.plan.instances) {
        if (router.taskOf(placement) === undefined) continue;
        this.#sendFrom(router, kernel, this.files.instance(placement), address);
        if (this.#isOut(router)) continue;
        hold(!owners.has(address), "an address has one running task", () => `${placement} and ${owners.get(address)}`);
        owners.set(address, placement);
      }
    }
  }

  #sendFrom(sender: Router, own: Kernel, caller: Caller, from: string): void {
    const workloadAt = ({ view }: Kernel, address: string) =>
      workloadOf(networkAddressesInView.get(view, address)?.placement ?? "");
    for (const to of this.#lastOwners.keys()) {
      for (const port of triedPorts) {
        const arrival = carry(this.#routers, sender, { from, to, port });
        if (arrival === undefined) continue;
        const callee = this.files.instance(arrival.task.id);
        const what = (): string =>
          `${caller === "entrance" ? sender.name : caller.placement} reaches ${callee.placement} at ${to}:${port}`;
        const since = this.#followedBy(Math.min(own.plan.index, arrival.kernel.plan.index));
        hold(this.files.allows(caller, callee, since, port), "no packet arrives that the files do not allow", what);
        const isCalleeRight = workloadAt(own, to) === callee.workload || caller === "entrance";
        const isCallerRight = caller === "entrance" || workloadAt(arrival.kernel, from) === caller.workload;
        hold(isCalleeRight && isCallerRight, "both ends of a packet are the workloads that the other takes them for", what);
        this.#scene.count(caller === "entrance" ? "arrivals.ofEntrances" : "arrivals");
        if (arrival.isRelayed) this.#scene.count("arrivals.relayed");
        if (caller !== "entrance" && caller.spec.tenant !== undefined && caller.spec.tenant !== callee.spec.tenant)
          this.#scene.count("arrivals.byGrant");
      }
    }
  }

  /** Such a packet is rare, since both ends must admit it. So this rule fails at the cause. */
  #checkReuse(address: string, workload: string): void {
    const former = this.#lastOwners.get(address) ?? workload;
    this.#lastOwners.set(address, workload);
    if (former === workload) return;
    this.#scene.count("reusedAddresses");
    for (const router of this.#routers) {
      const known = router.kernel && networkAddressesInView.get(router.kernel.view, address);
      // A node without instances and entrance sends nothing.
      const isIdle = router.kernel?.plan.instances.length === 0 && router.kernel.plan.own.view.isEntrance !== true;
      const what = (): string => `${address} goes to ${workload}, and ${router.name} has it for ${known?.placement}`;
      hold(known === undefined || isIdle || this.#isOut(router), "no router knows an address by its former owner", what);
    }
  }

  #checkRevoked({ name }: Router, { plan }: Kernel): void {
    const upTo = this.#followedBy(plan.index);
    for (const [router, index] of this.#outSince) {
      const key = index <= upTo ? router.kernel?.keys.direct : undefined;
      const isPeer = key !== undefined && plan.peers.some(({ view }) => view.keys?.direct === key);
      hold(!isPeer, "a revoked node is nobody's peer", () => `${name} has ${router.machine.simHost.label} at ${plan.index}`);
    }
  }

  #isOut({ name, machine }: Router): boolean {
    const row = this.#scene.rows.get(agents, name)?.row;
    return row?.key !== machine.simHost.key || agentLifecycle(row) !== "active";
  }

  #tick(index: number): void {
    this.#ticks.push(index);
    const upTo = this.#ticks.at(-1 - ticksToFollow);
    if (upTo !== undefined) this.#followed.push({ index, upTo });
  }

  #followedBy = (viewIndex: number): number => this.#followed.findLast(({ index }) => index <= viewIndex)?.upTo ?? 0;

  #scanViews(index: number): void {
    const { rows } = this.#scene;
    const all = [...rows.all(networkNodes), ...rows.all(networkAddresses)];
    for (const { id: node } of rows.all(agents)) {
      const watched = watchedGroups(rows.get(networkNodes, node)?.row.groups ?? []);
      const visible = all.filter(({ row }) => row.groups.some((group) => watched.includes(group)));
      const things = visible
        .map(({ id }) => id)
        .toSorted()
        .join();
      const earlier = this.#expected.get(node) ?? [];
      if (earlier.at(-1)?.things !== things) this.#expected.set(node, [...earlier, { index, things }]);
    }
  }
}

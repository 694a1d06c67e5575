/**
 * A model of the proxy that the product's `Entrance` drives. It applies routing tables with a delay, keeps draining connections for a while,
 * and counts traffic by the table's weights.
 */
import type { Routing } from "@aether/core/internal/delivery/routing/spec";
import { noTraffic, type SideReading } from "@aether/core/internal/delivery/routing/traffic";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { forever, type Draining, type ProxyProcess, type ProxyTable } from "@aether/node/internal/agent/delivery/ingress/ports";
import type { SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Stream } from "../../world/stream.ts";

const requestsPerMs = 0.1;

export const instancesOf = (routing: Routing | undefined): readonly string[] => [
  ...new Set(routing?.sides.flatMap(({ instances }) => instances.map(({ id }) => id))),
];

/** It survives its agent's process, but ends with the host's boot or at the deadline that the agent last set (`until`). */
export class Proxy {
  readonly simHost: SimHost;
  /** The addresses that have refused a check of its entrance. */
  readonly refused = new Set<string>();
  readonly #scene: Scene;
  readonly #draw: Stream;
  /** The proxy's process, if one was started. `series` tells its traffic counters from those of earlier processes. */
  #run: { readonly boot: string; readonly series: string; until: number } | null = null;
  #routings: ProxyTable["routings"] = {};
  /** The requests that are still open to instances which have left the table, each with the time at which it ends. */
  #open: (Draining & { readonly endsAt: number })[] = [];
  readonly #counts = new Map<string, SideReading>();
  #countedAt = 0;
  #slowUntil = 0;
  /** It had no deadline when it crashed. */
  #crashedLasting = false;

  constructor(scene: Scene, simHost: SimHost) {
    this.#scene = scene;
    this.simHost = simHost;
    this.#draw = scene.cluster.stream(`deployments/proxy ${simHost.label}`);
  }

  get serves(): boolean {
    return this.#run?.boot === this.simHost.boot && this.simHost.now() < this.#run.until;
  }

  /**
   * Whether it serves without a deadline, and so without a lease. That also holds after a crash, since its agent starts it again with the
   * stored routes.
   */
  get lasts(): boolean {
    return this.#run?.until === forever || this.#crashedLasting;
  }

  /** A call of its agent is late. */
  get isSlow(): boolean {
    return this.#scene.cluster.world.now < this.#slowUntil;
  }

  /** Empty while it does not serve. */
  get routings(): ProxyTable["routings"] {
    return this.serves ? this.#routings : {};
  }

  /** The instances that it sends requests to, or has a connection to. */
  get inUse(): readonly string[] {
    return [...Object.values(this.routings).flatMap(instancesOf), ...this.#draining().map(({ instance }) => instance)];
  }

  crash(): void {
    this.simHost.record("its proxy crashes");
    this.#scene.count("proxyCrashes");
    this.#crashedLasting = this.lasts;
    this.#run = null;
  }

  portFor({ clock }: WorkHost): ProxyProcess {
    const wait = (): Promise<void> => {
      const isLate = this.#scene.hasFaults && this.#draw.chance(0.08);
      if (isLate) this.#scene.count("lateProxies");
      const ms = this.#draw.around(isLate ? 4_000 : 5);
      if (isLate) this.#slowUntil = this.#scene.cluster.world.now + ms;
      return new Promise((resume) => clock.after(ms, resume));
    };
    return {
      running: () => (this.serves ? "builtin" : null),
      start: async (table, until) => {
        await wait();
        this.#counts.clear();
        this.#crashedLasting = false;
        this.#run = { boot: this.simHost.boot, series: String(this.#scene.count("proxyStarts")), until };
        this.#routings = table.routings;
        this.#open = [];
        this.#countedAt = this.simHost.now();
      },
      renew: (until) => void (this.serves && this.#run !== null && (this.#run.until = until)),
      stop: async () => void (this.#run = null),
      apply: async (table) => {
        await wait();
        this.#take(table.routings);
        return [];
      },
      draining: async () => this.#draining(),
      cut: async ({ instance }) => {
        this.#scene.count("cuts");
        this.#open = this.#open.filter((each) => each.instance !== instance);
      },
      traffic: async (names) => this.#countTraffic().filter(({ routing }) => names.includes(routing)),
    };
  }

  #draining(): readonly Draining[] {
    return this.serves
      ? this.#open.filter(({ endsAt }) => this.simHost.now() < endsAt).map(({ endsAt: _endsAt, ...open }) => open)
      : [];
  }

  /** Switches to a new table. The traffic so far is counted first, by the old weights. Each instance that leaves keeps one open request. */
  #take(routings: ProxyTable["routings"]): void {
    this.#countTraffic();
    for (const [routing, before] of Object.entries(this.#routings))
      for (const instance of instancesOf(before).filter((id) => !instancesOf(routings[routing]).includes(id)))
        this.#open.push({
          routing,
          instance,
          requests: 1,
          connections: 0,
          endsAt: this.simHost.now() + this.#draw.pick([0, 300, 2_000, Infinity]),
        });
    this.#routings = routings;
  }

  /**
   * Adds the traffic since the last call to each side's counter, and returns the counters of the sides in the table. The weights of a
   * routing add up to 10,000. Half of the requests fail if a side's release has the variable FAULT.
   */
  #countTraffic(): readonly SideReading[] {
    const elapsed = this.simHost.now() - this.#countedAt;
    this.#countedAt += elapsed;
    for (const [routing, { sides }] of Object.entries(this.routings))
      for (const { name: side, weight, instances } of sides) {
        const before = this.#counts.get(side) ?? { ...noTraffic, routing, side, series: this.#run?.series ?? "" };
        const requests = before.requests + (instances.length === 0 ? 0 : (elapsed * requestsPerMs * weight) / 10_000);
        this.#counts.set(side, { ...before, requests });
      }
    return Array.from(this.#counts.values(), (each) => {
      const fails = this.#scene.rows.get(workloads, each.side)?.row.spec.template.environment["FAULT"] !== undefined;
      return { ...each, requests: Math.floor(each.requests), errors: fails ? Math.floor(each.requests / 2) : 0 };
    }).filter(({ routing, side }) => this.#routings[routing]?.sides.some(({ name }) => name === side));
  }
}

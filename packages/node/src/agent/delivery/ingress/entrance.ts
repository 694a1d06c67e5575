/**
 * Makes the node's proxy follow the agent's view, and reports what the proxy has done. The proxy gets a table: its settings, the
 * certificates, and each service's routing (routes, sides and instances). The rules are in docs/internals/delivery.md.
 */
import { isDeepStrictEqual } from "node:util";
import { killAfterMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import type { EntranceReport, EntranceView } from "@aether/core/internal/delivery/ingress/settings";
import { isHttp, defaultDrain } from "@aether/core/internal/delivery/routing/plan";
import { drainingMax } from "@aether/core/internal/delivery/routing/bounds";
import type { Routing, RoutingReport } from "@aether/core/internal/delivery/routing/spec";
import { byClientMark } from "@aether/core/internal/delivery/routing/counters";
import type { BothSides, ReleaseProbe } from "@aether/core/internal/delivery/routing/release-probe";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { entrancesInView } from "@aether/core/internal/delivery/ingress/view-key";
import { routingsInView } from "@aether/core/internal/delivery/routing/view-key";
import type { Orders, View, Work } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { CertificateCache } from "./certificate-cache.ts";
import { listFailedPaths } from "./failed-requests.ts";
import { serviceOfPart, sumOverParts } from "./parts.ts";
import { PasswordCache } from "./password-cache.ts";
import { forever, type Draining, type EntrancePorts, type ProxyTable } from "./ports.ts";
import type { NetworkEnvironment } from "./network-ports.ts";
import { PreparedRoutings, readRoutings } from "./prepared-routings.ts";
import type { PrivatePaths } from "./private-paths.ts";
import { probeReleases, readFrontPages } from "./probe-releases.ts";
import { SharedErrors } from "./shared-errors.ts";
import { readById } from "./things.ts";

/** How often the proxy is polled: for `eagerMs` after an instance has begun to drain, and otherwise. */
const pollMs = { draining: 50, resting: 500 };
const eagerMs = 3_000;
const retryMs = { first: 250, max: 5_000 };
const stopGraceMs = 5_000;
/** A node whose tunnels do not come up still serves the routes that need none. */
const pathsWaitMs = 15_000;

export class Entrance implements Work {
  readonly #ports: EntrancePorts;
  readonly #certificates: CertificateCache;
  readonly #passwords: PasswordCache;
  readonly #routings: PreparedRoutings;
  readonly #sharedErrors: SharedErrors;
  #orders: Orders | null = null;
  /** What the running proxy has, and when to give it again because a part has failed. */
  #applied: { readonly table: ProxyTable; readonly faults: readonly string[]; readonly againAt: number } | null = null;
  /** Whether the view has a private network. */
  #hasNetwork = false;
  /** Undefined while the private network is off. */
  #paths: PrivatePaths | undefined;
  /** The routings with an instance whose path has not been tried yet. They are not confirmed. */
  #untried: ReadonlySet<string> = new Set();
  /** Since when the proxy's start waits for the paths to the instances. */
  #awaitsPathsSince: number | null = null;
  /** Since when an instance drains, by "routing instance". */
  #drainingSince = new Map<string, number>();
  /** The states to report, by thing. `of` is the thing's value in the view at that time; a state is not reported once that has changed. */
  #states = new Map<string, { readonly of: unknown; readonly state: unknown }>();
  /** What `#states` was made from. */
  #recordedFrom: unknown;
  #failure: { readonly why: string; readonly count: number; readonly retryAt: number } | null = null;
  /** `EntranceView.opened` at the last step. */
  #opened: number | undefined;
  /** The IP address at which others reach this node. It is reported when the proxy listens on all addresses. */
  #host = "";
  /** The running `#run`, if there is one. `#isDue` makes it take another step. */
  #pass: Promise<void> | null = null;
  #isDue = false;
  /** A proxy that is being started counts as running: otherwise a drain could end, and the proxy come up after it. */
  #isStarting = false;
  /** Of the current step. A proxy's start may take minutes, for which neither a shutdown nor a change of the entrance waits. */
  #interruption = new AbortController();
  #cancelPoll = (): void => undefined;
  #isClosed = false;

  constructor(ports: EntrancePorts) {
    this.#ports = ports;
    this.#certificates = new CertificateCache(ports, () => this.#wake());
    this.#passwords = new PasswordCache(ports, () => this.#prepareAgain());
    this.#routings = new PreparedRoutings(ports, this.#passwords);
    this.#sharedErrors = new SharedErrors(ports);
    ports.network?.onPathChange(() => this.#prepareAgain());
  }

  obey(orders: Orders): void {
    const ownPartOf = ({ view, carries }: Orders) => [carries, entrancesInView.get(view, this.#ports.node)];
    if (this.#orders !== null && !isDeepStrictEqual(ownPartOf(this.#orders), ownPartOf(orders))) this.#interruption.abort();
    if (orders.view !== this.#orders?.view)
      this.#hasNetwork = portPolicyInView.entries(orders.view)[0]?.[1].network !== undefined;
    this.#orders = orders;
    this.#wake();
  }

  observe(): ReturnType<Work["observe"]> {
    const things = this.#orders?.view.things ?? {};
    const current = [...this.#states].filter(([thing, { of }]) => isDeepStrictEqual(of, things[thing]));
    return {
      running: this.#ports.proxy.running() === null && !this.#isStarting ? [] : [entrancesInView.key(this.#ports.node)],
      states: Object.fromEntries(current.map(([thing, { state }]) => [thing, state])),
    };
  }

  async traffic(routings: readonly string[]): Promise<readonly SideReading[]> {
    if (this.#ports.proxy.running() === null) return [];
    const all = Object.keys(this.#applied?.table.routings ?? {});
    const parts = all.filter((part) => part.includes("/") && routings.includes(serviceOfPart(part)));
    const counted = await this.#ports.proxy.traffic([...new Set([...routings, ...parts])]);
    const compared = await this.#sharedErrors.addTo(counted, this.#applied?.table.routings ?? {});
    return sumOverParts(
      compared.map(({ failures, ...reading }) => ({ ...reading, ...(failures && { failedPaths: listFailedPaths(failures) }) })),
      this.#applied?.table.routings,
    );
  }

  async probe(probe: ReleaseProbe): Promise<BothSides> {
    const routings = this.#applied?.table.routings ?? {};
    const parts = Object.keys(routings).filter((part) => serviceOfPart(part) === probe.service);
    return probeReleases(this.#ports, probe, routings, await this.#ports.proxy.traffic([...parts, byClientMark]));
  }

  readFrontPages = (service: string) => readFrontPages(this.#ports, service, this.#applied?.table.routings ?? {});

  answersChallenge = (token: string): boolean => Object.hasOwn(this.#applied?.table.challenges ?? {}, token);

  /** Stops following the view. The proxy keeps running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#interruption.abort();
    this.#cancelPoll();
    await this.#pass;
    await this.#certificates.close();
    await this.#passwords.close();
  }

  #prepareAgain(): void {
    this.#routings.forget();
    this.#wake();
  }

  #wake(): void {
    this.#isDue = true;
    this.#pass ??= this.#run();
  }

  async #run(): Promise<void> {
    this.#cancelPoll();
    // This also yields once, so that `#wake` has stored this promise in `#pass` before the code below clears it.
    await this.#certificates.loaded;
    await this.#passwords.loaded;
    while (this.#isDue && !this.#isClosed && this.#orders !== null) {
      this.#isDue = false;
      this.#interruption = new AbortController();
      await this.#step(this.#orders).catch((error: unknown) => this.#ports.log.warn("entrance-stuck", { why: reasonOf(error) }));
    }
    this.#pass = null;
    const isIdle = this.#states.size === 0 && this.#ports.proxy.running() === null;
    if (this.#isClosed || isIdle) return;
    const isEager = [...this.#drainingSince.values()].some((since) => this.#ports.clock.now() < since + eagerMs);
    this.#cancelPoll = this.#ports.clock.after(isEager ? pollMs.draining : pollMs.resting, () => this.#wake());
  }

  async #step(orders: Orders): Promise<void> {
    const { proxy, node } = this.#ports;
    const own = entrancesInView.get(orders.view, node);
    // A failure belongs to the settings that caused it. `aether ingress open` would take it for the answer to the new ones.
    if (own?.opened !== this.#opened) this.#failure = null;
    this.#opened = own?.opened;
    let draining: readonly Draining[] | null = [];
    const { network } = this.#ports;
    const isInNetwork = network !== undefined && this.#hasNetwork;
    const hadPaths = this.#paths !== undefined;
    this.#paths = isInNetwork ? new (await import("./private-paths.ts")).PrivatePaths(orders.view, node, network) : undefined;
    // The kernel hears of the entrance with the next table.
    if (isInNetwork && !hadPaths && this.#applied !== null) this.#applied = { ...this.#applied, againAt: 0 };
    try {
      if (own?.closing === false && orders.carries) draining = await this.#serve(orders, own);
      // After a recovery, the view may lack an entrance that should run. So only a settled view stops the proxy.
      else if (orders.settled) {
        this.#passwords.follow([]);
        this.#routings.forget();
        await Promise.all([proxy.stop(stopGraceMs), this.#certificates.forget()]);
      }
    } catch (error) {
      this.#fail(reasonOf(error));
      await proxy.stop(0);
    }
    const isRunning = proxy.running() !== null;
    if (!isRunning) {
      if (this.#applied !== null && isInNetwork) void network.setEnvironment({ publicPorts: [] });
      this.#applied = null;
      this.#untried = new Set();
      draining = [];
    }
    if (own !== undefined && this.#host === "") this.#host = await this.#ports.address().catch(() => "");
    this.#record(orders.view, own, isRunning && this.#applied === null ? null : draining);
  }

  /** Starts or updates the proxy, and returns the instances that drain. Null: the proxy may not have this view's routings yet. */
  async #serve(orders: Orders, own: EntranceView): Promise<readonly Draining[] | null> {
    const { proxy, clock, log } = this.#ports;
    const table = this.#tableOf(orders, own);
    // A `lasting` entrance needs no lease. Any other proxy may start only during the lease, and its guard, a script that runs beside it,
    // kills it at `until`. A `leaseUntil` of 0 means that this process has had no lease yet, so there is nothing to renew.
    const mayStartUntil = own.lasting ? forever : orders.leaseUntil;
    const until = own.lasting ? forever : orders.leaseUntil + killAfterMs;
    if (proxy.running() === null) {
      if (this.#applied !== null && mayStartUntil > clock.now()) log.warn("proxy-ended", { next: "it is started again" });
      this.#applied = null;
      // A proxy that its guard ends in the middle of a call has not failed.
      if (mayStartUntil <= clock.now()) this.#failure = null;
      if (mayStartUntil <= clock.now() || clock.now() < (this.#failure?.retryAt ?? 0)) return [];
      if (this.#awaitsPaths(orders.view)) return [];
      this.#isStarting = true;
      await proxy.start(table, until, this.#interruption.signal);
      this.#awaitsPathsSince = null;
      log.info("proxy-started", { proxy: proxy.running() ?? "", port: own.httpPort });
    } else if (!orders.settled) {
      // After a recovery the view may be incomplete, so a running proxy keeps the table that it has.
      if (mayStartUntil > 0) proxy.renew(until);
      return null;
    }
    const applied = this.#applied;
    if (applied !== null && clock.now() < applied.againAt && isDeepStrictEqual(applied.table, table)) {
      // The next poll then compares these routings with themselves, which takes no time.
      this.#applied = { ...applied, table };
    } else {
      await this.#describeToNetwork(table);
      const faults = await this.#twice(() => proxy.apply(table, this.#interruption.signal));
      this.#applied = { table, faults, againAt: faults.length > 0 ? clock.now() + retryMs.max : Infinity };
    }
    // Renew only after the table is applied: a lease must not prolong a table that is older than the view that came with the lease.
    if (mayStartUntil > 0) proxy.renew(until);
    if (orders.leaseUntil > 0) proxy.markFresh?.(orders.leaseUntil);
    const draining = await this.#twice(() => this.#drain(table.routings));
    this.#failure = null;
    return draining;
  }

  /** A load balancer checks only that the port is open, so a proxy that cannot reach its instances yet would fail visitors. */
  #awaitsPaths(view: View): boolean {
    const paths = this.#paths;
    const isReady =
      paths === undefined || Object.values(readRoutings(view, undefined)).every((each) => paths.hasTriedPaths(each));
    const now = this.#ports.clock.now();
    this.#awaitsPathsSince = isReady ? null : (this.#awaitsPathsSince ?? now);
    return now < (this.#awaitsPathsSince ?? -Infinity) + pathsWaitMs;
  }

  async #describeToNetwork(table: ProxyTable): Promise<void> {
    if (this.#paths === undefined) return;
    await this.#ports.network?.setEnvironment({ publicPorts: listPublicPorts(table) });
  }

  /**
   * Repeats a failed call once, if the proxy still runs. The second attempt begins by reading what the proxy has. Unlike a restart it costs
   * no connection.
   */
  #twice<T>(attempt: () => Promise<T>): Promise<T> {
    return attempt().catch((error: Error) => (this.#ports.proxy.running() === null ? Promise.reject(error) : attempt()));
  }

  #tableOf({ view, leaseUntil }: Orders, { closing: _closing, opened: _opened, lasting, ...settings }: EntranceView): ProxyTable {
    const isStale = lasting === true && leaseUntil <= this.#ports.clock.now();
    const { forProxy, untried } = this.#routings.of(view, this.#paths, isStale);
    this.#untried = untried;
    return { settings, ...forProxy, ...this.#certificates.of(view) };
  }

  /** Returns the unlisted instances that still have something open, and cuts what has stayed open beyond the routing's drain limits. */
  async #drain(routings: ProxyTable["routings"]): Promise<readonly Draining[]> {
    const { proxy, clock, log } = this.#ports;
    const draining = (await proxy.draining()).filter(
      ({ routing, instance }) => !lists(routings[serviceOfPart(routing)], instance),
    );
    const before = this.#drainingSince;
    this.#drainingSince = new Map();
    for (const { routing, instance, ...open } of draining) {
      const since = before.get(`${routing} ${instance}`) ?? clock.now();
      this.#drainingSince.set(`${routing} ${instance}`, since);
      for (const what of ["requests", "connections"] as const) {
        if (open[what] === 0 || clock.now() < since + (routings[serviceOfPart(routing)]?.drain ?? defaultDrain)[`${what}Ms`])
          continue;
        log.warn("drain-limit", { routing, instance, [what]: open[what] });
        await proxy.cut({ routing, instance, what });
      }
    }
    return draining;
  }

  #fail(why: string): void {
    if (why !== this.#failure?.why) this.#ports.log.warn("proxy-failed", { why });
    const count = (this.#failure?.count ?? 0) + 1;
    this.#failure = { why, count, retryAt: this.#ports.clock.now() + backoffMs(retryMs.first, count - 1, retryMs.max) };
  }

  /**
   * Sets the states to report. A routing's state confirms its revision to the leader, so there is none while `draining` is null, or too long
   * for a report. A proxy that does not run confirms every revision: it will start with this view or a later one.
   */
  #record(view: View, own: EntranceView | undefined, draining: readonly Draining[] | null): void {
    const report = own && this.#reportOf(own);
    // At most polls nothing has changed, and the work below grows with the routings.
    const recordedFrom = [view, report, draining, this.#untried];
    if (!this.#isStarting && isDeepStrictEqual(recordedFrom, this.#recordedFrom)) return;
    this.#recordedFrom = recordedFrom;
    const states = new Map<string, { readonly of: unknown; readonly state: unknown }>();
    if (own !== undefined) states.set(entrancesInView.key(this.#ports.node), { of: own, state: report });
    for (const [id, routing] of Object.entries(readById(view, routingsInView))) {
      const instances =
        draining && [...new Set(draining.flatMap((one) => (serviceOfPart(one.routing) === id ? [one.instance] : [])))].toSorted();
      if (instances === null || instances.length > drainingMax || this.#untried.has(id)) continue;
      states.set(routingsInView.key(id), {
        of: routing,
        state: { revision: routing.revision, draining: instances } satisfies RoutingReport,
      });
    }
    const isNew = this.#isStarting || !isDeepStrictEqual(states, this.#states);
    this.#states = states;
    this.#isStarting = false;
    if (isNew) this.#ports.onChange();
  }

  #reportOf({ closing, address }: EntranceView): EntranceReport {
    const proxy = this.#ports.proxy.running();
    const host = address === "0.0.0.0" || address === "::" ? this.#host : address;
    const report = (phase: EntranceReport["phase"], message: string) => ({ phase, proxy, host, message: message.slice(0, 500) });
    const faults = [...(this.#applied?.faults ?? []), ...this.#passwords.faults, ...this.#certificates.faults];
    // Warnings come last, so that a message that is cut keeps the faults.
    if (proxy !== null) return report("serving", faults.join("; "));
    if (closing) return report("closed", "");
    if (this.#orders?.carries !== true) return report("waiting", "the node is drained");
    if (this.#failure === null && this.#awaitsPathsSince !== null) return report("waiting", "its tunnels are opening");
    return this.#failure === null ? report("waiting", "it has no lease") : report("failed", this.#failure.why);
  }
}

const lists = (routing: Routing | undefined, instance: string): boolean =>
  routing?.sides.some(({ instances }) => instances.some(({ id }) => id === instance)) === true;

/** The ports of an entrance, which everybody may reach. */
function listPublicPorts({ settings, routings }: ProxyTable): NetworkEnvironment["publicPorts"] {
  const tcpPorts = Object.values(routings).flatMap(({ routes }) => routes.flatMap((route) => (isHttp(route) ? [] : route.port)));
  return [settings.httpPort, settings.httpsPort, ...tcpPorts].map((port) => ({ protocol: "tcp", port }));
}

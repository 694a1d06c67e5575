/** What must go on whatever the members do. It looks at programs, proxies and names, and never at who leads or who has a lease. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Routing } from "@aether/core/internal/delivery/routing/spec";
import { endpoints } from "@aether/core/internal/delivery/discovery/state";
import { readById } from "@aether/node/internal/agent/delivery/ingress/things";
import type { Orders } from "@aether/node/internal/agent/ports";
import { placementsOf } from "@aether/node/internal/agent/workloads/tasks/view";
import { routingsInView } from "@aether/core/internal/delivery/routing/view-key";
import { entrancesInView } from "@aether/core/internal/delivery/ingress/view-key";
import type { SimHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import type { Proxy } from "../delivery/proxy.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Program } from "../workloads/programs.ts";
import type { Site } from "./site.ts";

/** How long each rule may be violated. A restart waits up to 4 s, and 5 s for its secrets; after a disk fault 5 s more. */
const graceMs = { served: 5_000, checked: 8_000, restarted: 30_000, named: 2_000 };
/** After this long, a host with a healthy disk has stored the endpoints that were broadcast to it. */
const savedMs = 20_000;

interface Target {
  readonly id: string;
  readonly host: string;
  readonly port: number;
}

const workloadOf = (placement: string): string => placement.split(".")[0] ?? "";
/** The instances of the sides that get traffic. */
const weighted = (routing: Routing | undefined): readonly Target[] =>
  routing?.sides.flatMap(({ weight, instances }) => (weight > 0 ? instances : [])) ?? [];

/** The orders that the host's agent follows. Undefined unless the agent runs and is not paused. */
const ordersOf = ({ agent, process }: SimHost): Orders | undefined => (process?.paused === false ? agent?.orders : undefined);

export class OutageRules {
  readonly #scene: Scene;
  readonly #sites: readonly Site[];
  readonly #machines: readonly Machine[];
  readonly #proxies: readonly Proxy[];
  /** By rule: what is wrong, and since when. */
  readonly #wrong = new Map<string, ReadonlyMap<string, number>>();
  /** By placement, the newest value of the secret in its variable TOKEN. The values are numbers that only rise. */
  readonly #tokens = new Map<string, number>();
  #listening = new Map<string, Program>();

  constructor(scene: Scene, sites: readonly Site[], machines: readonly Machine[], proxies: readonly Proxy[]) {
    this.#scene = scene;
    this.#sites = sites;
    this.#machines = machines;
    this.#proxies = proxies;
  }

  /** Call it every second. */
  check(): void {
    this.#listening = new Map(this.#machines.flatMap(({ programs }) => programs.listening));
    const entrances = this.#proxies.flatMap((proxy) => this.#routesOf(proxy));
    this.#within(
      graceMs.served,
      "a healthy instance behind a healthy entrance is served",
      entrances.flatMap(({ label, listed, routed }) =>
        listed.flatMap((one) => (this.#isHealthy(one) && !routed.some(({ id }) => id === one.id) ? `${one.id} at ${label}` : [])),
      ),
    );
    this.#within(
      graceMs.checked,
      "an entrance without members takes a dead instance out",
      entrances
        .filter(({ isAlone, listed }) => isAlone && listed.some((one) => this.#isHealthy(one)))
        .flatMap(({ label, routed }) => routed.flatMap((one) => (this.#listenerOf(one) ? [] : `${one.id} at ${label}`))),
    );
    this.#within(
      graceMs.restarted,
      "a crashed instance comes back",
      this.#sites.flatMap((site) => this.#crashedOn(site)),
    );
    this.#within(
      graceMs.named,
      "a name answers until it is withdrawn",
      this.#sites.flatMap((site) => this.#forgottenOn(site)),
    );
    this.#checkStrangers();
    this.#checkSecrets();
  }

  /** Call it after the faults. Lists each instance that a host's names have although it does not run, or lack although it does. */
  wrongNames(): readonly string[] {
    const listed = Array.from(this.#scene.rows.all(endpoints), ({ id }) => id);
    const running = [...this.#listening.values()].map(({ task }) => task.id);
    return this.#sites
      .filter(({ simHost }) => !simHost.retired)
      .flatMap(({ simHost, directory }) => {
        const known = [...new Set([...listed, ...running].map(workloadOf))].flatMap(
          (name) => directory?.instancesOf(name, null) ?? [],
        );
        const ids = known.map(({ id }) => id);
        const wrong = [...running, ...ids].filter((id) => running.includes(id) !== ids.includes(id));
        return wrong.map((id) => `${simHost.label} is wrong about ${id}`);
      });
  }

  /**
   * For each routing of a healthy entrance, the instances that its view has (`listed`) and those that its proxy uses (`routed`). An
   * entrance is healthy while its agent can act, its proxy is not slow, and the last view that it got has it open. It is alone when its
   * lease has run out, which shows that it has no contact with the members.
   */
  #routesOf({ simHost, isSlow, routings }: Proxy) {
    const orders = ordersOf(simHost);
    const own = orders && entrancesInView.get(orders.view, simHost.name);
    if (orders?.carries !== true || own?.closing !== false || isSlow) return [];
    const isAlone = orders.leaseUntil <= simHost.now();
    return Object.entries(readById(orders.view, routingsInView)).map(([name, routing]) => {
      const listed = weighted(routing);
      const routed = weighted(routings[name]);
      if (isAlone && routed.some((one) => this.#isHealthy(one))) this.#scene.count("secondsServedAlone");
      if (isAlone && routed.length > 0 && routed.length < listed.length) this.#scene.count("secondsWithInstancesOut");
      return { label: simHost.label, isAlone, listed, routed };
    });
  }

  /**
   * The instances that should have been restarted on this host, and do not run. Only those that have started in this boot count: after a
   * boot an instance with secrets waits for a leader, and so may a singleton.
   */
  #crashedOn({ simHost, starts }: Site): readonly string[] {
    const orders = ordersOf(simHost);
    if (orders?.carries !== true || simHost.diskFault !== null) return [];
    const running = this.#machines.find((machine) => machine.simHost === simHost)?.programs.running ?? [];
    return [...placementsOf(orders.view)].flatMap(([id, one]) => {
      const start = starts.get(id);
      const isOwed = one.wanted === "running" && one.template.restart.when === "always" && start?.boot === simHost.boot;
      return isOwed && !running.some((task) => task.id === id) ? `${id} on ${simHost.label} after start ${start.count}` : [];
    });
  }

  /**
   * The endpoints that were broadcast to this host and that its names no longer have. One that came less than `savedMs` before a fault or a
   * restart of the agent may never have reached the disk, so it is no longer expected.
   */
  #forgottenOn({ simHost, learned, directory }: Site): readonly string[] {
    const { now } = this.#scene.cluster.world;
    const isUnsure = simHost.diskFault !== null || ordersOf(simHost) === undefined || simHost.actsSince >= now - 1_000;
    for (const [thing, at] of learned) if (isUnsure && at > now - savedMs) learned.delete(thing);
    if (ordersOf(simHost) === undefined) return [];
    return [...learned].flatMap(([thing, at]) => {
      const id = thing.slice("endpoint/".length);
      if (directory?.instancesOf(workloadOf(id), null).some((one) => one.id === id) !== true) return `${id} on ${simHost.label}`;
      if (at < simHost.actsSince) this.#scene.count("secondsOfNamesFromDisk");
      return [];
    });
  }

  /**
   * A stale route or name must never lead to another workload. Nodes that have left, were revoked or are drained are skipped: no ports are
   * held for them.
   */
  #checkStrangers(): void {
    for (const { simHost, directory } of this.#sites) {
      const row = this.#scene.rows.get(agents, simHost.name)?.row;
      if (row?.key !== simHost.key || row.left || row.revoked || row.duty === "decommissioned") continue;
      const routings = Object.values(this.#proxies.find((proxy) => proxy.simHost === simHost)?.routings ?? {});
      const routed = routings.flatMap(({ sides }) => sides.flatMap(({ instances }) => instances));
      const things = simHost.agent === null ? [] : [...(directory?.things.keys() ?? [])];
      const named = [...new Set(things.map((thing) => workloadOf(thing.slice(thing.indexOf("/") + 1))))]
        .flatMap((name) => directory?.instancesOf(name, null) ?? [])
        .flatMap(({ id, host, ports }) => ports.map(({ port }) => ({ id, host, port })));
      for (const [what, targets] of Object.entries({ route: routed, name: named }))
        for (const target of targets) {
          const { id = target.id } = this.#listenerOf(target)?.task ?? {};
          const why = (): string => `${simHost.label} has ${target.id} at ${target.host}:${target.port}, where ${id} listens`;
          hold(workloadOf(id) === workloadOf(target.id), `a stale ${what} never reaches a stranger`, why);
        }
    }
  }

  #checkSecrets(): void {
    for (const { starts } of this.#sites)
      for (const [id, { token }] of starts) {
        if (token === undefined) continue;
        const before = this.#tokens.get(id) ?? 1;
        hold(Number(token) >= before, "an instance never gets an older secret", () => `${id} gets "${token}" after ${before}`);
        this.#tokens.set(id, Number(token));
      }
  }

  #listenerOf({ host, port }: Target): Program | undefined {
    return this.#listening.get(`${host}:${port}`);
  }

  #isHealthy(target: Target): boolean {
    const program = this.#listenerOf(target);
    return program?.task.id === target.id && !program.hangs;
  }

  /** Fails the rule when one item has been in `wrong` at every check for longer than `ms`. */
  #within(ms: number, rule: string, wrong: readonly string[]): void {
    const { now } = this.#scene.cluster.world;
    const before = this.#wrong.get(rule);
    const since = new Map(wrong.map((what) => [what, before?.get(what) ?? now]));
    this.#wrong.set(rule, since);
    for (const [what, at] of since) hold(now - at <= ms, rule, () => `not for ${ms} ms: ${what}`);
  }
}

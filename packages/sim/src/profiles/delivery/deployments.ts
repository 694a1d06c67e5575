/** The deployments of a run: gives each host the product's entrance, puts operator and rules together, and leads through the checks at the end. */
import { RemoveService } from "@aether/core/internal/delivery/application/commands";
import { services } from "@aether/core/internal/delivery/application/state";
import { PromoteDeployment, ResumeDeployment, RollBackDeployment } from "@aether/core/internal/delivery/deployment/commands";
import { deployments, deploymentsOf } from "@aether/core/internal/delivery/deployment/state";
import { trafficTopic } from "@aether/core/internal/delivery/routing/counters";
import { routings } from "@aether/core/internal/delivery/routing/state";
import { Entrance } from "@aether/node/internal/agent/delivery/ingress/entrance";
import type { EntrancePorts } from "@aether/node/internal/agent/delivery/ingress/ports";
import { byName } from "@aether/core/internal/kernel/world";
import type { SimHost, HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { Equip } from "../workloads/machine.ts";
import { giveUp } from "../workloads/operator.ts";
import { Outcome } from "../workloads/outcome.ts";
import { idsOf, placed } from "../workloads/rows.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { operate, serviceNames } from "./operator.ts";
import { Proxy } from "./proxy.ts";
import { DeploymentRules, type ReleaseEvent } from "./rules.ts";

export class Deployments {
  readonly #scene: Scene;
  readonly #workloads: Workloads;
  readonly proxies: Proxy[] = [];

  constructor(workloads: Workloads) {
    this.#scene = new Scene(workloads.scene.cluster, workloads.scene.plan);
    this.#workloads = workloads;
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  /** Builds the work of one process of a host's agent: that of the workloads, and an entrance beside it. The host keeps its proxy. */
  readonly workOf = (
    simHost: SimHost,
    host: WorkHost,
    equip?: Equip,
    checkInstance?: EntrancePorts["checkInstance"],
  ): HostWork => {
    const { work, topics } = this.#workloads.workOf(simHost, host, equip);
    const proxy = this.proxies.find((each) => each.simHost === simHost) ?? new Proxy(this.#scene, simHost);
    if (!this.proxies.includes(proxy)) this.proxies.push(proxy);
    const address = () => Promise.resolve("192.0.2.1");
    const entrance = new Entrance({
      ...host,
      node: simHost.name,
      proxy: proxy.portFor(host),
      address,
      ...(checkInstance && {
        checkInstance: (target, check) =>
          checkInstance(target, check).catch((error: unknown) => {
            proxy.refused.add(`${target}:${check.port}`);
            throw error;
          }),
      }),
      readSecret: () => Promise.resolve(""),
    });
    return {
      work: {
        obey: (orders) => [entrance, work].forEach((each) => each.obey(orders)),
        observe: () => {
          const seen = work.observe();
          const own = entrance.observe();
          return { ...seen, running: [...seen.running, ...own.running], states: { ...own.states, ...seen.states } };
        },
      },
      topics: new Map([...topics, [trafficTopic, (names: unknown) => entrance.traffic(names as readonly string[])]]),
    };
  };

  start(): void {
    const { cluster } = this.#scene;
    const rules = new DeploymentRules(this.#scene, this.proxies);
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      for (const event of events.filter(({ type }) => /^(Deployment|Routing|Service)/.test(type))) {
        this.#scene.count(event.type);
        cluster.world.record(
          "log",
          `${index} ${event.type} ${event.id} ${JSON.stringify(event["trigger"] ?? event["revision"] ?? event["state"] ?? "")}`,
        );
        if (event.type === "DeploymentAdvanced") this.#strikeLeader();
      }
      cluster.observe(() => rules.committed(events as readonly ReleaseEvent[]));
    };
    operate(this.#scene);
  }

  /** `must` lets time pass until the list is empty. The agents have settled. */
  async conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const { cluster, rows } = this.#scene;
    await must("every deployment ends, and one release serves", () => {
      // Meanwhile it acts as the operator: it gives up nodes whose host is gone, and decides the deployments that wait for a person.
      for (const { id, row } of this.#scene.agentRows)
        if (!row.left && !this.#workloads.machines.some(({ simHost }) => !simHost.retired && simHost.key === row.key))
          cluster.order(giveUp(id));
      const open = serviceNames.flatMap((name) => deploymentsOf(rows, name, "open"));
      for (const { id, row } of open) {
        if (row.waiting?.for === "paused") cluster.order(ResumeDeployment.of(id, {}));
        else if (row.waiting?.for === "little-traffic") cluster.order(RollBackDeployment.of(id, {}));
        else if (row.waiting !== null || row.rollout.strategy === "ab") cluster.order(PromoteDeployment.of(id, { force: true }));
      }
      return open.length > 0
        ? open.map(({ id, row }) => `${id} is ${row.state}`)
        : serviceNames.flatMap((name) => this.#gaps(name));
    });
    await must("a removed service leaves nothing", () => {
      for (const { id } of rows.all(services)) cluster.order(RemoveService.of(id, {}));
      const history = new Set(rows.by(deployments, "state", "completed").map(({ id }) => `${deployments.name}/${id}`));
      return [services, deployments, routings]
        .flatMap(({ name }) => Array.from(rows.all(byName(name)), ({ id }) => `${name}/${id}`))
        .filter((thing) => !history.has(thing));
    });
  }

  /**
   * What keeps the service from being settled: only its stable release runs, in full if there is room, and every proxy routes to just that.
   */
  #gaps(name: string): readonly string[] {
    const { rows } = this.#scene;
    const { stable = null, total = 0 } = rows.get(services, name)?.row ?? {};
    const live = placed(rows, { ended: null }).filter(({ workload }) => workload.startsWith(`${name}-r`));
    const release = `${name}-r${stable?.number}`;
    const wanted = stable === null ? 0 : total;
    // Other workloads may have filled the nodes that are left.
    const waits = live.length < wanted && !new Outcome(rows, this.#workloads.machines).hasRoomFor(release);
    const isRight = live.every(({ workload }) => workload === release) && (live.length === wanted || waits);
    if (!isRight) return [`${name} runs ${idsOf(live)}`];
    const ids = idsOf(live.toSorted((a, b) => (a.id < b.id ? -1 : 1)));
    return this.proxies
      .filter(
        ({ serves, routings: own }) => serves && idsOf(own[name]?.sides.flatMap(({ instances }) => instances) ?? []) !== ids,
      )
      .map(({ simHost }) => `${simHost.label} does not route to ${ids}`);
  }

  /** Sometimes kills the leader shortly after a deployment has advanced. */
  #strikeLeader(): void {
    const { cluster, plan, hasFaults } = this.#scene;
    const draw = cluster.stream("deployments/leaders");
    if (plan.calm || !hasFaults || !draw.chance(cluster.plan.workloads?.leaderFaults ?? 0)) return;
    cluster.world.after(draw.around(20), null, "deployment", () => {
      const node = cluster.leader()?.node;
      if (!this.#scene.hasFaults || node?.process?.alive !== true || node.process.paused) return;
      this.#scene.count("leadersKilled");
      node.crash("is killed in a deployment");
    });
  }
}

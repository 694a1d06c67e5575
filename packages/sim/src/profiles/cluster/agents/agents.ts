/** The agents of a run: puts hosts, hubs, operator, faults and rules together, and says what is left to settle after the faults. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { jobs } from "@aether/node/internal/cluster/agent-sessions/testing/job-noun";
import type { Cluster } from "../../../cluster/cluster.ts";
import type { AgentsPlan } from "../../../plan/agents.ts";
import { nameAt } from "../../../world/names.ts";
import { SimHost, type HostPorts } from "./sim-host.ts";
import { Connection } from "./connection.ts";
import { injectFaults } from "./faults.ts";
import { Hubs } from "./hubs.ts";
import { injectJitter } from "./jitter.ts";
import { Operator } from "./operator.ts";
import { AgentRules } from "./rules.ts";
import { Scene } from "./scene.ts";
import { SessionRules } from "./session-rules.ts";
import { formatView } from "./views.ts";

export class Agents {
  readonly hubs: Hubs;
  readonly #scene: Scene;
  readonly #hosts: SimHost[] = [];
  readonly #rules: AgentRules;
  readonly #ports: HostPorts;

  /** Before the first member starts. */
  constructor(cluster: Cluster, plan: AgentsPlan, workOf?: HostPorts["workOf"]) {
    const scene = (this.#scene = new Scene(cluster, plan));
    const rules = (this.#rules = new AgentRules(scene, this.#hosts));
    const hubs = (this.hubs = new Hubs(scene));
    cluster.history.onEntry = (events, index) => cluster.observe(() => rules.committed(events, index));
    this.#ports = {
      workOf,
      dial: (simHost, address, certificate, events) =>
        new Connection({
          scene,
          simHost,
          member: simHost.system.canDial ? hubs.at(nameAt(address)) : undefined,
          certificate,
          events,
          rules: new SessionRules(scene, rules, simHost),
        }),
      onOrders: (simHost, orders) => cluster.observe(() => rules.checkOrders(simHost, orders)),
      onObeyed: (simHost) => cluster.observe(() => rules.checkWork(simHost)),
    };
  }

  get counts(): Readonly<Record<string, number>> {
    return { ...this.#scene.counts, spared: this.#hosts.filter(({ spared }) => spared).length };
  }

  start(): void {
    const addHost = (name: string, secret = ""): SimHost => {
      const simHost = new SimHost(this.#scene, this.#ports, name, secret);
      this.#hosts.push(simHost);
      return simHost;
    };
    new Operator(this.#scene, this.#hosts, addHost).start();
    injectFaults(this.#scene, this.#hosts, addHost);
    if (this.#scene.plan.jitter !== undefined) injectJitter(this.#scene, this.#scene.plan.jitter, this.#hosts);
  }

  /** Empty when every living agent is served and recorded, and every other one is lost or has left. */
  unsettled(): readonly string[] {
    const living = this.#hosts.filter(({ retired }) => !retired);
    const dead = this.#scene.agentRows.filter(({ row }) => !row.left && !living.some(({ key }) => key === row.key));
    return [
      ...dead.flatMap(({ id, row }) => (row.contact === "lost" ? [] : [`${id} is dead and ${row.contact}`])),
      ...living.flatMap((simHost) => this.#lacksOf(simHost).map((lack) => `${simHost.label} lacks ${lack}`)),
    ];
  }

  #lacksOf(simHost: SimHost): readonly string[] {
    const { rows } = this.#scene;
    const row = rows.get(agents, simHost.name)?.row;
    if (simHost.agent === null || row === undefined) return ["an answer to its join"];
    if (this.#rules.outSince.has(simHost.key)) return ["the news that it is out"];
    const { view, leaseUntil } = simHost.agent.orders;
    const { running } = simHost.observe();
    const { states } = simHost.jobs.observe();
    // A copy of its disk may have overwritten a receipt unnoticed.
    const wasCopied = this.#hosts.some((other) => other !== simHost && other.key === simHost.key);
    const readable = Object.entries(states).filter(([thing]) => !wasCopied && !view.refused.includes(thing));
    const has = {
      contact: row.contact === "reachable",
      "a lasting duty": row.duty === "on-duty" || row.duty === "decommissioned" || row.evacuating,
      "a current view": formatView(view) === this.#rules.views.at(simHost.name, Infinity),
      "a lease": simHost.now() < leaseUntil,
      "its own receipt": row.report?.stamp.boot === simHost.boot && row.report.state.running === running.length,
      "the receipts of its jobs": readable.every(
        ([thing, state]) => rows.get(jobs, thing.slice("job/".length))?.row.state === state,
      ),
    };
    return Object.entries(has).flatMap(([what, isThere]) => (isThere ? [] : [what]));
  }
}

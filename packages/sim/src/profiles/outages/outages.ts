/** The outages of a run: gives each host ports, names and secrets, and puts faults and rules together. */
import { probeTopic, type Probe, type ProbeAnswer } from "@aether/core/internal/delivery/discovery/probe";
import type { SimHost, HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { Deployments } from "../delivery/deployments.ts";
import type { OutagesPlan } from "../../plan/outages.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { injectOutages } from "./faults.ts";
import { OutageRules } from "./rules.ts";
import { changeSecrets, fetchSecrets } from "./secrets.ts";
import { Site } from "./site.ts";

export class Outages {
  readonly #scene: Scene;
  readonly #plan: OutagesPlan;
  readonly #machines: readonly Machine[];
  readonly #deployments: Deployments;
  readonly #sites: Site[] = [];
  readonly #rules: OutageRules;

  constructor({ scene, machines }: Workloads, deployments: Deployments, plan: OutagesPlan) {
    this.#scene = new Scene(scene.cluster, scene.plan);
    this.#plan = plan;
    this.#machines = machines;
    this.#deployments = deployments;
    this.#rules = new OutageRules(this.#scene, this.#sites, machines, deployments.proxies);
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  readonly workOf = (simHost: SimHost, host: WorkHost): HostWork => {
    const site = this.#sites.find((each) => each.simHost === simHost) ?? new Site(this.#scene, simHost);
    if (!this.#sites.includes(site)) this.#sites.push(site);
    const { hooks, equip } = site.open(host, (paths) => fetchSecrets(this.#scene, simHost, host, paths));
    const { work, topics } = this.#deployments.workOf(simHost, host, equip, async (address, { port }) => {
      if (!this.#accepts(address, port)) throw new Error("ECONNREFUSED");
    });
    const probe = (body: unknown): ProbeAnswer => ({
      reached: (body as Probe).targets.map((target) => ("peer" in target ? null : this.#accepts(target.host, target.port))),
    });
    return { ...hooks, work, topics: new Map([...topics, [probeTopic, probe]]) };
  };

  start(): void {
    changeSecrets(this.#scene);
    injectOutages(this.#scene, this.#plan, this.#machines, this.#deployments.proxies);
    this.#watch();
  }

  /** `must` lets time pass until the list is empty. The agents have settled. */
  conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    return must("names answer with the instances that run", () => this.#rules.wrongNames());
  }

  #accepts(host: string, port: number): boolean {
    const simHost = this.#sites.find((site) => site.host === host)?.simHost;
    const { listening = [] } = this.#machines.find((machine) => machine.simHost === simHost)?.programs ?? {};
    return listening.some(([address]) => address === `${host}:${port}`);
  }

  #watch(): void {
    const { cluster } = this.#scene;
    if (cluster.leader()?.node.process?.paused !== false) this.#scene.count("secondsWithoutLeader");
    cluster.observe(() => this.#rules.check());
    cluster.world.after(1_000, null, "outages", () => this.#watch());
  }
}

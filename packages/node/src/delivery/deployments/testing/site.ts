/** The market of the auctions' tests with the controllers of deployments, one entrance, and visitors that follow its routing. */
import type { DeployPlan, DeploymentShown } from "@aether/core/internal/delivery/application/shapes";
import { showDeployment } from "@aether/core/internal/delivery/application/show";
import { services } from "@aether/core/internal/delivery/application/state";
import { parseBlueprint, type Choices } from "@aether/core/internal/delivery/blueprint/parse";
import { declaredJob } from "@aether/core/internal/delivery/blueprint/job";
import { declaredService } from "@aether/core/internal/delivery/blueprint/service";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { releaseProbeTopic, type BothSides } from "@aether/core/internal/delivery/routing/release-probe";
import type { Routing } from "@aether/core/internal/delivery/routing/spec";
import { routings } from "@aether/core/internal/delivery/routing/state";
import { addTraffic, latencyBucket, noTraffic, type SideReading } from "@aether/core/internal/delivery/routing/traffic";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { fitBackupToLevel } from "@aether/core/internal/workloads/spec/backup-keys";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { Market } from "../../../workloads/scheduler/testing/market.ts";
import { makeLog } from "../../../base/process/log.ts";
import type { Question } from "../../../cluster/agent-sessions/questions.ts";
import { Runner } from "../../../cluster/runner/runner.ts";
import { canaryAnalysisController } from "../canary-analysis-controller.ts";
import { serviceController } from "../service-controller.ts";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import type { World } from "@aether/core/internal/kernel/world";

const tickMs = 100;

/** `FAULT` is an error rate; "slow"; "hangs", for every fifth request; or how long each answer takes, such as "20s". */
export const serviceText = (release: number, more = "", fault = "0", name = "web"): string =>
  `[[services]]\nname = "${name}"\ncommand = ["shop"]\ninstances = 4\ncpu = 0.1\nroutes = [{ host = "${name}.example.com" }]\n` +
  `environment = { RELEASE = "${release}", FAULT = "${fault}" }\n${more}\n`;

export function deployCommand(world: World, text: string, fields: object = {}, choices: Choices = {}): Command {
  const around = { env: {}, isFile: () => false, readText: () => "" };
  const parsed = parseBlueprint(text.startsWith("name") ? text : `name = "shop"\n${text}`, around, choices);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  const pinned = (reference = "") => (reference.includes("@sha256:") ? { image: { reference } } : {});
  const specOf = (...given: Parameters<typeof toSpec>) => fitBackupToLevel(toSpec(...given), featureLevelOf(world));
  const declared = parsed.ok.services.map((each) =>
    declaredService(each, specOf(each.workload.file, pinned(each.workload.file.image))),
  );
  const jobs = parsed.ok.jobs?.map((each) => declaredJob(each, specOf(each.workload.file, {})));
  return { type: "DeployApplication", id: parsed.ok.name, services: declared, ...(jobs && { jobs }), ...fields };
}

export class Site extends Market {
  requestsPerS = 100;
  /** Otherwise the entrance tells no clients apart. */
  hasOneClient = false;
  /** What each probe finds, and the probes that were asked for. */
  probed: BothSides | undefined;
  readonly probes: unknown[] = [];
  probeMs = 0;
  /** Takes the place of every release's `FAULT`. */
  sharedFault: string | undefined;
  /** The entrance takes no new routing, and answers no question. */
  isLate = false;
  /** It takes routings, and its receipts are lost. */
  losesReceipts = false;
  /** Instances that keep a connection. */
  readonly busy = new Set<string>();
  readonly #tables = new Map<string, Routing>();
  readonly #counts = new Map<string, SideReading>();
  /** By side: the requests that no instance took. They are errors, but no client's. */
  readonly #unserved = new Map<string, number>();
  /** Requests that are still to be answered. */
  #waiting: { routing: string; side: string; requests: number; dueAt: number; latencyMs: number }[] = [];

  constructor() {
    super("a1", "a2", "edge");
    const { store, clock } = this;
    const log = makeLog(
      (line) => this.logged.push(line),
      () => new Date(0),
    );
    const askAgents = async ({ topic, body }: Question) => {
      if (topic === releaseProbeTopic) {
        this.probes.push(body);
        await new Promise<void>((resolve) => void clock.after(this.probeMs, resolve));
      }
      return this.isLate ? [] : [{ name: "edge", body: topic === releaseProbeTopic ? this.probed : this.#readings() }];
    };
    void new Runner([serviceController, canaryAnalysisController({ askAgents })], {
      node: "n1",
      store,
      timers: clock,
      clock,
      log,
    });
    this.reportAgent("edge", { version: "0.8.0", level: 8 });
    this.must("OpenEntrance", "edge", { settings: { ...defaultSettings, proxy: "haproxy" } });
    this.box("edge").lacks = { process: "it only routes" };
    this.onEntry = () => this.#checkRouted();
    this.#tick();
  }

  command(text: string, fields: object = {}, choices: Choices = {}): Command {
    return deployCommand(this.world, text, fields, choices);
  }

  /** Then 12 s pass, in which new instances prove healthy. */
  async deploy(text: string, strategy?: Choices["strategy"], fields: object = {}): Promise<DeployPlan> {
    const answer = this.try(this.command(text, fields, { strategy }));
    if (!answer.ok) throw new Error(answer.rejection.message);
    await this.pass(12_000);
    return answer.answer as DeployPlan;
  }

  /** "reason: message", or "accepted". */
  refusal(command: Command, actor?: Identity): string {
    const answer = this.try(command, actor);
    return answer.ok ? "accepted" : `${answer.rejection.reason}: ${answer.rejection.message}`;
  }

  deployment(id: string): DeploymentShown {
    const service = this.world.get(services, serviceOf(id));
    const deployment = this.world.get(deployments, id);
    if (service === undefined || deployment === undefined) throw new Error(`there is no deployment ${id}`);
    return showDeployment(this.world, service, deployment, this.clock.now());
  }

  routing(service = "web"): Routing | undefined {
    return this.#tables.get(service);
  }

  /** "workload weight instances" of each side, at the entrance. */
  split(service = "web"): string | undefined {
    return this.routing(service)
      ?.sides.map(({ name, weight, instances }) => `${name} ${weight / 100}% ×${instances.length}`)
      .join(", ");
  }

  /** "workload count" of all that have not ended. */
  running(): string {
    const live = [...this.world.all(placements)].filter(({ row }) => row.ended === null);
    return Array.from(
      Map.groupBy(live, ({ row }) => row.workload),
      ([name, all]) => `${name} ×${all.length}`,
    )
      .toSorted()
      .join(", ");
  }

  /** Lays this over the receipts of the workload's instances, until the next `pass`. */
  report(workload: string, changes: object): void {
    for (const { id, row } of this.world.by(placements, "workload", workload))
      if (row.ended === null) this.receipt(row.node, "ReportPlacement", id, { ...row.report?.state, ...changes });
  }

  changeLeader(): void {
    const term = this.store.role.term + 1;
    this.store.become("follower", term);
    this.store.become("leader", term);
    this.store.announce([]);
  }

  #checkRouted(): void {
    const listed = [...this.#tables.values()].flatMap(({ sides }) =>
      sides.flatMap(({ instances }) => instances.map(({ id }) => id)),
    );
    for (const id of [...listed, ...this.busy]) {
      const stop = this.world.get(placements, id)?.row.stop;
      if (stop === "unwanted" || stop === "replaced") this.logged.push(`${id} is stopped while the entrance uses it`);
    }
  }

  #tick(): void {
    this.clock.after(tickMs, () => this.#tick());
    for (const [routing, { sides }] of this.#tables) for (const side of sides) this.#visit(routing, side);
    this.#answer();
    if (this.isLate) return;
    for (const id of this.#tables.keys()) if (this.world.get(routings, id) === undefined) this.#tables.delete(id);
    for (const { id, row } of Array.from(this.world.all(routings))) {
      this.#tables.set(id, row.routing);
      const isListed = (instance: string): boolean =>
        row.routing.sides.some(({ instances }) => instances.some((one) => one.id === instance));
      const state = { revision: row.revision, draining: [...this.busy].filter((instance) => !isListed(instance)) };
      if (!this.losesReceipts && JSON.stringify(state) !== JSON.stringify(row.reports[0]?.state))
        this.receipt("edge", "ReportRouting", id, state);
    }
  }

  #visit(routing: string, { name: side, weight, instances }: Routing["sides"][number]): void {
    const fault = this.sharedFault ?? this.world.get(workloads, side)?.row.spec.template.environment["FAULT"];
    const asked = (this.requestsPerS * (tickMs / 1_000) * weight) / 10_000;
    if (instances.length === 0) {
      this.#unserved.set(side, (this.#unserved.get(side) ?? 0) + asked);
      this.#count(routing, side, asked, 4, { errors: asked });
      return;
    }
    const latencyMs = 1_000 * Number(/^(\d+)s$/.exec(fault ?? "")?.[1] ?? 0);
    if (latencyMs > 0) this.#waiting.push({ routing, side, requests: asked, dueAt: this.clock.now() + latencyMs, latencyMs });
    const hanging = fault === "hangs" ? asked / 5 : 0;
    const waiting = latencyMs > 0 ? asked : hanging;
    const requests = asked - waiting;
    this.#count(routing, side, requests, fault === "slow" ? 300 : 4, { errors: requests * (Number(fault) || 0), waiting });
  }

  #answer(): void {
    const { due = [], later = [] } = Object.groupBy(this.#waiting, ({ dueAt }) => (dueAt <= this.clock.now() ? "due" : "later"));
    this.#waiting = later;
    for (const { routing, side, requests, latencyMs } of due)
      this.#count(routing, side, requests, latencyMs, { waiting: -requests });
  }

  #count(routing: string, side: string, requests: number, latencyMs: number, more: Partial<Traffic>): void {
    const latency = noTraffic.latency.with(latencyBucket(latencyMs), requests);
    const traffic = { ...noTraffic, requests, latency, unanswered: 0, ...more };
    this.#counts.set(side, { routing, side, series: "a", ...addTraffic(this.#counts.get(side) ?? noTraffic, traffic) });
  }

  #readings(): readonly SideReading[] {
    const readings = Array.from(this.#counts.values(), (each) => ({
      ...each,
      requests: Math.floor(each.requests),
      errors: Math.floor(each.errors),
      latency: each.latency.map(Math.floor),
      waiting: Math.max(0, Math.round(each.waiting ?? 0)),
    }));
    if (!this.hasOneClient) return readings;
    return readings.map((each) => {
      const { requests, errors, latency, waiting } = each;
      const unserved = Math.floor(this.#unserved.get(each.side) ?? 0);
      return { ...each, clients: [{ requests, errors: errors - unserved, latency, hung: waiting }] };
    });
  }
}

/** Release 1 of `web` serves. */
export async function servingSite(text = serviceText(1)): Promise<Site> {
  const site = new Site();
  await site.deploy(text);
  return site;
}

/** The cluster and both its agents have this feature level. */
export function siteAtLevel(level: number): Site {
  const site = new Site();
  site.apply([FeatureLevelRaised.of("home", { from: featureLevelOf(site.world), level })]);
  for (const node of ["a1", "a2"]) site.reportAgent(node, { level });
  site.box("edge").lacks = { process: "it only routes", container: "it only routes" };
  return site;
}

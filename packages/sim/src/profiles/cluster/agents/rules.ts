/** What must hold between the committed log and the hosts, evaluated after each entry and whenever a host acts. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { Stamp } from "@aether/core/internal/kernel/view";
import type { Orders } from "@aether/node/internal/agent/ports";
import { hold } from "../../../checks/violation.ts";
import { isSingleton } from "../../../cluster/rules.ts";
import { isInstalled } from "../../../world/names.ts";
import type { SimHost } from "./sim-host.ts";
import type { Scene } from "./scene.ts";
import { ExpectedViews, formatView } from "./views.ts";

/** `order` numbers the receipts as they were really sent. `index` is that of the view which the receipt reports on. */
interface SentReceipt {
  readonly simHost: SimHost;
  readonly order: number;
  readonly index: number;
}

/** The types of events that change nothing in the compared parts of views, so that the expected views need no new scan. */
const leavesViewsAlone =
  /^(Setting|JobReported|Workload|Auction|Placement|Volume|Fenc|Routing|Deployment|Endpoint|Alert|Notif|Install|Target|NodeSystem|NodeFacts|Network)/;

const keyOf = ({ boot, sequence }: Stamp): string => `${boot} ${sequence}`;

export class AgentRules {
  readonly views = new ExpectedViews();
  /** By key: the entry that revoked it, or with which it left. */
  readonly outSince = new Map<string, number>();
  readonly #scene: Scene;
  readonly #hosts: readonly SimHost[];
  /** By host, the log index of the newest view that it has acted on. */
  readonly #actedOn = new Map<SimHost, number>();
  /** By stamp, every receipt that was sent. `#recorded` has, by thing, the newest one that the log has taken. */
  readonly #sent = new Map<string, SentReceipt>();
  readonly #recorded = new Map<string, SentReceipt>();
  /** By join token. */
  readonly #usesLeft = new Map<string, number>();
  /** Where each singleton ran last. */
  readonly #ranOn = new Map<string, SimHost>();

  constructor(scene: Scene, simHosts: readonly SimHost[]) {
    this.#scene = scene;
    this.#hosts = simHosts;
  }

  committed(events: readonly DomainEvent[], index: number): void {
    if (events.some(({ type }) => !leavesViewsAlone.test(type))) this.views.scan(this.#scene.rows, index);
    for (const event of events) if (/^(Agent|Job)/.test(event.type) && !isInstalled(event.id)) this.#event(event, index);
    for (const simHost of this.#hosts) if (events.some(({ id }) => id === simHost.name)) this.checkWork(simHost);
  }

  sendsReceipts(simHost: SimHost, stamp: Stamp): void {
    this.#sent.set(keyOf(stamp), { simHost, order: this.#scene.count("sent.receipts"), index: stamp.epoch.index });
  }

  checkOrders(simHost: SimHost, { view }: Orders): void {
    const { index } = view.epoch;
    const before = this.#actedOn.get(simHost) ?? 0;
    hold(index >= before, "the epoch acted on never falls", () => `${simHost.label} acts on ${index} after ${before}`);
    this.#actedOn.set(simHost, index);
    const actual = formatView(view);
    const expected = this.views.at(simHost.name, index);
    hold(
      actual === expected,
      "a view equals a full scan at its epoch",
      () => `${simHost.label} at ${index}: ${actual}, not ${expected}`,
    );
  }

  /** Checks what the host runs, and its lease, against the other hosts and its agent's row. */
  checkWork(simHost: SimHost): void {
    const row = this.#scene.rows.get(agents, simHost.name)?.row;
    const { running } = simHost.observe();
    const { mayRunSingletons } = simHost.jobs;
    const others = this.#hosts.filter((other) => other !== simHost);
    for (const thing of running.filter(isSingleton)) {
      const second = others.find(({ jobs }) => jobs.running.includes(thing));
      hold(second === undefined, "no singleton runs twice", () => `${thing} on ${simHost.label} and ${second?.label}`);
      if (this.#ranOn.has(thing) && this.#ranOn.get(thing) !== simHost) this.#scene.count("movedSingletons");
      this.#ranOn.set(thing, simHost);
    }
    if (mayRunSingletons) {
      const lease = (): string =>
        `the lease of ${simHost.label} ends in ${Math.round(simHost.jobs.leaseUntil - simHost.now())} ms`;
      hold(row?.contact !== "lost", "a lost agent has no lease", lease);
      const second = others.find(({ name, jobs }) => name === simHost.name && jobs.mayRunSingletons);
      hold(second === undefined, "a name has one lease", () => `${simHost.label} and ${second?.label}`);
    }
    // The receipt of one copy of a disk says nothing of the other.
    if (row?.duty === "decommissioned" && row.key === simHost.key && !others.some(({ key }) => key === simHost.key))
      hold(running.length === 0, "a drained agent carries nothing", () => `${simHost.label} runs ${running.join()}`);
  }

  #event(event: DomainEvent, index: number): void {
    const { type, id } = event;
    const key = this.#scene.rows.get(agents, id)?.row.key ?? "";
    this.#scene.count(type);
    this.#scene.cluster.world.record("log", `${index} ${type} ${id} ${JSON.stringify(event["node"] ?? event["state"]) ?? ""}`);
    if (type === "AgentReported" || type === "JobReported") this.#receipt(id, event["stamp"] as Stamp);
    else if (type === "AgentTokenCreated") this.#usesLeft.set(id, Number(event["uses"]));
    else if (type === "AgentJoined") this.#use(String(event["token"]));
    else if (type === "AgentRevoked" || type === "AgentLeft") this.outSince.set(key, this.outSince.get(key) ?? index);
    else if (type === "AgentSuspected" || type === "AgentLost")
      hold(
        !this.#hosts.some((simHost) => simHost.spared && simHost.key === key),
        "without faults nobody is suspected",
        () => `${type} ${id}`,
      );
  }

  #use(token: string): void {
    const left = this.#usesLeft.get(token) ?? 0;
    hold(left > 0, "a token is used no more often than it allows", () => token);
    this.#usesLeft.set(token, left - 1);
  }

  /**
   * Checks a receipt that the log has taken. Receipts of one host are ordered by when they were really sent, whatever their stamps say.
   * Those of different hosts are ordered by the index of their views.
   */
  #receipt(id: string, stamp: Stamp): void {
    const sent = this.#sent.get(keyOf(stamp));
    const before = this.#recorded.get(id);
    const why = (): string => `${id} takes ${JSON.stringify(stamp)}`;
    hold(sent !== undefined, "a recorded receipt was sent", why);
    const isNewer =
      before === undefined || (before.simHost === sent.simHost ? sent.order > before.order : sent.index >= before.index);
    hold(isNewer, "a row never goes back to an older receipt", why);
    this.#recorded.set(id, sent);
  }
}

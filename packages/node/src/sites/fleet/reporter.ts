/** A site's leader sends the summary to the hub: when it has changed, and otherwise as a heartbeat. */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { Command, Rejection } from "@aether/core/internal/kernel/command";
import type { Stored } from "@aether/core/internal/kernel/world";
import { heartbeatMs, type HubAnswer } from "@aether/core/internal/sites/fleet/protocol";
import type { Envelope, Summary } from "@aether/core/internal/sites/fleet/statement";
import { RecordHubDelivery } from "@aether/core/internal/sites/hub/commands";
import { hubId, hubs, type HubRow } from "@aether/core/internal/sites/hub/state";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import type { Undelivered } from "./post.ts";

export interface ReporterPorts {
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** What the hub is to know: the summary, and the pins of the site's CAs. */
  readonly read: () => { readonly summary: Summary; readonly pins: readonly string[] };
  /** Passes a read barrier, and then signs what `read` gives. */
  readonly seal: (hubTime: number) => Promise<Envelope | Rejection>;
  readonly post: (address: string, ca: string, envelope: Envelope, signal: AbortSignal) => Promise<HubAnswer | Undelivered>;
}

/** A line that drops for a moment raises no alert. */
const faultAfterMs = 2 * 60_000;
/** The text of a fault may change with every try. */
const faultAgainMs = 10 * 60_000;
/** A hub opens its port with its first site, so the first tries may come too early. */
const firstTries = 3;

export const reporterController = (ports: ReporterPorts): NodeController => ({
  name: "site-reporter",
  watchesLog: true,
  gapMs: 1_000,
  start: (context) => new Reporter(context, ports),
});

class Reporter implements Reconciler {
  readonly #context: ControllerContext;
  readonly #ports: ReporterPorts;
  readonly #abort = new AbortController();
  /** The hub's clock less `now`. It is taken when an answer has arrived, so the result is never ahead of the hub. */
  #offsetMs: number | null = null;
  #delivered: unknown;
  #failures = 0;
  #failingSince = 0;
  #dueAt = 0;
  /** The address that is tried first. Sites begin with different ones. */
  #turn: number;
  #connectedAt = 0;

  constructor(context: ControllerContext, ports: ReporterPorts) {
    this.#context = context;
    this.#ports = ports;
    this.#turn = Math.floor(ports.random() * 1_000);
  }

  async reconcile(_wakeup: unknown, clusterNow: number): Promise<readonly Command[]> {
    const hub = this.#context.world.get(hubs, hubId);
    const { now, random } = this.#ports;
    if (hub === undefined) return [];
    if (hub.row.delivery === null && hub.index !== this.#connectedAt) {
      this.#connectedAt = hub.index;
      this.#failures = 0;
      this.#dueAt = 0;
      this.#offsetMs = null;
    }
    const content = this.#ports.read();
    const isChanged = this.#failures === 0 && !isSameJson(content, this.#delivered);
    const outcome = isChanged || now() >= this.#dueAt ? await this.#deliver(hub.row) : undefined;
    if (outcome !== undefined && "fault" in outcome) {
      if (this.#failures === 0) this.#failingSince = now();
      this.#dueAt = now() + backoffMs(1_000, this.#failures++, heartbeatMs) * (0.5 + random() / 2);
    } else if (outcome !== undefined) {
      this.#delivered = content;
      this.#failures = 0;
      // The jitter spreads out sites that a hub's outage has brought into step.
      this.#dueAt = now() + heartbeatMs * (0.9 + random() / 10);
    }
    this.#context.wakeIn(Math.max(0, this.#dueAt - now()));
    const recorded = outcome === undefined ? null : this.#toRecord(hub, outcome, content.pins, clusterNow);
    // A refusal needs no retry: the next delivery compares with the row again.
    if (recorded !== null) await this.#context.submit(RecordHubDelivery.of(hubId, { ...recorded, ifVersion: hub.version }));
    return [];
  }

  stop(): void {
    this.#abort.abort();
  }

  /** Tries each address once. */
  async #deliver({ addresses, ca }: HubRow): Promise<HubAnswer | Undelivered> {
    const faults: string[] = [];
    let isRefused = false;
    for (let tried = 0; tried < addresses.length; tried++, this.#turn++) {
      const address = addresses[this.#turn % addresses.length] ?? "";
      let outcome = await this.#send(address, ca);
      if ("isStale" in outcome && outcome.isStale) outcome = await this.#send(address, ca);
      if ("fault" in outcome ? outcome.isBusy === true : !outcome.isStale) return outcome;
      faults.push("fault" in outcome ? outcome.fault : `${address}: a summary takes too long to get there`);
      if ("fault" in outcome && outcome.isRefused === true) isRefused = true;
    }
    return { fault: faults.toSorted().join("; "), isRefused };
  }

  async #send(address: string, ca: string): Promise<HubAnswer | Undelivered> {
    const { now, seal, post } = this.#ports;
    const envelope = await seal(this.#offsetMs === null ? 0 : Math.floor(now() + this.#offsetMs));
    if ("rejected" in envelope) return { fault: envelope.message };
    const outcome = await post(address, ca, envelope, this.#abort.signal);
    if ("now" in outcome) this.#offsetMs = outcome.now - now();
    return outcome;
  }

  #toRecord({ row }: Stored<HubRow>, outcome: HubAnswer | Undelivered, pins: readonly string[], clusterNow: number) {
    const { delivery, ca } = row;
    if (!("fault" in outcome)) {
      const isKnown = delivery?.fault === "" && isSameJson(delivery.pins, pins) && outcome.ca === ca;
      return isKnown ? null : { fault: "", pins, ca: outcome.ca };
    }
    const fault = { fault: outcome.fault, pins: delivery?.pins ?? [], ca };
    if (outcome.isBusy === true) return null;
    if (delivery === null) return this.#failures >= firstTries ? fault : null;
    // The wait is for a line that drops. A refusal does not pass by itself.
    if (delivery.fault === "" && outcome.isRefused === true) return fault;
    if (delivery.fault === "") return this.#ports.now() - this.#failingSince >= faultAfterMs ? fault : null;
    return !outcome.fault.startsWith(delivery.fault) && clusterNow - delivery.since >= faultAgainMs ? fault : null;
  }
}

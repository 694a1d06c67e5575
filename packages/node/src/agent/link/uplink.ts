/**
 * Keeps the agent's session with one member alive: dials, greets, sends heartbeats, and goes to another member when they are not confirmed.
 * A round is one failed try of every address. See docs/internals/cluster.md.
 */
import {
  parseMemberFrame,
  type AgentFrame,
  type Frame,
  type Horizon,
  type Link,
  type MemberFrame,
} from "@aether/core/internal/cluster/agent-protocol/frames";
import { beatMs as usualBeatMs, confirmMs, relayMs, timeScale } from "@aether/core/internal/cluster/agent-protocol/times";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { AgentIdentity, AgentPorts } from "../ports.ts";

export interface UplinkOwner {
  identity(): AgentIdentity;
  addresses(): readonly string[];
  /** Addresses that are unlikely to answer. Only some rounds try them, because each costs a timeout. */
  fallbackAddresses?(): readonly string[];
  /** `clusterId` is the member's. Of another cluster than the agent's, only `certificate` arrives. */
  onFrame(frame: MemberFrame, clusterId: string): void;
  /** Why the agent cannot follow its view, if so. */
  fault(): string | undefined;
  /** Whether something on the node ends with the lease. Default: yes. */
  needsLease?(): boolean;
  /** Called for each confirmed heartbeat. `leaseUntil` is the end of the last lease that the agent got, or 0. */
  onConfirmed(leaseUntil: number, horizon?: Horizon): void;
}

/**
 * The connect timeout. It grows up to threefold after rounds of failures: on a slow line, or at busy members, no attempt would finish
 * otherwise.
 */
const connectMs = 5_000;
/** The shortest wait before one more address is dialled beside those that have not answered. */
const hedgeMs = 750;
const fallbackEveryRounds = 3;
const retryMsMax = 600_000;
const pauseMs = { first: 500, max: 8_000 };

export class Uplink {
  /** The address of the session's member. Null until the session has brought a view. */
  member: string | null = null;
  /** The address of the newest session, also after its end. */
  reached: string | undefined;
  /** Why the last session or attempt ended. */
  fault = "";
  /** When the newest heartbeat that a leader has confirmed was sent. */
  heardAt = 0;
  /** The IP address that the newest session came from, as its member saw it. */
  seenFrom: string | undefined;
  readonly #ports: AgentPorts;
  readonly #owner: UplinkOwner;
  /** The session's connection, or the attempts that race for it: the first that opens closes the others. */
  #links: readonly Link[] = [];
  #leaseUntil = 0;
  /** When the heartbeat that gave the lease was sent. */
  #leasedAt = -Infinity;
  /** The longest that this agent lets others redial first, as its member has told it. See `#waitForOthersMs`. */
  #giveWayMs = 0;
  #address = "";
  /** Addresses that failed in this round, and how many whole rounds have. */
  readonly #tried = new Set<string>();
  #rounds = 0;
  #beat = { n: 0, sentAt: 0 };
  #awaitsConfirmation = false;
  /** Cancels the timer. There is only one: each `#after` replaces the one before. */
  #cancel: () => void = () => undefined;

  constructor(ports: AgentPorts, owner: UplinkOwner) {
    this.#ports = ports;
    this.#owner = owner;
  }

  start(): void {
    this.#after(0, () => this.#dial());
  }

  stop(): void {
    this.#cancel();
    for (const link of this.#links) link.close();
    this.#links = [];
    this.member = null;
  }

  /** Ends the session, which has not failed, and opens another at once. */
  redial(): void {
    if (this.#links.length === 0) return;
    this.stop();
    this.fault = "it is opening a new session";
    this.start();
  }

  /** Sends the next heartbeat ahead of its time, unless one is under way. */
  beatNow(): void {
    if (this.member !== null && !this.#awaitsConfirmation) this.#sendBeat();
  }

  /** Without a session the frame is dropped. */
  send(frame: AgentFrame): void {
    if (this.member !== null) this.#links[0]?.send(JSON.stringify(frame));
  }

  /** Ends the session, and dials another member after a random pause. `retryMs` is the wait that a refusing member has asked for. */
  drop(why: string, retryMs = 0): void {
    if (this.#links.length === 0) return;
    // Log every failure of the first two rounds. After that, log only in every 32nd round, and only a new cause.
    if (this.#rounds < 2 || (this.#rounds % 32 === 0 && why !== this.fault))
      this.#ports.log.warn("no-session", { member: this.#address, why });
    const waitMs = this.member === null ? 0 : this.#waitForOthersMs();
    this.stop();
    this.fault = why;
    this.#tried.add(this.#address);
    // Another address may lead to another answer: a wait that was asked for begins when all have been tried.
    const askedMs = this.#rounds > 1 ? Math.min(retryMs, retryMsMax) : 0;
    this.#after(waitMs + this.#ports.random() * Math.max(askedMs, backoffMs(pauseMs.first, this.#rounds, pauseMs.max)), () =>
      this.#dial(),
    );
  }

  /**
   * How long to wait before redialling. Members accept only some hundred agents a second. Agents whose work ends with the lease dial at once,
   * and the others in the order in which their leases end. If the others all waited equally long, the members would idle meanwhile, and then
   * accept them in random order.
   */
  #waitForOthersMs(): number {
    if (this.#owner.needsLease?.() !== false) return 0;
    const freshness = 1 - (this.#ports.clock.now() - this.#leasedAt) / usualBeatMs;
    return Math.max(0, freshness) * this.#giveWayMs;
  }

  #addressesOfRound(): readonly string[] {
    const usual = this.#owner.addresses();
    const isFallbackRound = (this.#rounds + 1) % fallbackEveryRounds === 0;
    return isFallbackRound ? [...new Set([...usual, ...(this.#owner.fallbackAddresses?.() ?? [])])] : usual;
  }

  #dial(): void {
    const all = this.#addressesOfRound();
    if (all.every((address) => this.#tried.has(address))) {
      this.#tried.clear();
      this.#rounds += 1;
    }
    this.#beat = { n: 0, sentAt: 0 };
    this.#attempt();
  }

  /**
   * Dials a random address that was not tried in this round. While the lease runs out there is no time to wait for a dead address, so more
   * are dialled beside it, and the first to answer wins.
   */
  #attempt(): void {
    const left = this.#addressesOfRound().filter((address) => !this.#tried.has(address));
    const address = (this.#address = left[Math.floor(this.#ports.random() * left.length)] ?? "");
    this.#tried.add(address);
    const leaseLeftMs = this.#leaseUntil - this.#ports.clock.now();
    if (left.length > 1 && leaseLeftMs > 0)
      this.#after(Math.min(connectMs, Math.max(hedgeMs, leaseLeftMs - connectMs)), () => this.#attempt());
    else this.#expect(connectMs * Math.min(3, Math.max(1, this.#rounds)), "no connection");
    const { level, version, boot } = this.#ports;
    let clusterId = "";
    const link = this.#ports.dial(address, this.#owner.identity(), {
      onOpen: (id) => {
        for (const other of this.#links) if (other !== link) other.close();
        clusterId = id;
        this.#address = address;
        this.#links = [link];
        this.#expect(confirmMs, "no view");
        const scale = timeScale === 1 ? {} : { timeScale };
        link.send(JSON.stringify({ t: "hello", level, version, boot, ...scale } satisfies AgentFrame));
      },
      onFrame: (text) => this.#receive(text, clusterId),
      onClose: (why) => {
        if (this.#links.length > 1) this.#links = this.#links.filter((other) => other !== link);
        else this.drop(why);
      },
    });
    this.#links = [...this.#links, link];
  }

  #receive(text: string, clusterId: string): void {
    const frame = parseMemberFrame(text);
    if (frame === "unknown") return;
    if (frame === "malformed") return this.drop("the member sent a malformed frame");
    // After a recovery the cluster has a new id. Its members can bring the agent over with a certificate, and nothing else of theirs is
    // obeyed.
    const isOwn = clusterId === this.#owner.identity().clusterId;
    if (isOwn || frame.t === "certificate") this.#owner.onFrame(frame, clusterId);
    if (frame.t === "refused")
      return this.drop(frame.hint === "" ? frame.message : `${frame.message}; ${frame.hint}`, frame.retryMs);
    if (!isOwn || this.#links.length === 0) return;
    if (frame.t === "view" && this.member === null) {
      this.member = this.#address;
      this.reached = this.#address;
      this.#ports.log.info("session", { member: this.#address, ...frame.epoch });
      this.#sendBeat();
    }
    if (frame.t === "confirmed" && this.member !== null && frame.n === this.#beat.n) this.#confirmed(frame);
  }

  #sendBeat(): void {
    const n = this.#beat.n + 1;
    this.#beat = { n, sentAt: this.#ports.clock.now() };
    this.#awaitsConfirmation = true;
    this.#expect(confirmMs, "no confirmation by the leader");
    // Every second heartbeat carries telemetry.
    this.send({ t: "beat", n, telemetry: n % 2 === 1 ? this.#ports.telemetry() : undefined, fault: this.#owner.fault() });
  }

  #confirmed({ lease, leaseMs, beatMs, giveWayMs = 0, horizon, seenFrom }: Frame<"confirmed">): void {
    const { n, sentAt } = this.#beat;
    this.#awaitsConfirmation = false;
    this.#tried.clear();
    this.#rounds = 0;
    this.#giveWayMs = giveWayMs;
    this.heardAt = sentAt;
    this.seenFrom = seenFrom ?? this.seenFrom;
    // The first pause is random, so that agents which connected at the same time do not stay in step.
    const usualPauseMs = (n === 1 ? this.#ports.random() : 1) * beatMs;
    // The verdict of a trial waits for a heartbeat, so an agent on trial sends one for each report to the leader.
    const nextAt = sentAt + (this.#ports.isOnTrial === true ? relayMs / 2 : usualPauseMs);
    this.#after(Math.max(0, nextAt - this.#ports.clock.now()), () => this.#sendBeat());
    if (lease) {
      this.#leasedAt = sentAt;
      this.#leaseUntil = sentAt + leaseMs;
    }
    this.#owner.onConfirmed(this.#leaseUntil, horizon);
  }

  /** Drops the session after `ms`, unless the timer is replaced before. */
  #expect(ms: number, whatIsMissing: string): void {
    this.#after(ms, () => this.drop(`${whatIsMissing} within ${ms / 1_000} s`));
  }

  #after(ms: number, f: () => void): void {
    this.#cancel();
    this.#cancel = this.#ports.clock.after(ms, f);
  }
}

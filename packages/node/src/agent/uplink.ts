/** Keeps one session alive: dials, greets, sends heartbeats, and goes to another member when they are not confirmed. */
import { parseMemberFrame, type AgentFrame, type Link, type MemberFrame } from "@aether/core/agent-protocol/frames";
import { beatMs, confirmMs, leaseMs } from "@aether/core/agent-protocol/times";
import type { AgentIdentity, AgentPorts } from "./ports.ts";

export interface UplinkOwner {
  identity(): AgentIdentity;
  addresses(): readonly string[];
  /** `clusterId` is the member's. Of another cluster than the agent's, only `certificate` arrives. */
  onFrame(frame: MemberFrame, clusterId: string): void;
  /** `leaseUntil` is 0 when the leader gave no lease. */
  onConfirmed(leaseUntil: number): void;
}

/** A member lets a connection wait up to four seconds for its handshake. */
const connectMs = 5_000;
const pauseMs = { first: 500, max: 8_000 };

export class Uplink {
  /** The address of the session, once it has a view; and why the last one ended. */
  member: string | null = null;
  fault = "";
  readonly #p: AgentPorts;
  readonly #owner: UplinkOwner;
  #link: Link | null = null;
  #address = "";
  /** Addresses that failed in this round, and how many whole rounds have. */
  readonly #tried = new Set<string>();
  #rounds = 0;
  #beat = { n: 0, sentAt: 0 };
  /** There is always exactly one timer. */
  #cancel: () => void = () => undefined;

  constructor(p: AgentPorts, owner: UplinkOwner) {
    this.#p = p;
    this.#owner = owner;
  }

  start(): void {
    this.#after(0, () => this.#dial());
  }

  stop(): void {
    this.#cancel();
    this.#link?.close();
    this.#link = this.member = null;
  }

  /** Lost without a session. */
  send(frame: AgentFrame): void {
    if (this.member !== null) this.#link?.send(JSON.stringify(frame));
  }

  /** Ends the session, and dials another member. */
  drop(why: string): void {
    if (this.#link === null) return;
    // The first rounds tell the story; after them only a new cause is worth a line.
    if (this.#rounds < 2 || (this.#rounds % 32 === 0 && why !== this.fault))
      this.#p.log.warn("no-session", { member: this.#address, why });
    this.stop();
    this.fault = why;
    this.#tried.add(this.#address);
    this.#after(this.#p.random() * Math.min(pauseMs.max, pauseMs.first * 2 ** this.#rounds), () => this.#dial());
  }

  #dial(): void {
    const all = this.#owner.addresses();
    if (all.every((address) => this.#tried.has(address))) {
      this.#tried.clear();
      this.#rounds += 1;
    }
    const left = all.filter((address) => !this.#tried.has(address));
    this.#address = left[Math.floor(this.#p.random() * left.length)] ?? "";
    this.#beat = { n: 0, sentAt: 0 };
    this.#expect(connectMs, "no connection");
    const { level, version, boot } = this.#p;
    let clusterId = "";
    this.#link = this.#p.dial(this.#address, this.#owner.identity(), {
      onOpen: (id) => {
        clusterId = id;
        this.#expect(confirmMs, "no view");
        this.#link?.send(JSON.stringify({ t: "hello", level, version, boot } satisfies AgentFrame));
      },
      onFrame: (text) => this.#receive(text, clusterId),
      onClose: (why) => this.drop(why),
    });
  }

  #receive(text: string, clusterId: string): void {
    const frame = parseMemberFrame(text);
    if (frame === "unknown") return;
    if (frame === "malformed") return this.drop("the member sent a malformed frame");
    const isOwn = clusterId === this.#owner.identity().clusterId;
    if (isOwn || frame.t === "certificate") this.#owner.onFrame(frame, clusterId);
    if (frame.t === "refused") return this.drop(frame.hint === "" ? frame.message : `${frame.message}; ${frame.hint}`);
    if (!isOwn || this.#link === null) return;
    if (frame.t === "view" && this.member === null) {
      this.member = this.#address;
      this.#p.log.info("session", { member: this.#address, ...frame.epoch });
      this.#sendBeat();
    }
    if (frame.t === "confirmed" && this.member !== null && frame.n === this.#beat.n) this.#confirmed(frame.lease);
  }

  #sendBeat(): void {
    const n = this.#beat.n + 1;
    this.#beat = { n, sentAt: this.#p.clock.now() };
    this.#expect(confirmMs, "no confirmation by the leader");
    this.send({ t: "beat", n, telemetry: n % 2 === 1 ? this.#p.telemetry() : undefined });
  }

  #confirmed(lease: boolean): void {
    const { n, sentAt } = this.#beat;
    this.#tried.clear();
    this.#rounds = 0;
    // Agents that came at once must not stay in step.
    const nextAt = sentAt + (n === 1 ? this.#p.random() : 1) * beatMs;
    this.#after(Math.max(0, nextAt - this.#p.clock.now()), () => this.#sendBeat());
    this.#owner.onConfirmed(lease ? sentAt + leaseMs : 0);
  }

  #expect(ms: number, lack: string): void {
    this.#after(ms, () => this.drop(`${lack} within ${ms / 1_000} s`));
  }

  #after(ms: number, f: () => void): void {
    this.#cancel();
    this.#cancel = this.#p.clock.after(ms, f);
  }
}

/** A connection from a host to a member. As in TCP, frames keep their order and wait while the way is cut; a reset loses them. */
import type { AgentFrame, Link, MemberFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { DialEvents } from "@aether/node/internal/agent/ports";
import type { Accepted } from "@aether/node/internal/cluster/agent-sessions/hub";
import type { AgentCertificate } from "@aether/node/internal/cluster/agent-sessions/ports";
import { clusterId } from "../../../world/names.ts";
import type { Stream } from "../../../world/stream.ts";
import type { Process } from "../../../world/world.ts";
import type { SimHost } from "./sim-host.ts";
import { isBehind, type Serving } from "./hubs.ts";
import { retransmissionsMs } from "./jitter.ts";
import type { Scene } from "./scene.ts";
import type { SessionRules } from "./session-rules.ts";

export interface ConnectionParts {
  readonly scene: Scene;
  readonly simHost: SimHost;
  /** Undefined: nobody listens. */
  readonly member: Serving | undefined;
  readonly certificate: string | null;
  readonly events: DialEvents;
  readonly rules: SessionRules;
}

/** The direction of a frame, as the host sees it. */
type Way = "out" | "in";
/** Joins are rare, so a fault is this many times more likely for their answers than for other frames. */
const joinedTimes = 10;
const resendMs = 400;

export class Connection implements Link {
  readonly #parts: ConnectionParts;
  readonly #draw: Stream;
  readonly #receivers: Readonly<Record<Way, Process | null>>;
  /** For each direction, when its last frame arrives. The next one leaves no earlier, which keeps their order. */
  readonly #busyUntil = { out: 0, in: 0 };
  /** Frames that wait for a host that is unplugged. */
  readonly #held: Record<Way, (() => void)[]> = { in: [], out: [] };
  /** The member's end of the connection, once its hub has accepted it. */
  #accepted: Accepted | undefined;
  /** The host has closed the connection, or has heard that it is closed. */
  #closed = false;
  /** An injected fault has reset the connection, so no further frame is sent in either direction. */
  #reset = false;

  constructor(parts: ConnectionParts) {
    const { scene, simHost, member, certificate, events } = (this.#parts = parts);
    this.#draw = scene.cluster.stream("agents/connections");
    this.#receivers = { out: member?.process ?? null, in: simHost.process };
    const { boot } = simHost;
    // A machine that loses power closes nothing.
    simHost.process?.onDeath(() => simHost.boot === boot && this.close());
    member?.process.onDeath(() => !this.#closed && this.#draw.chance(0.5) && this.#hangUp("reset"));
    if (member === undefined) this.#hangUp("refused");
    this.#carry("out", () => {
      const back: Link = { send: (text) => this.#answer(text), close: () => this.#hangUp("closed") };
      this.#accepted = member?.hub.accept(back, JSON.parse(certificate ?? "null") as AgentCertificate | null, "192.0.2.1");
      this.#carry("in", () => events.onOpen(clusterId));
    });
  }

  send(text: string): void {
    if (this.#closed) return;
    const frame = JSON.parse(text) as AgentFrame;
    this.#parts.rules.agentSends(frame);
    if (this.#passes("out", frame.t))
      this.#carry("out", () => (frame.t === "hello" ? this.#greet(text) : this.#accepted?.onFrame(text)));
  }

  close(): void {
    if (!this.#closed) this.#carry("out", () => this.#accepted?.onClose());
    this.#closed = true;
  }

  /**
   * Delivers the agent's hello. A correct member catches up with the log (its read barrier) before it answers, so it never sends a view of
   * an older epoch than the agent has. Some members are made to skip the barrier here, because the agent must not depend on it.
   */
  #greet(hello: string): void {
    const { scene, simHost, member, rules } = this.#parts;
    if (member === undefined) return;
    member.skipsBarrier =
      this.#mayFail() && isBehind(member, simHost) && !this.#closed && this.#draw.chance(scene.plan.oldEpochs);
    rules.withoutBarrier = member.skipsBarrier;
    this.#accepted?.onFrame(hello);
    member.skipsBarrier = false;
  }

  #answer(text: string): void {
    const { scene, member, rules, events } = this.#parts;
    if (member?.process.alive !== true) return;
    const frame = JSON.parse(text) as MemberFrame;
    scene.cluster.world.mix(text);
    scene.cluster.observe(() => rules.memberSends(frame));
    if (this.#passes("in", frame.t)) this.#carry("in", () => events.onFrame(text));
  }

  #hangUp(why: string): void {
    this.#carry("in", () => {
      this.#closed = true;
      this.#parts.events.onClose(why);
    });
  }

  #mayFail(): boolean {
    return this.#parts.scene.hasFaults && !this.#parts.simHost.spared;
  }

  /** Draws the faults of one frame: it may be held up for as much as 20 s, or reset the connection. False when the frame is lost. */
  #passes(way: Way, kind: string): boolean {
    const { scene } = this.#parts;
    if (this.#reset || !this.#mayFail()) return !this.#reset;
    const odds = scene.plan.frameFaults * (kind === "joined" ? joinedTimes : 1);
    if (this.#draw.chance(odds))
      this.#busyUntil[way] = Math.max(this.#busyUntil[way], scene.cluster.world.now + this.#draw.between(0, 20_000));
    if (!this.#draw.chance(scene.plan.jitter?.resets ?? odds)) return true;
    scene.count(`lost.${kind}`);
    this.#reset = true;
    this.#hangUp("reset");
    if (this.#draw.chance(0.5)) this.#carry("out", () => this.#accepted?.onClose());
    return false;
  }

  /** Runs `deliver` in the receiving process, after the earlier frames of this direction and after any cut has ended. */
  #carry(way: Way, deliver: () => void): void {
    const { world, network } = this.#parts.scene.cluster;
    const receiver = this.#receivers[way];
    if (receiver === null) return;
    const leavesAt = Math.max(world.now, this.#busyUntil[way], this.#parts.simHost.cutUntil[way]);
    this.#busyUntil[way] = leavesAt + this.#draw.around(network.faults.meanMs);
    const { jitter } = this.#parts.scene.plan;
    if (jitter !== undefined) this.#busyUntil[way] += retransmissionsMs(jitter.loss, this.#draw);
    const held = this.#held[way];
    const flush = (): void => {
      if (this.#parts.simHost.isUnplugged) return void world.after(resendMs, receiver, "frame", flush);
      for (const each of held.splice(0)) if (way === "out" || !this.#closed) each();
    };
    world.after(this.#busyUntil[way] - world.now, receiver, "frame", () => held.push(deliver) === 1 && flush());
  }
}

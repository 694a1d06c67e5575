/**
 * The hub serves a member's agent sessions from that member's applied state. The rules are in docs/internals/cluster.md.
 * `Views` and `Broadcast` send the state to the agents, and `Recorder` commits their receipts. `Relay` tells the leader once a tick who was
 * heard, and calls back when a heartbeat is confirmed. A tick lasts `relayMs`. `refuse` sends the reason and closes the link.
 */
import {
  parseAgentFrame,
  smallFrameBytesMax,
  type AgentFrame,
  type Frame,
  type Horizon,
  type Link,
} from "@aether/core/internal/cluster/agent-protocol/frames";
import { beatMs, giveWayMs, leaseMs, lostMs, relayMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { firstLost } from "@aether/core/internal/cluster/agent/port-reuse-horizon";
import { agents, isObserveOnly } from "@aether/core/internal/cluster/agent/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { currentGeneration, generationId, generations } from "@aether/core/internal/cluster/generation/state";
import type { Epoch } from "@aether/core/internal/kernel/view";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { isAgentOnTrial } from "@aether/core/internal/maintenance/agent-upgrade/state";
import { isOutdated, join, noGeneration, renew, rowRefusal, timeScaleRefusal } from "./admission.ts";
import { Broadcast } from "./broadcast.ts";
import { certificateDays, deadlineMs, type AgentCertificate, type SessionPorts } from "./ports.ts";
import { Questions } from "./questions.ts";
import { isPlausible, Recorder } from "./receipts.ts";
import { Relay } from "./relay.ts";
import { refuse, send, type Refusal, type Session } from "./session.ts";
import { Views } from "./views.ts";

/** What the transport tells the hub of one connection. */
export interface Accepted {
  onFrame(text: string): void;
  onClose(): void;
}

interface Connection {
  /** Closing it also makes the hub forget it. */
  readonly link: Link;
  readonly certificate: AgentCertificate | null;
  readonly address: string;
  /** `silent`: no frame has come yet. `greeted`: its first frame, `join` or `hello`, is being handled. */
  session: Session | "silent" | "greeted";
  /** The tick of its last frame, and how many came in it. */
  tick: number;
  frames: number;
}

const firstFrameTicks = 5;
const silentTicks = lostMs / relayMs;
const framesPerTickMax = 1_000;
/** A member with more sessions reports only at its ticks, because the leader estimates their number from the size of a report. */
const fewSessionsMax = 20;
const thirdOfLifeMs = (certificateDays * 86_400_000) / 3;
const renewAgainMs = 600_000;
const generationThing = `${generations.name}/${generationId}`;

const featureLevelChanged: Refusal = { reason: "not_ready", message: "the feature level has changed", hint: "" };
const violation = (message: string): Refusal => ({ reason: "invalid", message, hint: "" });

export class Hub {
  readonly questions: Questions;
  readonly #ports: SessionPorts;
  readonly #connections = new Set<Connection>();
  readonly #sessions = new Map<string, Session>();
  readonly #views: Views;
  readonly #broadcast: Broadcast;
  readonly #relay: Relay;
  readonly #recorder: Recorder;
  readonly #unsubscribe: () => void;
  #cancelTick: () => void;
  #tick = 0;
  /** The name of the cluster's row, and its feature level when the open sessions began. */
  #clusterThing = "";
  #featureLevel = 0;
  /** The epoch of the views in open sessions. */
  #epoch: Epoch = { generation: 0, index: 0 };

  /** The applied index and the node that has been lost for longest, for agents' held ports. Cached, since thousands of confirmations share it. */
  #horizon: Horizon | undefined;

  /** Starts at once. */
  constructor(ports: SessionPorts) {
    this.#ports = ports;
    this.#views = new Views(ports.store.world, ports.registry.nouns, this.#sessions);
    this.#broadcast = new Broadcast(ports.store.world, ports.registry.nouns, ports.timers);
    this.#recorder = new Recorder(ports, this.#views, this.#sessions);
    this.#relay = new Relay(ports, (session, n, granted) => this.#confirm(session, n, granted));
    this.questions = new Questions(ports.timers, this.#sessions);
    this.#unsubscribe = ports.store.onApplied((changed, applied) => this.#applied(changed, applied));
    this.#cancelTick = ports.timers.after(relayMs, () => this.#onTick());
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  /** The names of the agents that have a session. */
  get names(): readonly string[] {
    return [...this.#sessions.keys()];
  }

  /** `certificate` is null for a host that has none yet. `address`: its IP address. */
  accept(transport: Link, certificate: AgentCertificate | null, address: string): Accepted {
    const link: Link = {
      send: (text) => this.#connections.has(connection) && transport.send(text),
      close: () => this.#forget(connection) && transport.close(),
    };
    const connection: Connection = { link, certificate, address, session: "silent", tick: this.#tick, frames: 0 };
    this.#connections.add(connection);
    return { onFrame: (text) => this.#receive(connection, text), onClose: () => this.#forget(connection) };
  }

  stop(): void {
    this.#unsubscribe();
    this.#cancelTick();
    for (const { link } of this.#connections) link.close();
  }

  #receive(connection: Connection, text: string): void {
    if (!this.#connections.has(connection)) return;
    const { link, session } = connection;
    connection.frames = connection.tick === this.#tick ? connection.frames + 1 : 1;
    connection.tick = this.#tick;
    if (connection.frames > framesPerTickMax) return refuse(link, violation("too many frames"));
    // Large frames and unknown kinds are tolerated only within a session, and a heartbeat must always be small.
    const isSmall = text.length <= smallFrameBytesMax;
    const frame = isSmall || typeof session === "object" ? parseAgentFrame(text) : "malformed";
    if (frame === "unknown" && typeof session === "object") return;
    if (typeof frame === "string" || session === "greeted" || (frame.t === "beat" && !isSmall))
      return refuse(link, violation("a frame is malformed, too large or out of turn"));
    if (session !== "silent") return this.#serve(session, frame, text);
    connection.session = "greeted";
    if (frame.t === "join") this.#guard(link, join(this.#ports, link, frame, connection.address));
    else if (frame.t === "hello") this.#guard(link, this.#greet(connection, frame));
    else refuse(link, violation("the first frame is neither join nor hello"));
  }

  /** Opens a session for `hello`, or refuses it. */
  async #greet(connection: Connection, hello: Frame<"hello">): Promise<void> {
    const ports = this.#ports;
    const { link, certificate, address } = connection;
    if (certificate === null)
      return refuse(link, { reason: "unauthenticated", message: "a session needs an agent's certificate", hint: "" });
    // After the barrier this member has applied all that was committed before, so it knows of revocations, and the first view is current.
    const barrier = await ports.gateway.barrier(deadlineMs);
    if (typeof barrier !== "number") return refuse(link, { ...barrier, hint: "" });
    if (!this.#connections.has(connection)) return;
    const refusal = rowRefusal(ports.store.world.get(agents, certificate.name)?.row, certificate) ?? timeScaleRefusal(hello);
    if (refusal !== null && refusal.reason !== "left")
      ports.onRefused(`connect: ${refusal.reason}`, `agent:${certificate.name}`, address);
    if (refusal !== null) return refuse(link, refusal);
    if (!this.#followCluster()) return refuse(link, noGeneration);
    if (isOutdated(ports, certificate)) {
      await renew(ports, link, certificate);
      return refuse(link, { reason: "renewed", message: "the certificate was outdated, and is replaced", hint: "" });
    }
    const { name, until } = certificate;
    const older = this.#sessions.get(name);
    if (older !== undefined)
      refuse(older.link, { reason: "superseded", message: `node ${name} has opened another session`, hint: "" });
    const session: Session = {
      name,
      link,
      certificate,
      boot: hello.boot,
      address,
      observeOnly: isObserveOnly(ports.store.world, name),
      level: Math.min(hello.level, this.#featureLevel),
      sent: new Map(),
      renewAt: until - thirdOfLifeMs,
      holdsName: false,
      fault: undefined,
      telemetry: null,
      unanswered: new Set(),
      recording: false,
      leaving: false,
    };
    connection.session = session;
    this.#sessions.set(name, session);
    this.#followRow(session);
    this.#views.sendWhole(session, this.#epoch);
    // Sending the view may have closed the link.
    if (this.#sessions.get(name) === session && session.observeOnly !== true) this.#broadcast.add(session);
  }

  #serve(session: Session, frame: AgentFrame, text: string): void {
    const { link } = session;
    switch (frame.t) {
      case "beat":
        if (frame.telemetry !== undefined) session.telemetry = { beat: text, at: this.#ports.timers.now() };
        session.fault = frame.fault;
        this.#relay.heard(session, frame.n);
        // An upgrade waits for a confirmation before an agent's trial, and again for its verdict.
        if (this.#sessions.size <= fewSessionsMax && isAgentOnTrial(this.#ports.store.world, session.name))
          void this.#relay.notify();
        return;
      case "receipts":
        if (session.recording || !isPlausible(frame, session, this.#epoch))
          return refuse(link, violation("the receipts are not of this session"));
        return this.#guard(link, this.#record(session, frame));
      case "answer":
        return this.questions.answered(session, frame);
      case "leave":
        return this.#guard(link, this.#recorder.leave(session));
      default:
        return refuse(link, violation(`${frame.t} in the middle of a session`));
    }
  }

  async #record(session: Session, frame: Frame<"receipts">): Promise<void> {
    session.recording = true;
    const things = await this.#recorder.record(session, frame);
    session.recording = false;
    // Some receipts were not recorded. One of another boot may have got there first, which only a higher epoch beats, so send the newest
    // epoch.
    if (things !== null && things.length < Object.keys(frame.states).length) this.#views.sendEpoch(session, this.#epoch);
    send(session.link, { t: "recorded", sequence: frame.stamp.sequence, things: things ?? [] });
  }

  /** Confirms heartbeat `n`. `granted` says that the leader allows a lease. */
  #confirm(session: Session, n: number, granted: boolean): void {
    const now = this.#ports.clock.now();
    const { applied, world } = this.#ports.store;
    if (this.#horizon?.index !== applied) this.#horizon = { index: applied, lost: firstLost(world) };
    const horizon = this.#relay.isUnsure ? { ...this.#horizon, unsure: true } : this.#horizon;
    const terms = { leaseMs, beatMs, giveWayMs: giveWayMs(this.#sessions.size), horizon };
    const seenFrom = n === 1 ? session.address : undefined;
    send(session.link, { t: "confirmed", n, lease: granted && session.holdsName, ...terms, seenFrom });
    if (now >= session.renewAt) void this.#renew(session, now);
    this.#ports.onConfirmed?.(session, () => this.#renew(session, now));
  }

  /** Sends the agent a new certificate. A failure is tried again after `renewAgainMs`. */
  async #renew(session: Session, now: number): Promise<boolean> {
    session.renewAt = now + renewAgainMs;
    try {
      await renew(this.#ports, session.link, session.certificate);
      session.renewAt = now + 2 * thirdOfLifeMs;
      return true;
    } catch (error) {
      this.#ports.log.warn("agent-not-renewed", { agent: session.name, why: errorText(error) });
      return false;
    }
  }

  #applied(changed: ReadonlySet<string> | null, index: number): void {
    if (this.#sessions.size > 0) {
      this.#epoch = { generation: this.#epoch.generation, index };
      if (changed === null || changed.has(generationThing) || changed.has(this.#clusterThing)) this.#followCluster();
      if (changed === null) {
        for (const session of this.#sessions.values()) if (this.#followRow(session)) this.#views.sendWhole(session, this.#epoch);
      } else {
        for (const thing of changed) {
          const session = thing.startsWith("agent/") ? this.#sessions.get(thing.slice("agent/".length)) : undefined;
          if (session !== undefined) this.#followRow(session);
        }
        this.#views.sendChanges(changed, this.#epoch);
      }
    }
    this.#broadcast.applied(changed);
    this.#relay.viewed(index);
  }

  /** Ends all sessions when the generation changes, or the feature level at which their views are rendered. Returns whether a generation exists. */
  #followCluster(): boolean {
    const { world, applied } = this.#ports.store;
    const generation = currentGeneration(world)?.generation ?? 0;
    if (generation !== this.#epoch.generation) for (const { link } of this.#sessions.values()) refuse(link, noGeneration);
    const cluster = theCluster(world);
    if (cluster?.row.featureLevel !== this.#featureLevel)
      for (const { link } of this.#sessions.values()) refuse(link, featureLevelChanged);
    this.#clusterThing = `cluster/${cluster?.id}`;
    this.#featureLevel = cluster?.row.featureLevel ?? 0;
    this.#epoch = { generation, index: applied };
    return generation > 0;
  }

  /**
   * Ends the session if the agent's row no longer admits it, and returns whether it goes on. `holdsName` is a condition for leases: the row
   * names this boot as the node's, and no handover from another boot is under way.
   */
  #followRow(session: Session): boolean {
    const row = this.#ports.store.world.get(agents, session.name)?.row;
    const refusal = rowRefusal(row, session.certificate);
    if (refusal !== null) refuse(session.link, refusal);
    session.holdsName = row?.report?.stamp.boot === session.boot && row.handover === null;
    return refusal === null;
  }

  /** Silence is counted in ticks, so that a pause of this process is held against nobody. */
  #onTick(): void {
    this.#cancelTick = this.#ports.timers.after(relayMs, () => this.#onTick());
    this.#tick += 1;
    this.#recorder.prune();
    for (const { link, session, tick } of this.#connections) {
      if (this.#tick - tick > (session === "silent" ? firstFrameTicks : silentTicks)) link.close();
    }
    if (this.#ports.store.world.countBy(agents, "standing", "active") > 0) void this.#relay.notify();
  }

  #forget(connection: Connection): boolean {
    if (!this.#connections.delete(connection)) return false;
    const { session } = connection;
    if (typeof session !== "object") return true;
    this.#sessions.delete(session.name);
    this.#views.forget(session);
    this.#broadcast.forget(session);
    this.#relay.forget(session);
    this.questions.forget(session);
    return true;
  }

  /** What fails for one agent ends its connection, never the member. */
  #guard(link: Link, work: Promise<unknown>): void {
    work.catch((error: Error) => {
      this.#ports.log.error("agent-not-served", { why: error.message });
      refuse(link, {
        reason: "not_ready",
        message: `member ${this.#ports.node} cannot serve agents`,
        hint: `see why: aether node logs ${this.#ports.node}`,
      });
    });
  }
}

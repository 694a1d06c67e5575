/**
 * The network between members, at the level of messages: each is encoded and decoded by the product's codec, and may be
 * lost, repeated, held up or overtaken; links have a limit, can clog, and can be cut in one direction.
 */
import { crc32 } from "node:zlib";
import type { Envelope, NodeId, SnapshotStore } from "@aether/raft/internal/types";
import { type Build, presentBuild } from "../builds/build.ts";
import { clusterId } from "../world/names.ts";
import { hold } from "../checks/violation.ts";
import type { Stream } from "../world/stream.ts";
import type { Process, World } from "../world/world.ts";
import { Endpoint } from "./endpoint.ts";

export interface NetworkFaults {
  /** Mean time until a dial finds out that nobody listens any more; 0: nobody is told. */
  goneMs: number;
  meanMs: number;
  /** The chance of a message to be lost. `repeat` is its chance to arrive twice. */
  loss: number;
  repeat: number;
  /** The chance that a message blocks its link for a while (`clogMs` on average). */
  clogChance: number;
  clogMs: number;
  /** The most messages that can be under way on one link. Further ones are refused. */
  capacity: number;
  /** Chance of a message to arrive cut short or altered. */
  cutChance: number;
}

export interface NetworkStreams {
  readonly messages: Stream;
  readonly cutting: Stream;
  readonly dialling: Stream;
}

/** How often a member dials another that has died. By the last dial, every follower's election timeout has passed. */
const dialsMax = 8;

export const calm: NetworkFaults = {
  meanMs: 1,
  loss: 0,
  repeat: 0,
  clogChance: 0,
  clogMs: 0,
  capacity: 4096,
  cutChance: 0,
  goneMs: 0,
};

interface Link {
  underWay: number;
  /** Counts how often the link was made again; what was under way before is lost. */
  connection: number;
  cloggedUntil: number;
}

export class Network {
  faults: NetworkFaults;
  readonly counts = { sent: 0, lost: 0, repeated: 0, clogged: 0, refused: 0, cutShort: 0, goneTold: 0 };
  readonly world: World;
  /** Sees every message that is sent. */
  onCarry: (envelope: Envelope) => void = () => undefined;
  /** Sees every message as it is handed to the process that it is for. */
  onArrival: (envelope: Envelope) => void = () => undefined;
  /** Do the two accept each other's greeting on the connection of this number? */
  admits: (from: Endpoint, to: Endpoint, connection: number) => boolean = () => true;
  readonly #stream: Stream;
  readonly #cutting: Stream;
  readonly #dialling: Stream;
  readonly #endpoints = new Map<NodeId, Endpoint>();
  readonly #links = new Map<string, Link>();
  /** "from>to" by node name. */
  readonly #cuts = new Set<string>();

  constructor(world: World, faults: NetworkFaults, { messages, cutting, dialling }: NetworkStreams) {
    this.world = world;
    this.faults = faults;
    this.#stream = messages;
    this.#cutting = cutting;
    this.#dialling = dialling;
  }

  /** The transport of a running process that is member `id`. It leaves the network when the process dies. */
  join(id: NodeId, node: string, process: Process, snapshots: SnapshotStore, build = presentBuild): Endpoint {
    const endpoint = new Endpoint(this, { id, node, process, snapshots, build });
    this.#endpoints.set(id, endpoint);
    process.onDeath(() => {
      if (this.#endpoints.get(id) === endpoint) this.#endpoints.delete(id);
      for (const other of this.#endpoints.values()) this.#redial(other, endpoint, 0);
    });
    return endpoint;
  }

  /**
   * Connections end with their process, so the others dial again. Where nobody listens the kernel refuses at once, and the dialler is told
   * that the member is gone; a cut link tells it nothing. As in the product, the dial is repeated at growing intervals, here up to
   * `dialsMax` times.
   */
  #redial(from: Endpoint, dead: Endpoint, tried: number): void {
    const { goneMs } = this.faults;
    if (goneMs === 0 || tried === dialsMax || !from.knows(dead.id)) return;
    this.world.after(this.#dialling.around(goneMs * (tried + 1)), from.process, "dial", () => {
      if (this.faults.goneMs === 0 || this.find(dead.id) !== undefined) return;
      if (!this.isCut(from.node, dead.node) && !this.isCut(dead.node, from.node)) {
        this.counts.goneTold += 1;
        from.onGone(dead.id);
      }
      this.#redial(from, dead, tried + 1);
    });
  }

  /**
   * The connections between two processes that live are reset and dials are refused, as a firewall does it that was told to: each is
   * told that the other is gone, and hears nothing of it.
   */
  reset(one: Endpoint, other: Endpoint): void {
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const) {
      this.cut(from.node, to.node);
      this.#link(`${from.id}>${to.id}`).connection += 1;
      if (!from.knows(to.id)) continue;
      this.world.within(from.process, "reset", () => {
        from.onUnreachable(to.id);
        from.onGone(to.id);
      });
    }
  }

  /** Ends a reset. This also ends any cut between the two nodes that has another cause. */
  reconnect(one: string, other: string): void {
    this.#cuts.delete(`${one}>${other}`);
    this.#cuts.delete(`${other}>${one}`);
  }

  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  /** Ends all cuts, resets and clogs. */
  heal(): void {
    this.#cuts.clear();
    for (const link of this.#links.values()) link.cloggedUntil = 0;
  }

  find(id: NodeId): Endpoint | undefined {
    return this.#endpoints.get(id);
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(`${from}>${to}`);
  }

  connects(from: Endpoint, to: Endpoint): boolean {
    return this.admits(from, to, this.#link(`${from.id}>${to.id}`).connection);
  }

  /** One way, for something that is not lost but may take long. */
  tripMs(): number {
    return this.#stream.around(this.faults.meanMs);
  }

  /** False when the link is full or nobody is there. */
  carry(from: Endpoint, envelope: Envelope): boolean {
    const { faults, counts } = this;
    this.onCarry(envelope);
    const target = this.find(envelope.to);
    const link = this.#link(`${envelope.from}>${envelope.to}`);
    counts.sent += 1;
    if (target === undefined || link.underWay >= faults.capacity) {
      counts.refused += 1;
      return false;
    }
    if (this.#stream.chance(faults.loss)) {
      counts.lost += 1;
      return true;
    }
    if (this.#stream.chance(faults.clogChance)) {
      counts.clogged += 1;
      link.cloggedUntil = this.world.now + this.#stream.around(faults.clogMs);
    }
    if (this.#cutting.chance(faults.cutChance)) {
      this.#cutShort(from, target, envelope, link);
      return true;
    }
    const bytes = encode(from.build, envelope);
    this.world.mixNumber(crc32(bytes));
    this.#depart(from, envelope, bytes, link);
    if (this.#stream.chance(faults.repeat)) {
      counts.repeated += 1;
      this.#depart(from, envelope, bytes, link);
    }
    return true;
  }

  /**
   * The frame arrives shorter than it was sent, or with a byte changed: the product's decoder has to refuse it, whereupon the
   * connection is closed and made again, and all that was under way on it is gone.
   */
  #cutShort(from: Endpoint, { build }: Endpoint, envelope: Envelope, link: Link): void {
    this.counts.cutShort += 1;
    const whole = encodeFrame(from.build, envelope);
    const bytes = this.#cutting.chance(0.5) ? whole.subarray(0, this.#cutting.below(whole.length)) : Buffer.from(whole);
    if (bytes.length === whole.length) {
      const at = this.#cutting.below(bytes.length);
      bytes[at] = (bytes[at] as number) ^ (1 + this.#cutting.below(255));
    }
    const decoded = build.decodeFrame(bytes, build.clusterMark(clusterId));
    hold(!decoded.ok, "a frame that was cut is refused", () => `${envelope.m.t} from ${from.id} with ${bytes.length} bytes`);
    link.connection += 1;
    this.world.record(
      from.node,
      `${envelope.m.t} to ${envelope.to} is cut short (${decoded.ok ? "" : decoded.why}): a new connection`,
    );
    this.world.after(this.tripMs(), from.process, "unreachable", () => from.onUnreachable(envelope.to));
  }

  /**
   * Carries a request or an answer that is no Raft message. `then` runs on arrival, unless it is lost, or the way is cut when it leaves or
   * when it arrives.
   */
  pass(from: string, to: string, chance: Stream, then: () => void): void {
    if (this.isCut(from, to) || chance.chance(this.faults.loss)) return;
    this.world.after(chance.around(this.faults.meanMs), null, "passes", () => {
      if (!this.isCut(from, to)) then();
    });
  }

  #link(key: string): Link {
    let link = this.#links.get(key);
    if (link === undefined) {
      link = { underWay: 0, connection: 0, cloggedUntil: 0 };
      this.#links.set(key, link);
    }
    return link;
  }

  /**
   * Puts one copy of a message on its link. It is lost if, when it arrives, the receiver is gone, the link is cut or the connection is new.
   */
  #depart(from: Endpoint, envelope: Envelope, bytes: Buffer, link: Link): void {
    const { to, m } = envelope;
    link.underWay += 1;
    const { connection } = link;
    const wait = Math.max(0, link.cloggedUntil - this.world.now) + this.tripMs();
    this.world.after(wait, null, m.t, () => {
      link.underWay -= 1;
      const target = this.find(to);
      if (target === undefined || link.connection !== connection || this.isCut(from.node, target.node)) {
        this.counts.lost += 1;
        return;
      }
      if (!this.connects(from, target)) return;
      const { build } = target;
      if (build !== from.build) checkFrame(from.build, build, envelope);
      const arrived = build.readMessage(new build.ByteReader(bytes), from.id, to);
      if (arrived === null) throw new Error(`a ${m.t} did not survive its own codec`);
      this.world.within(target.process, "arrives", () => {
        target.heardAt.set(from.id, this.world.now);
        this.onArrival(arrived);
        target.onRecv([arrived]);
      });
    });
  }
}

function encodeFrame(build: Build, envelope: Envelope): Buffer {
  const [frame] = build.encodeFrames({ cluster: build.clusterMark(clusterId), from: envelope.from, to: envelope.to }, [envelope]);
  return (frame as { readonly bytes: Buffer }).bytes;
}

function checkFrame(writer: Build, reader: Build, envelope: Envelope): void {
  const { ok } = reader.decodeFrame(encodeFrame(writer, envelope), reader.clusterMark(clusterId));
  hold(ok, "builds read each other's frames", () => `${reader.name} refuses a ${envelope.m.t} of ${writer.name}`);
}

function encode({ messageBytes, writeMessage, ByteWriter }: Build, { term, m }: Envelope): Buffer {
  const bytes = Buffer.alloc(messageBytes(m));
  writeMessage(new ByteWriter(bytes), term, m);
  return bytes;
}

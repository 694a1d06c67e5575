/**
 * One connection through the relay, the proxy behind a node's lasting addresses. Between two HTTP requests it can move to another instance,
 * unseen by the client. A side is a release, with its share of the traffic and its instances.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { HostPort } from "@aether/core/internal/kernel/address";
import type { Side } from "../table.ts";
import type { Outcome } from "./counters.ts";
import { HttpExchanges } from "./http-exchanges.ts";
import type { Targets } from "./targets.ts";

/** `connect`: the timeout for one instance. `search`: for finding any that accepts. `pause`: between two rounds of attempts. */
const timesMs = { connect: 2_000, search: 5_000, pause: 100 };
export const socketOptions = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };

export type Count = (workload: string, outcome: Outcome) => void;

export class Connection {
  readonly #client: Socket;
  readonly #targets: Targets;
  readonly #exchanges: HttpExchanges | undefined;
  readonly #count: Count;
  /** The workload of the connected instance. Answers are counted under its name. */
  #workload: string | undefined;
  /** `sides`: as they were when the instance was chosen. That array is replaced at every change, so `===` tells that there was none. */
  #upstream: { readonly socket: Socket; readonly instance: HostPort; readonly sides: readonly Side[] } | undefined;
  /** What the client has sent while an instance is dialled. It is undefined when no dial is under way. */
  #buffered: Buffer[] | undefined;

  /** It dials at once, because in some protocols the server speaks first. */
  constructor(client: Socket, targets: Targets, isHttp: boolean, count: Count) {
    this.#client = client;
    this.#targets = targets;
    this.#count = count;
    this.#exchanges = isHttp ? new HttpExchanges((status, ms) => this.#note({ status, ms })) : undefined;
    if (isHttp) targets.followers.add(this.#leaveIfUnlisted);
    targets.barFollowers.add(this.#endIfBarred);
    client.on("error", () => this.#upstream?.socket.destroy());
    client.on("close", () => {
      targets.followers.delete(this.#leaveIfUnlisted);
      targets.barFollowers.delete(this.#endIfBarred);
      this.#noteUnanswered("abandoned");
      this.#upstream?.socket.destroySoon();
    });
    client.on("data", (bytes: Buffer) => this.#fromClient(bytes));
    client.on("drain", () => this.#upstream?.socket.resume());
    client.on("end", () => void (this.#buffered === undefined && (this.#upstream?.socket ?? client).end()));
    void this.#dial([]);
  }

  #fromClient(bytes: Buffer): void {
    const next = this.#exchanges?.isIdle === true ? this.#nextInstance() : undefined;
    if (next !== undefined) this.#leave();
    this.#exchanges?.sent(bytes);
    if (this.#upstream?.socket.write(bytes) === true) return;
    this.#client.pause();
    if (this.#buffered !== undefined) this.#buffered.push(bytes);
    else if (this.#upstream === undefined) void this.#dial([bytes], next);
  }

  /** Where the next request goes, if not where the last one went. Shares count for each request, as at an entrance. */
  #nextInstance(): HostPort | undefined {
    const upstream = this.#upstream;
    const { sides } = this.#targets;
    if (upstream === undefined || (upstream.sides === sides && sides.length === 1)) return undefined;
    const side = this.#targets.pickSide();
    if (upstream.sides === sides && side?.instances.includes(upstream.instance) === true) return undefined;
    return this.#targets.pick(side);
  }

  /** Disconnects from an instance that is no longer listed, as soon as no request is under way. Kept-alive connections would delay its drain. */
  readonly #leaveIfUnlisted = (): void => {
    const upstream = this.#upstream;
    if (upstream === undefined || upstream.sides === this.#targets.sides || this.#exchanges?.isIdle !== true) return;
    if (!this.#targets.has(upstream.instance) && !this.#client.readableEnded) this.#leave();
  };

  /** Both ends are reset, so that the instance gets nothing of what is still on its way, and the client connects again. */
  readonly #endIfBarred = (): void => {
    if (this.#upstream === undefined || !this.#targets.isBarred(this.#upstream.instance)) return;
    reset(this.#upstream.socket);
    reset(this.#client);
  };

  #leave(): void {
    this.#upstream?.socket.destroy();
    this.#upstream = undefined;
    this.#workload = undefined;
    this.#client.resume();
  }

  #note(outcome: Outcome): void {
    if (this.#workload !== undefined) this.#count(this.#workload, outcome);
  }

  #noteUnanswered(outcome: Outcome): void {
    for (let left = this.#exchanges?.giveUp() ?? 0; left > 0; left--) this.#note(outcome);
  }

  async #dial(buffered: Buffer[], first?: HostPort): Promise<void> {
    this.#buffered = buffered;
    const until = performance.now() + timesMs.search;
    for (let instance = first ?? this.#targets.pick(); !this.#client.destroyed; instance = this.#targets.pick()) {
      const { sides } = this.#targets;
      if (instance !== undefined) {
        const socket = connect({ ...instance, ...socketOptions }).on("error", () => undefined);
        const timer = setTimeout(() => socket.destroy(new Error("it takes no connection")), timesMs.connect);
        const isOpen = await once(socket, "connect").then(Boolean, () => false);
        clearTimeout(timer);
        if (isOpen && !this.#targets.isBarred(instance)) return this.#join(socket, instance, sides);
        socket.destroy();
      }
      if (performance.now() > until) break;
      // A shunned instance has failed lately, and is picked only when no other is left. So pause before the next round.
      if (instance === undefined || this.#targets.isShunned(instance)) await sleep(timesMs.pause);
      if (instance !== undefined) this.#targets.shun(instance);
    }
    reset(this.#client);
  }

  #join(socket: Socket, instance: HostPort, sides: readonly Side[]): void {
    const client = this.#client;
    if (client.destroyed) return void socket.destroy();
    for (const bytes of this.#buffered ?? []) socket.write(bytes);
    this.#upstream = { socket, instance, sides };
    this.#buffered = undefined;
    this.#workload = sides.find(({ instances }) => instances.includes(instance))?.workload;
    const noteEnd = (): void => this.#noteUnanswered(client.readableEnded || client.destroyed ? "abandoned" : "dropped");
    socket.on("end", noteEnd).on("error", noteEnd);
    socket.on("data", (bytes: Buffer) => {
      this.#exchanges?.received(bytes);
      if (!client.write(bytes)) socket.pause();
      this.#leaveIfUnlisted();
    });
    socket.on("drain", () => client.resume());
    socket.on("end", () => client.end());
    socket.on("error", () => reset(client));
    if (client.readableEnded) socket.end();
    else client.resume();
    this.#leaveIfUnlisted();
  }
}

/** The client must not take a broken answer for a whole one. A socket that is being shut down cannot be reset. */
function reset(socket: Socket): void {
  if (socket.destroyed || socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}

/** Visitors of one service at every entrance: short requests on kept-alive connections, long ones, and websockets. None is repeated. */
import { once } from "node:events";
import { Agent, request, type IncomingMessage, type RequestOptions } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { WebSocket } from "ws";
import { hostOf, type Entrance } from "./site.ts";

export type Kind = "GET" | "POST" | "long" | "stream" | "websocket" | "browser";

/** One request or websocket. Times are `Date.now()`. */
export interface Exchange {
  readonly kind: Kind;
  readonly entrance: string;
  readonly began: number;
  readonly ended: number;
  /** WORKLOAD.SLOT, if the instance has named itself. */
  readonly instance?: string | undefined;
  /** The version that has answered, also with an error of its own. */
  readonly version?: number | undefined;
  /** Why the instance's whole answer did not arrive. */
  readonly lost?: string;
}

export interface Pace {
  /** Short requests, whether or not earlier ones have been answered. */
  readonly perSecond: number;
  /** How long a long request, a streamed answer and a websocket last. Each entrance has one of each at a time. */
  readonly longMs: number;
  /** Every fifth short request takes so long. That is then the 95th percentile, so a busy machine makes no release slow. */
  readonly tailMs?: number;
}

const answerMs = 30_000;
const lifeMs = 600_000;
const echoMs = 200;

/** Null: these are not the shop's words. */
export function readAnswer(body: string): Pick<Exchange, "version" | "instance"> | null {
  const found = /^shop (\d+) (?:from (\S+)|has failed)\n$/.exec(body);
  return found && { version: Number(found[1]), instance: found[2] };
}

export async function send(options: RequestOptions, body?: string): Promise<IncomingMessage> {
  const outgoing = request({ host: "127.0.0.1", signal: AbortSignal.timeout(answerMs), ...options });
  const [response] = await once(outgoing.on("error", () => undefined).end(body), "response");
  return response as IncomingMessage;
}

type Seen = { -readonly [K in "instance" | "version"]?: Exchange[K] };

export class Load {
  readonly exchanges: Exchange[] = [];
  readonly #agent = new Agent({ keepAlive: true, timeout: answerMs });
  readonly #host: string;
  readonly #open = new Set<Promise<void>>();
  readonly #loops: readonly Promise<void>[];
  #endsAt = performance.now() + lifeMs;

  constructor(service: string, entrances: readonly Entrance[], { perSecond, longMs, tailMs = 0 }: Pace) {
    this.#host = hostOf(service);
    this.#loops = entrances.flatMap((at) => [
      this.#paced(at, (1_000 * entrances.length) / perSecond, tailMs),
      this.#repeat(() => this.#ask("long", at, `/sleep/${longMs}`)),
      this.#repeat(() => this.#ask("stream", at, `/stream/${longMs}`)),
      this.#repeat(() => this.#record("websocket", at, (seen) => this.#chat(at, longMs, seen))),
    ]);
  }

  /** Waits for what is open. */
  async end(): Promise<readonly Exchange[]> {
    this.#endsAt = 0;
    await Promise.all(this.#loops);
    await Promise.all(this.#open);
    this.#agent.destroy();
    return this.exchanges;
  }

  async #paced(at: Entrance, gapMs: number, tailMs: number): Promise<void> {
    for (let count = 0, due = performance.now(); performance.now() < this.#endsAt; count++) {
      const path = `/sleep/${count % 5 === 0 ? tailMs : 0}`;
      const asked = this.#ask(count % 2 === 0 ? "GET" : "POST", at, tailMs === 0 ? "/" : path).then(
        () => void this.#open.delete(asked),
      );
      this.#open.add(asked);
      // After a stall it makes up for at most a second.
      due = Math.max(due + gapMs, performance.now() - 1_000);
      await sleep(Math.max(0, due - performance.now()));
    }
  }

  async #repeat(act: () => Promise<void>): Promise<void> {
    while (performance.now() < this.#endsAt) await Promise.all([act(), sleep(echoMs)]);
  }

  /** A proxy may send a GET again, which would hide a loss. So the long request is a POST. */
  #ask(kind: Kind, at: Entrance, path: string): Promise<void> {
    const isPost = kind === "POST" || kind === "long";
    const method = isPost ? "POST" : "GET";
    const body = isPost ? "basket=1" : undefined;
    return this.#record(kind, at, async (seen) => {
      const response = await send({ agent: this.#agent, port: at.port, method, path, headers: { host: this.#host } }, body);
      seen.instance = response.headers["x-instance"]?.toString();
      const answer = await text(response);
      const read = readAnswer(answer);
      if (read === null) throw new Error(`status ${response.statusCode}`);
      Object.assign(seen, read);
    });
  }

  async #chat(at: Entrance, longMs: number, seen: Seen): Promise<void> {
    const socket = new WebSocket(`ws://127.0.0.1:${at.port}/echo`, { headers: { host: this.#host } });
    const closed = new AbortController();
    socket.on("error", (error) => closed.abort(error)).on("close", () => closed.abort(new Error("closed")));
    socket.on("upgrade", ({ headers }) => (seen.instance = headers["x-instance"]?.toString()));
    const signal = AbortSignal.any([closed.signal, AbortSignal.timeout(longMs + answerMs)]);
    try {
      await once(socket, "open", { signal });
      for (let count = 0; count < longMs / echoMs; count++) {
        await sleep(echoMs, undefined, { signal });
        socket.send(String(count));
        const [echo] = await once(socket, "message", { signal });
        if (String(echo) !== String(count)) throw new Error("another echo");
      }
    } finally {
      socket.close();
    }
  }

  async #record(kind: Kind, { node }: Entrance, act: (seen: Seen) => Promise<void>): Promise<void> {
    const began = Date.now();
    const seen = {};
    const outcome = await act(seen).then(
      () => ({}),
      (error: Error) => ({ lost: (error.cause instanceof Error ? error.cause : error).message }),
    );
    this.exchanges.push({ kind, entrance: node, began, ended: Date.now(), ...seen, ...outcome });
  }
}

/** Passes queries for other domains to the node's own resolvers. It caches nothing. */
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { on, once } from "node:events";
import { connect, isIPv6 } from "node:net";
import { addressText, type HostPort } from "@aether/core/internal/kernel/address";
import { emptyAnswer, type Query } from "./respond.ts";
import { flags, framed, headerBytes, readMessages, rcodes, words } from "./wire.ts";

/** The next resolver is asked after `nextMs`, while the earlier ones may still answer. All are given up after `allMs`; glibc waits 5 s. */
const defaultTimes = { nextMs: 1_000, allMs: 4_500 };
/** Limits on open queries. Each query takes up to one socket for each resolver. */
const openMax = { tenant: 128, node: 512 };
const failures = new Set<number>([rcodes.SERVFAIL, rcodes.NOTIMP, rcodes.REFUSED]);

export class Forwarder {
  readonly #upstreams: () => readonly HostPort[];
  readonly #times: typeof defaultTimes;
  /** The number of open queries, by tenant. */
  readonly #open = new Map<string | null, number>();
  #openInAll = 0;
  /** The address of the last resolver that gave a good answer. It is asked first. */
  #preferred = "";

  constructor(upstreams: () => readonly HostPort[], times = defaultTimes) {
    this.#upstreams = upstreams;
    this.#times = times;
  }

  /** Returns an upstream resolver's answer under the id of the client's query, or else an error answer. Never rejects. */
  async forward(query: Query, tenant: string | null): Promise<Buffer> {
    const upstreams = this.#upstreams();
    const open = this.#open.get(tenant) ?? 0;
    if (upstreams.length === 0) return emptyAnswer(query, rcodes.REFUSED);
    if (open >= openMax.tenant || this.#openInAll >= openMax.node) return emptyAnswer(query, rcodes.SERVFAIL);
    this.#count(tenant, 1);
    const isPreferred = (upstream: HostPort): number => Number(addressText(upstream) === this.#preferred);
    const answer = await this.#race(
      query,
      upstreams.toSorted((a, b) => isPreferred(b) - isPreferred(a)),
    );
    this.#count(tenant, -1);
    return answer === null
      ? emptyAnswer(query, rcodes.SERVFAIL)
      : Buffer.concat([query.bytes.subarray(0, 2), answer.subarray(2)]);
  }

  /** Returns the first good answer, else the last failure that was answered, else null. */
  #race(query: Query, upstreams: readonly HostPort[]): Promise<Buffer | null> {
    const { promise, resolve } = Promise.withResolvers<Buffer | null>();
    const abort = new AbortController();
    const waiting = [...upstreams];
    let left = upstreams.length;
    let failure = null as Buffer | null;
    const askNext = async (): Promise<void> => {
      const upstream = waiting.shift();
      if (upstream === undefined) return;
      // An id that the workload cannot know keeps it from forging another's answer.
      const bytes = Buffer.concat([words(randomInt(2 ** 16)), query.bytes.subarray(2)]);
      const answer = await (query.transport === "udp" ? askByUdp : askByTcp)({ ...query, bytes }, upstream, abort.signal).catch(
        () => null,
      );
      if (abort.signal.aborted) return;
      if (answer !== null && !failures.has(answer.readUInt16BE(2) & flags.rcode)) {
        this.#preferred = addressText(upstream);
        return resolve(answer);
      }
      failure = answer ?? failure;
      return --left === 0 ? resolve(failure) : askNext();
    };
    const timers = [setInterval(() => void askNext(), this.#times.nextMs), setTimeout(() => resolve(failure), this.#times.allMs)];
    void askNext();
    return promise.finally(() => {
      timers.forEach(clearTimeout);
      abort.abort();
    });
  }

  #count(tenant: string | null, change: number): void {
    this.#open.set(tenant, (this.#open.get(tenant) ?? 0) + change);
    this.#openInAll += change;
  }
}

/** From a port of its own (RFC 5452). A connected socket takes packets of that server only, and learns when its port is closed. */
async function askByUdp(query: Query, { host, port }: HostPort, signal: AbortSignal): Promise<Buffer | null> {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4").on("error", () => undefined);
  try {
    socket.connect(port, host);
    await once(socket, "connect", { signal });
    socket.send(query.bytes);
    for await (const [answer] of on(socket, "message", { signal }) as AsyncIterable<[Buffer]>)
      if (isAnswerTo(query, answer)) return answer;
    return null;
  } finally {
    socket.close();
  }
}

async function askByTcp(query: Query, upstream: HostPort, signal: AbortSignal): Promise<Buffer | null> {
  const socket = connect({ ...upstream, signal });
  socket.write(framed(query.bytes));
  for await (const answer of readMessages(socket)) return isAnswerTo(query, answer) ? answer : null;
  return null;
}

/** Whether `answer` is a response with the query's id and question. Only an error may come without the question. */
function isAnswerTo({ bytes, question }: Query, answer: Buffer): boolean {
  if (
    answer.length < headerBytes ||
    answer.readUInt16BE(0) !== bytes.readUInt16BE(0) ||
    (answer.readUInt16BE(2) & flags.QR) === 0
  )
    return false;
  const asked = (message: Buffer): string => message.toString("latin1", headerBytes, question.end).toLowerCase();
  const hasQuestion = answer.readUInt16BE(4) !== 0;
  return hasQuestion ? asked(answer) === asked(bytes) : (answer.readUInt16BE(2) & flags.rcode) !== 0;
}

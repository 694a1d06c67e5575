/** The connections of volumes' migrations: those of a live migration between two nodes, and a pair of streams within one. */
import { once } from "node:events";
import { Socket } from "node:net";
import { duplexPair, type Duplex } from "node:stream";
import type { MoveEndpoint } from "@aether/core/internal/migration/volume/protocol";
import type { WebSocket } from "ws";
import type { MigrationLink } from "../../workloads/migration/ports.ts";
import {
  acceptThroughMembers,
  dialDirectly,
  dialThroughMembers,
  listenDirectly,
  parsePorts,
} from "../../workloads/migration/transport.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { Unreachable, type Move } from "./ports.ts";

export interface LinkPorts {
  /** The agent's private key. */
  readonly key: string;
  /** Without it volumes move only within the node. */
  readonly link?: MigrationLink | undefined;
  readonly address: () => Promise<string>;
}

const lineBytesMax = 4_096;
/** A connection is silent while the target computes checksums, and a host that has died sends no reset. */
const keepAliveMs = 20_000;
/** After a direct connection has failed, so long are members used without another try, which would cost 3 s each. */
const relayedMs = 60_000;

export class Links {
  readonly #ports: LinkPorts;
  readonly #listeners = new Map<string, { readonly take: (connection: Duplex) => void; readonly signal: AbortSignal }>();
  #unanswered = { endpoint: "", until: 0 };

  constructor(ports: LinkPorts) {
    this.#ports = ports;
  }

  async listen(move: Move, take: (connection: Duplex) => void, signal: AbortSignal): Promise<MoveEndpoint> {
    const listener = { take, signal };
    this.#listeners.set(move.id, listener);
    signal.addEventListener("abort", () => this.#listeners.get(move.id) === listener && this.#listeners.delete(move.id));
    if (move.source.node === move.target.node) return { host: "", port: 0 };
    const host = await this.#ports.address();
    const ports = parsePorts(process.env["AETHER_MIGRATION_PORTS"]);
    const pairing = this.#pairing(move, move.source.key);
    return { host, port: await listenDirectly(pairing, host, ports, (_purpose, connection) => take(connection), signal) };
  }

  accept(ws: WebSocket, migration: string): boolean {
    const listener = this.#listeners.get(migration);
    listener?.take(acceptThroughMembers(ws, listener.signal));
    return listener !== undefined;
  }

  /** The connection ends when `signal` aborts. */
  async dial(move: Move, signal: AbortSignal): Promise<Duplex> {
    const dialling = move.source.node === move.target.node ? this.#dialSelf(move, signal) : this.#dialOther(move, signal);
    return dialling.catch((error: unknown) => {
      throw new Unreachable(`${move.target.node} cannot be reached: ${reasonOf(error)}`);
    });
  }

  async #dialSelf({ id }: Move, signal: AbortSignal): Promise<Duplex> {
    const listener = this.#listeners.get(id);
    const [near, far] = duplexPair({ highWaterMark: 2 ** 20 });
    if (listener === undefined) throw new Error("it does not listen yet");
    for (const end of [near, far]) end.on("error", () => undefined).on("close", () => end.writableFinished || near.destroy());
    signal.addEventListener("abort", () => [near.destroy(), far.destroy()]);
    listener.take(far);
    return near;
  }

  async #dialOther(move: Move, signal: AbortSignal): Promise<Duplex> {
    const { id: migration, target } = move;
    const endpoint = target.endpoint;
    const name = `${migration} ${target.endpoint?.port}`;
    const isUnanswered = this.#unanswered.endpoint === name && performance.now() < this.#unanswered.until;
    if (endpoint !== null && endpoint.port !== 0 && !isUnanswered)
      try {
        const connection = await dialDirectly(this.#pairing(move, target.key), endpoint, "disk", signal);
        return connection instanceof Socket ? connection.setKeepAlive(true, keepAliveMs) : connection;
      } catch {
        signal.throwIfAborted();
        this.#unanswered = { endpoint: name, until: performance.now() + relayedMs };
      }
    return dialThroughMembers((path) => this.#link.dialMember(path), { t: "migration", migration, purpose: "disk" }, signal);
  }

  get #link(): MigrationLink {
    if (this.#ports.link === undefined) throw new Error("the agent has no connection to its cluster");
    return this.#ports.link;
  }

  #pairing({ id }: Move, peerKey: string) {
    return { migration: id, key: this.#ports.key, certificate: this.#link.certificate(), peerKey };
  }
}

export const writeLine = (connection: Duplex, message: object): void => void connection.write(`${JSON.stringify(message)}\n`);

/** What follows the line stays in the connection. */
export async function readLine(connection: Duplex, signal: AbortSignal): Promise<string> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  connection.once("close", end).once("end", end);
  try {
    for (let line = Buffer.alloc(0); line.length < lineBytesMax && !connection.destroyed;) {
      const bytes = connection.read() as Buffer | null;
      if (bytes === null) await once(connection, "readable", { signal: AbortSignal.any([signal, ended.signal]) });
      else line = Buffer.concat([line, bytes]);
      const at = line.indexOf("\n");
      if (at < 0) continue;
      if (at + 1 < line.length) connection.unshift(line.subarray(at + 1));
      return line.toString("utf8", 0, at);
    }
  } catch {
    signal.throwIfAborted();
  } finally {
    connection.off("close", end).off("end", end);
  }
  throw new Error("the connection broke off");
}

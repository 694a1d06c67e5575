/**
 * Limits the server's connections. Each is an open file, and a member exits when its log cannot open one. So clients get only what remains
 * after open files, other members and a reserve for the disk. When that is used up, the longest idle client is closed for a new one.
 */
import { readdirSync, statSync } from "node:fs";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { Role } from "@aether/core/internal/kernel/event";
import { readOpenFilesMax } from "../../base/process/usage.ts";

export interface ConnectionsOptions {
  /** The process's limit, which may be changed while it runs; null where the system does not tell. */
  readonly openFilesMax: () => number | null;
  /** What is open now, connections included. */
  readonly openFiles: () => number;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Told at most once a minute while there is no room. Must not throw. */
  readonly onFull: (facts: { readonly clients: number; readonly clients_max: number; readonly open_files_max: number }) => void;
}

/** Connections of all kinds at a time, however many files may be open. */
const connectionsMax = 4_096;
/** The open files that are kept in reserve for snapshots, backups and the databases' tables. */
const spareOf = (openFilesMax: number): number => Math.max(16, Math.floor(openFilesMax / 8));
/** The connections that are reserved for other members, each of which has five or six here. */
const membersMin = 12;
const clientsMin = 4;
/** Open files are counted again after so many connections, and after so long. */
const countedEvery = 8;
const countedMs = 500;
const warnEveryMs = 60_000;
/** How long a client for which there is no room may take to send a request, so that it can be told why it is refused. */
const lastWordMs = 2_000;

interface Client {
  /** Requests under way; a websocket is one for as long as it lives. */
  busy: number;
  since: number;
}

export class Connections {
  readonly #options: ConnectionsOptions;
  /** Connections whose TLS handshake is not finished, oldest first. */
  readonly #handshaking = new Set<Socket>();
  readonly #members = new Set<TLSSocket>();
  readonly #clients = new Map<TLSSocket, Client>();
  readonly #turnedAway = new WeakSet<object>();
  /** The most connections of all kinds, as last worked out from the limit of open files. */
  #max = connectionsMax;
  #countedAt = Number.NEGATIVE_INFINITY;
  #arrivals = 0;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
  }

  /** Clients that there is room for. */
  get clientsMax(): number {
    return Math.max(clientsMin, this.#max - Math.max(membersMin, this.#members.size));
  }

  /**
   * Called for each new TCP connection, before its handshake. Without room it closes an idle client, or else the oldest unfinished
   * handshake.
   */
  arrived(raw: Socket): void {
    this.#handshaking.add(raw);
    raw.once("close", () => this.#handshaking.delete(raw));
    this.#recount();
    if (this.#handshaking.size + this.#members.size + this.#clients.size <= this.#max) return;
    this.#reportFull();
    if (this.#endIdlest(null)) return;
    // A member finishes its handshake within milliseconds, so the oldest unfinished one is rarely a member's.
    const [oldest] = this.#handshaking;
    if (oldest === undefined) return;
    this.#handshaking.delete(oldest);
    oldest.destroy();
  }

  /** Called when the handshake is done and the certificate accepted. */
  greeted(socket: TLSSocket, role: Role): void {
    // Node keeps the TCP socket, which `arrived` was given, in this undocumented property.
    const raw = Reflect.get(socket, "_parent") as Socket | null | undefined;
    if (raw !== null && raw !== undefined) this.#handshaking.delete(raw);
    if (role === "member") {
      this.#members.add(socket);
      socket.once("close", () => this.#members.delete(socket));
      return;
    }
    this.#clients.set(socket, { busy: 0, since: this.#options.now() });
    socket.once("close", () => this.#clients.delete(socket));
    if (this.#clients.size <= this.clientsMax) return;
    this.#reportFull();
    if (this.#endIdlest(socket)) return;
    this.#turnedAway.add(socket);
    setTimeout(() => socket.destroy(), lastWordMs).unref();
  }

  /** Whether there was no room for this client. Its requests must be refused as `overloaded`. */
  isTurnedAway(socket: object): boolean {
    return this.#turnedAway.has(socket);
  }

  /** Marks the client as busy, so that it is not closed to make room, until the returned function is called. */
  uses(socket: object): () => void {
    const client = this.#clients.get(socket as TLSSocket);
    if (client === undefined) return () => undefined;
    client.busy += 1;
    return () => {
      client.busy -= 1;
      client.since = this.#options.now();
    };
  }

  /** Closes the client that has been idle longest, but for `except`; false when all are in use. */
  #endIdlest(except: TLSSocket | null): boolean {
    let found: { readonly socket: TLSSocket; readonly since: number } | null = null;
    for (const [socket, { busy, since }] of this.#clients) {
      if (busy === 0 && socket !== except && (found === null || since < found.since)) found = { socket, since };
    }
    if (found === null) return false;
    this.#clients.delete(found.socket);
    found.socket.destroy();
    return true;
  }

  #recount(): void {
    const { openFiles, now } = this.#options;
    this.#arrivals += 1;
    if (this.#arrivals < countedEvery && now() - this.#countedAt < countedMs) return;
    this.#arrivals = 0;
    this.#countedAt = now();
    const openFilesMax = this.#options.openFilesMax();
    if (openFilesMax === null) return;
    const others = openFiles() - this.#handshaking.size - this.#members.size - this.#clients.size;
    this.#max = Math.min(connectionsMax, Math.max(membersMin + clientsMin, openFilesMax - others - spareOf(openFilesMax)));
  }

  #reportFull(): void {
    const { now, onFull, openFilesMax } = this.#options;
    if (now() - this.#warnedAt < warnEveryMs) return;
    this.#warnedAt = now();
    onFull({ clients: this.#clients.size, clients_max: this.clientsMax, open_files_max: openFilesMax() ?? 0 });
  }
}

/** The limiter for this process's own open files. */
export const ownConnections = (onFull: ConnectionsOptions["onFull"]): Connections =>
  new Connections({
    openFilesMax: readOpenFilesMax,
    openFiles: countOpenFiles,
    now: () => performance.now(),
    onFull,
  });

/** Counting needs a free file descriptor itself, so a failure means that all are in use. */
function countOpenFiles(): number {
  try {
    // Since Linux 6.2 the size is the count. Listing the sockets of thousands of agents takes milliseconds.
    return statSync("/proc/self/fd").size || readdirSync("/proc/self/fd").length;
  } catch {
    return Number.MAX_SAFE_INTEGER;
  }
}

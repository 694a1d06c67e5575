/** Frames and helpers for one hop of a stream (logs, exec, a copy): one of the websockets between its ends (docs/internals/cluster.md). */
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { WebSocket } from "ws";
import { parseJson } from "@aether/core/internal/kernel/json";

export interface LogPosition {
  readonly file: string;
  readonly offset: number;
}

export type StreamFrame =
  | { readonly t: "opened" }
  | { readonly t: "credit"; readonly channel: number; readonly bytes: number }
  | { readonly t: "resize"; readonly columns: number; readonly rows: number }
  | ({ readonly t: "position" } & LogPosition)
  | { readonly t: "copied"; readonly afterMs: number; readonly bytes: number }
  | { readonly t: "exit"; readonly code: number }
  | ({ readonly t: "fault" } & Omit<Rejection, "rejected">);

/** A migration has one connection for `control`, one for `memory`, one `disk` for each mirror, and `checksums` if it is verified. */
export const migrationPurposes = ["control", "memory", "disk", "checksums", "snapshots"] as const;

/** The first frame of such a connection, from the source to the member and from there to the target. */
export interface MigrationOrder {
  readonly t: "migration";
  readonly migration: string;
  readonly purpose: (typeof migrationPurposes)[number];
}

export const ticketPath = "/v1/agent/streams/";
/** Where the source of a migration asks its member for a connection to the target. */
export const migrationPath = "/v1/agent/migration";
export const hopOptions = { perMessageDeflate: false, maxPayload: 256 * 1024 };

const pingMs = 10_000;
const silentPingsMax = 3;

/** Closes an open websocket when it fails or its peer falls silent. */
export function keepAlive(ws: WebSocket): WebSocket {
  let silent = 0;
  const heard = (): void => void (silent = 0);
  const timer = setInterval(() => (++silent > silentPingsMax ? ws.terminate() : ws.ping()), pingMs).unref();
  ws.on("message", heard).on("ping", heard).on("pong", heard);
  return ws.on("error", () => ws.terminate()).once("close", () => clearInterval(timer));
}

/** Only JSON's syntax is checked. */
export const parseFrame = (data: Buffer): unknown => parseJson(data.toString()) ?? null;

/** Null when none comes in time. */
export function firstFrame(ws: WebSocket, withinMs: number): Promise<unknown> {
  const { promise, resolve } = Promise.withResolvers();
  const timer = setTimeout(() => resolve(null), withinMs).unref();
  ws.once("message", (data: Buffer) => resolve(parseFrame(data))).once("close", () => resolve(null));
  return promise.finally(() => clearTimeout(timer));
}

export function endWithFault(ws: WebSocket, { reason, message, hint }: Rejection): void {
  ws.send(JSON.stringify({ t: "fault", reason, message, hint } satisfies StreamFrame));
  ws.close();
}

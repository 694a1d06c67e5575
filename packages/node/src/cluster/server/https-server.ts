/**
 * The one HTTPS server of a node: API, command streams and peers share a port. Who is there is settled from the
 * certificate at the handshake, before a byte of HTTP is parsed; who may do what is in route-policy.ts.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { PeerIdentity } from "../../base/pki/certificate-identity.ts";
import { guardServer, identityOf } from "../../base/pki/guard.ts";
import { serverTls, watchMaterial, type TlsMaterial } from "../../base/pki/tls.ts";
import { authorize, type Matched } from "./route-policy.ts";
import { ownConnections, type Connections } from "./connections.ts";
import { plainAddress } from "../../base/http/plain-address.ts";
import { refuseUpgrade, sendProblem } from "../../base/http/problem.ts";
import type { Rights } from "@aether/core/internal/kernel/access-rights";
import { scopedRouteRefusal } from "./scoped-routes.ts";

export interface HttpsServerOptions {
  readonly host: string;
  readonly port: number;
  /** It may change: each new connection gets the certificate and CAs of that moment. */
  readonly tls: TlsMaterial;
  /** Why a certificate of this cluster is refused all the same, or null. Default: none is. */
  readonly checkAccess?: (who: PeerIdentity, address: string) => Rejection | null;
  /** Default: nobody has a scope. */
  readonly rightsOf?: (who: Identity) => Rights;
  readonly clusterId: string;
  /** Default: as many as the process's open files allow. */
  readonly connections?: Connections;
  /** A connection or request that was turned away. */
  readonly onRefused: (what: string, identity: string, address: string) => void;
  readonly onRequest: (req: IncomingMessage, res: ServerResponse, call: Call) => void;
  readonly onUpgrade: (req: IncomingMessage, socket: Duplex, head: Buffer, call: Call) => void;
}

/** A request that the route policy has admitted. */
export interface Call extends Matched {
  readonly caller: Identity;
  readonly url: URL;
  readonly address: string;
  /** For a caller who may make only some requests of the route. It is asked once the request is decoded, before the handler. */
  readonly validate?: (request: { readonly params: unknown; readonly payload: unknown }) => Rejection | null;
}

export interface HttpsServer {
  readonly port: number;
  /** Ends the open connections whose holders `checkAccess` now refuses, as after a revocation. */
  closeRefused(): void;
  /** Stops listening and ends every connection. */
  close(): Promise<void>;
}

const headersTimeoutMs = 10_000;
const requestTimeoutMs = 30_000;
const idleTimeoutMs = 30_000;
/** How long somebody who is refused may take to ask, and to read why. */
const refusedMs = 2_000;
const headerBytesMax = 16 * 1024;

/** Listens. Rejects when the address cannot be had. */
export async function openHttpsServer(options: HttpsServerOptions): Promise<HttpsServer> {
  const o = { ...options, connections: options.connections ?? ownConnections(() => undefined) };
  const server = createServer({
    ...serverTls(o.tls),
    maxHeaderSize: headerBytesMax,
    headersTimeout: headersTimeoutMs,
    requestTimeout: requestTimeoutMs,
    keepAliveTimeout: idleTimeoutMs,
    connectionsCheckingInterval: 5_000,
  });
  const hasChanged = watchMaterial(o.tls);
  server.prependListener("connection", () => hasChanged() && server.setSecureContext(serverTls(o.tls)));
  const sockets = new Set<TLSSocket>();
  server.on("secureConnection", (socket: TLSSocket) => {
    o.connections.greeted(socket, identityOf(socket).role);
    sockets.add(socket);
    o.tls.connections?.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  guardServer(server, {
    clusterId: o.clusterId,
    // Revocations are checked in `admitConnection` instead, which can tell the person why.
    isRevoked: () => false,
    admits: (who, socket) => admitConnection(o, who, socket),
    onRefused: (r) => o.onRefused(`connect: ${r.why}`, "", plainAddress(r.address)),
  });
  // A connection that is still in its handshake would hold up the close, and with it a member's restart.
  const rawSockets = new Set<Socket>();
  server.on("connection", (raw: Socket) => {
    rawSockets.add(raw);
    raw.once("close", () => rawSockets.delete(raw));
    o.connections.arrived(raw);
  });
  server.on("clientError", (_error, socket) => socket.destroy());
  server.on("request", (req, res) => {
    res.once("close", o.connections.uses(req.socket));
    admit(o, req, (call) => o.onRequest(req, res, call), refuserOf(res));
  });
  server.on("upgrade", (req, socket, head) => {
    socket.on("error", () => socket.destroy());
    // A websocket counts as busy for as long as it lives, so this use is never ended.
    o.connections.uses(req.socket);
    admit(
      o,
      req,
      (call) => o.onUpgrade(req, socket, head, call),
      (r) => refuseUpgrade(socket, r),
    );
  });
  await new Promise<void>((resolve, fail) => {
    server.once("error", fail);
    server.listen({ host: o.host, port: o.port }, () => {
      server.off("error", fail);
      resolve();
    });
  });
  return {
    port: (server.address() as AddressInfo).port,
    closeRefused: () => {
      for (const socket of sockets) if (o.checkAccess?.(identityOf(socket), plainAddress(socket.remoteAddress))) socket.destroy();
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of [...sockets, ...rawSockets]) socket.destroy();
      }),
  };
}

/** Returns whether the connection may speak HTTP. A refused person is told why, whatever they send: none of it is parsed. */
function admitConnection(o: HttpsServerOptions, who: PeerIdentity, socket: TLSSocket): boolean {
  const address = plainAddress(socket.remoteAddress);
  const refusal = o.checkAccess?.(who, address) ?? null;
  if (refusal === null) return true;
  o.onRefused(refusal.reason === "forbidden" ? "connect: address" : "connect: revoked", `${who.role}:${who.name}`, address);
  socket.on("error", () => socket.destroy());
  socket.once("data", () => refuseUpgrade(socket, refusal));
  setTimeout(() => socket.destroy(), refusedMs).unref();
  return false;
}

type Refuser = (r: ReturnType<typeof reject>, headers?: Record<string, string>) => void;

/** Calls `enter` for a request that there is room for and that the route policy allows, and otherwise `refuse`. */
function admit(
  o: HttpsServerOptions & { readonly connections: Connections },
  req: IncomingMessage,
  enter: (call: Call) => void,
  refuse: Refuser,
): void {
  if (o.connections.isTurnedAway(req.socket)) {
    const message = `this member has ${o.connections.clientsMax} connections of clients, all in use, and takes no more`;
    return refuse(reject("overloaded", message, "ask another member, or close connections that are not needed"));
  }
  const { name, role } = identityOf(req.socket);
  const call = admitCaller(req, { name, role }, o.onRefused, o.rightsOf?.({ name, role }));
  if ("rejected" in call) refuse(call, call.allow === undefined ? undefined : { allow: call.allow });
  else enter(call);
}

/** Applies the route policy to a request whose caller is known. `allow`: the methods that its path takes. */
export function admitCaller(
  req: IncomingMessage,
  caller: Identity,
  onRefused: HttpsServerOptions["onRefused"],
  { scope, proposes }: Rights = {},
): Call | (Rejection & { readonly allow?: string }) {
  const url = parseUrl(req.url ?? "/");
  if (url === null) return reject("invalid", "the request's path is not a path", "");
  const method = req.method ?? "GET";
  const address = plainAddress(req.socket.remoteAddress);
  const verdict = authorize(caller.role, method, url.pathname, tenantOf(caller));
  if (scope !== undefined && "route" in verdict) {
    const refusal = scopedRouteRefusal(scope, verdict.route, url);
    if (refusal !== null) {
      onRefused(`${method} ${verdict.route.path}`, `${caller.role}:${caller.name}`, address);
      return refusal;
    }
  }
  if (verdict.kind === "open") return { caller, url, route: verdict.route, address };
  if (verdict.kind === "noSuchPath") return reject("not_found", `there is nothing at ${url.pathname}`, "see /openapi.json");
  if (verdict.kind === "noSuchMethod") {
    const allow = verdict.allowed.join(", ");
    return { ...reject("invalid", `${method} is not possible on ${url.pathname}`, `it takes ${allow}`), allow };
  }
  onRefused(`${method} ${verdict.route.path}`, `${caller.role}:${caller.name}`, address);
  if (tenantOf(caller) !== undefined && verdict.route.tenants === undefined)
    return reject(
      "forbidden",
      `the people of tenant ${tenantOf(caller)} may not ${method} ${url.pathname}`,
      "ask an operator of the cluster",
    );
  if (proposes === true)
    return reject(
      "forbidden",
      `${caller.name} may only read and propose, and may not ${method} ${url.pathname}`,
      "ask an operator, or propose a file: aether proposal create FILE --reason TEXT",
    );
  const who = `a certificate of role ${caller.role}`;
  const hint = `it takes one of role ${verdict.route.roles.join(" or ")}${verdict.route.roles.includes("operator") ? ": ask an operator" : ""}`;
  return reject("forbidden", `${who} may not ${method} ${url.pathname}`, hint);
}

function parseUrl(raw: string): URL | null {
  try {
    return new URL(raw, "https://node");
  } catch {
    return null;
  }
}

const refuserOf =
  (res: ServerResponse): Refuser =>
  (r, headers) =>
    sendProblem(res, r, undefined, { connection: "close", ...headers });

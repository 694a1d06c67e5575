/**
 * A member's two ways in for browsers: a port of their own, and tunnels through the API's port. A link is a one-time code from `aether
 * dashboard`, which a browser turns into a session. A `direct` one is for the browsers' own port.
 */
import { once } from "node:events";
import { createServer as createHttpServer, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { dashboardOriginOf, dashboardPortOf } from "@aether/core/internal/identity/dashboard-login/protocol";
import { dashboards } from "@aether/core/internal/identity/dashboard-login/state";
import { isLoopback, parseAddress, type HostPort } from "@aether/core/internal/kernel/address";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { providerOf } from "@aether/core/internal/identity/login/provider";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { WebSocketServer } from "ws";
import { hopOptions, keepAlive } from "../../agent/workloads/streams/hop.ts";
import { tunnelStream } from "../../cluster/client/tunnel-stream.ts";
import { plainAddress } from "../../base/http/plain-address.ts";
import { TenantShares } from "../../base/http/tenant-shares.ts";
import { serverTls, watchMaterial, type TlsMaterial } from "../../base/pki/tls.ts";
import type { Log } from "../../base/process/log.ts";
import { readOpenFilesMax } from "../../base/process/usage.ts";
import type { SocketRequest } from "../../cluster/server/handler.ts";
import { Sessions, type SessionParts } from "./sessions.ts";
import { Site, type SiteParts } from "./site.ts";
import { sharedTimer } from "../../host/shared-timer.ts";
import { shareKeyOf } from "@aether/core/internal/identity/scope/rights";

export interface DashboardParts extends SessionParts, Omit<SiteParts, "sessions" | "onError"> {
  /** Of the member's API. */
  readonly listen: HostPort;
  readonly advertise: string;
  readonly tls: TlsMaterial;
  readonly log: Log;
  /** At the browsers' port. Default: every one. */
  readonly admitsAddress?: (address: string) => boolean;
}

const connectionsMax = 512;
const checkMs = 1_000;
const limits = {
  maxHeaderSize: 16 * 1024,
  headersTimeout: 10_000,
  requestTimeout: 30_000,
  keepAliveTimeout: 30_000,
  connectionsCheckingInterval: 5_000,
};

export class DashboardService {
  readonly sessions: Sessions;
  readonly #parts: DashboardParts;
  readonly #site: Site;
  /** The loopback host on which plain HTTP is served; null for a member that others reach over a network. */
  readonly #loopback: string | null;
  readonly #websockets = new WebSocketServer({ ...hopOptions, noServer: true });
  readonly #tunnelled = createHttpServer(limits);
  readonly #tenantsTunnels = new TenantShares("tunnels to the dashboard", { each: 128, all: connectionsMax - 128 });
  readonly #stopChecks: () => void;
  /** Closes the browsers' port. It is null while that port is not open. */
  #close: (() => void) | null = null;
  #fault: string | null = null;
  /** A chain of promises, so that the port is opened or closed by one call at a time. */
  #portChanges: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(parts: DashboardParts) {
    this.#parts = parts;
    const host = parseAddress(parts.advertise)?.host ?? "";
    this.#loopback = isLoopback(host) ? host : null;
    this.sessions = new Sessions(parts);
    this.#site = new Site({
      ...parts,
      sessions: this.sessions,
      onError: (error) => parts.log.warn("dashboard-failed", { why: String(error) }),
    });
    this.#site.serve(this.#tunnelled, { scheme: "http", origins: () => [] });
    this.#stopChecks = sharedTimer.every(checkMs, () => void this.place());
    void this.place();
  }

  /**
   * Opens the port while a link, a session or logins on the page need it, and closes it otherwise. Returns its origin if it is open, or why it
   * failed to open.
   */
  async place(): Promise<{ readonly origin: string | null; readonly fault: string | null }> {
    await (this.#portChanges = this.#portChanges.then(() => this.#openOrClosePort()));
    return { origin: this.#close === null ? null : dashboardOriginOf(this.#parts.advertise), fault: this.#fault };
  }

  /**
   * Serves the dashboard's HTTP inside a websocket on the API's port. The caller's certificate only opens the tunnel: what comes through it
   * needs a session like any other request of a browser.
   */
  tunnel({ req, socket, head, call }: SocketRequest): Rejection | void {
    if (this.#websockets.clients.size >= connectionsMax)
      return reject("too_many", `this member has ${connectionsMax} tunnels to the dashboard`, "ask another member");
    const tenant = shareKeyOf(this.#parts.store.world, call.caller);
    const refusal = tenant === undefined ? null : this.#tenantsTunnels.takeUntilClose(tenant, socket);
    if (refusal !== null) return refusal;
    this.#websockets.handleUpgrade(req, socket, head, (ws) => {
      this.#tunnelled.emit("connection", Object.assign(tunnelStream(keepAlive(ws)), { remoteAddress: call.address }));
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#stopChecks();
    for (const ws of this.#websockets.clients) ws.terminate();
    void this.place();
  }

  /** A port on loopback stays open, so that a page whose session has ended can say what to do. */
  async #openOrClosePort(): Promise<void> {
    const { world } = this.#parts.store;
    const isNeeded = (): boolean =>
      providerOf(world)?.dashboard === true ||
      (this.#loopback === null
        ? world.by(dashboards, "is", "direct").some((stored) => this.sessions.isLive(stored))
        : this.#close !== null || world.count(dashboards) > 0);
    if (this.#stopped || !isNeeded()) {
      this.#close?.();
      this.#close = null;
      this.#fault = null;
    } else if (this.#close === null) await this.#listen();
  }

  /** A port that is taken is logged and kept as the fault. The member goes on running. */
  async #listen(): Promise<void> {
    const { listen, log, store } = this.#parts;
    const port = dashboardPortOf(listen.port);
    const scheme = this.#loopback === null ? "https" : "http";
    const origins = (): string[] =>
      joinedMembers(store.world)
        .flatMap(({ address }) => dashboardOriginOf(address) ?? [])
        .filter((origin) => origin.startsWith(`${scheme}:`));
    try {
      const server = scheme === "http" ? createHttpServer(limits) : this.#secureServer();
      const sockets = new Set<Duplex>();
      server.on("connection", (socket: Socket) => {
        sockets.add(socket.once("close", () => sockets.delete(socket)));
        if (this.#parts.admitsAddress?.(plainAddress(socket.remoteAddress)) === false) socket.destroy();
      });
      // Browsers may take a sixteenth of the process's open files at most.
      server.maxConnections = Math.min(connectionsMax, Math.floor((readOpenFilesMax() ?? Infinity) / 16));
      this.#site.serve(server, { scheme, origins });
      await once(server.listen({ host: this.#loopback ?? listen.host, port }), "listening");
      server.on("error", ({ message }) => log.warn("dashboard-failed", { why: message }));
      this.#close = () => {
        server.close();
        for (const socket of sockets) socket.destroy();
      };
      this.#fault = null;
      log.info("listening-for-browsers", { port });
    } catch (error) {
      const why = `cannot listen for browsers on port ${port}: ${errorText(error)}`;
      if (why !== this.#fault)
        log.warn("dashboard-port-closed", { why, next: "free the port, or use aether dashboard --forward" });
      this.#fault = why;
    }
  }

  /** It asks for no certificate: browsers would ask their users to choose one. */
  #secureServer(): Server {
    const { tls } = this.#parts;
    const server = createHttpsServer({ ...limits, ...serverTls(tls), requestCert: false, rejectUnauthorized: false });
    const hasChanged = watchMaterial(tls);
    return server.prependListener("connection", () => hasChanged() && server.setSecureContext(serverTls(tls)));
  }
}

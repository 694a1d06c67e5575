/** The process of the built-in proxy. It runs in the proxy's folder, and does what its control socket is told. */
import { once } from "node:events";
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type Server as HttpServer,
  type ServerResponse,
} from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { createServer, type ListenOptions, type Server, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { createSecureContext, type SecureContext } from "node:tls";
import { defaultLimits, limitsOf, type Limits } from "@aether/core/internal/delivery/ingress/limits";
import { usesHttp2 } from "@aether/core/internal/delivery/routing/features";
import { wildcardOver } from "@aether/core/internal/delivery/routing/plan";
import { proxyLevel } from "../../../old-data/helper-marks.ts";
import { reasonOf } from "../../../workloads/tasks/record.ts";
import { ipv6Faults, ipv6Socket, listenFault } from "../../../helper-process/free-port.ts";
import { normalPem } from "../pem.ts";
import type { ProxyTable } from "../ports.ts";
import { controlSocket, type Order } from "./client.ts";
import { answer, answerRaw, clientAddress, forwardConnection, forwardRequest, forwardUpgrade, hasBody } from "./forward.ts";
import { noHttp2, Router, type Destination, type OwnAnswer } from "./router.ts";
import { answerUnparsed } from "./unparsed.ts";

const connectionsMax = 50_000;
const httpOptions = {
  // How often Node checks for headers that are late.
  connectionsCheckingInterval: 500,
  requestTimeout: 0,
  noDelay: true,
  // Upgrades with a body or to h2c are ignored (RFC 9110, 7.8). A tunnel of HTTP/2 would carry requests past the routes.
  shouldUpgradeCallback: (request: IncomingMessage) => !hasBody(request) && !/\bh2c\b/i.test(request.headers.upgrade ?? ""),
};

/** Resolves when it was told to finish, and its last connection has ended. */
export async function serveBuiltinProxy(): Promise<void> {
  const proxy = new BuiltinServer();
  const control = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => undefined);
    // Reading to the end would otherwise destroy the socket before the answer.
    void text(socket.iterator({ destroyOnReturn: false }))
      .then(async (line) => ({ result: await proxy.obey(JSON.parse(line) as Order) }))
      .catch((error: unknown) => ({ fault: reasonOf(error) }))
      .then((reply) => socket.end(JSON.stringify(reply)));
  });
  control.listen(controlSocket);
  await proxy.finished.promise;
}

class BuiltinServer {
  readonly finished = Promise.withResolvers<unknown>();
  readonly #router = new Router();
  /** By port. */
  readonly #listeners = new Map<number, Server>();
  readonly #ipv6Listeners = new Map<number, Server>();
  /** The TLS contexts, by host. */
  readonly #contexts = new Map<string, { readonly pem: string; readonly context: SecureContext }>();
  /** The HTTP and HTTPS servers, whose limits follow the settings. */
  readonly #web = new Set<HttpServer>();
  #limits: Limits = defaultLimits;

  obey(order: Order): unknown {
    // The feature level of the tables that this proxy understands. A proxy outlives upgrades, so a newer agent asks for it.
    if (order.t === "level") return proxyLevel;
    if (order.t === "apply") return this.#apply(order.table);
    if (order.t === "draining") return this.#router.draining();
    if (order.t === "cut") return this.#router.cut(order.cut);
    if (order.t === "traffic") return this.#router.traffic(order.routings);
    if (order.t !== "finish") throw new Error("this proxy does not know the order");
    this.finished.resolve(
      Promise.all([...this.#listeners.values(), ...this.#ipv6Listeners.values()].map((server) => once(server.close(), "close"))),
    );
    return null;
  }

  /**
   * Returns the faults: the parts of the table that it could not carry out. Only an HTTP or HTTPS port that cannot be opened makes it throw.
   */
  async #apply(table: ProxyTable): Promise<readonly string[]> {
    const { address, httpPort, httpsPort } = table.settings;
    this.#router.apply(table);
    this.#limits = limitsOf(table.settings);
    for (const server of this.#web) this.#limit(server);
    const faults = this.#takeCertificates(table.certificates);
    for (const [id, routing] of Object.entries(table.routings))
      if (usesHttp2(routing)) faults.push(`${id}: ${noHttp2}; install HAProxy`);
    const wanted = [httpPort, httpsPort, ...this.#router.ports];
    for (const listeners of [this.#listeners, this.#ipv6Listeners])
      for (const [port, server] of listeners) if (!wanted.includes(port) && listeners.delete(port)) server.close();
    for (const port of wanted) {
      const error = await this.#listen(this.#listeners, { host: address, port }, table.settings);
      if (error !== null && (port === httpPort || port === httpsPort))
        throw new Error(listenFault(address, port, error), { cause: error });
      if (error !== null) faults.push(listenFault(address, port, error));
      else if (table.settings.ipv6 === true) {
        const ipv6Error = await this.#listen(this.#ipv6Listeners, { ...ipv6Socket, port }, table.settings);
        if (ipv6Error !== null) faults.push(...ipv6Faults(port, ipv6Error));
      }
    }
    return faults;
  }

  /** Adds a listener, unless the port has one. Resolves with the error if it cannot. */
  async #listen(
    listeners: Map<number, Server>,
    options: ListenOptions & { readonly port: number },
    { httpPort, httpsPort }: ProxyTable["settings"],
  ): Promise<Error | null> {
    const { port } = options;
    if (listeners.has(port)) return null;
    const web = port === httpPort || port === httpsPort ? this.#webServer(port === httpsPort) : undefined;
    const server = web ?? this.#tcpServer(port);
    server.maxConnections = connectionsMax;
    try {
      await once(server.listen({ ...options, backlog: 4_096 }), "listening");
    } catch (error) {
      return error as Error;
    }
    // A failure to accept, as at the limit of open files, costs that connection only.
    server.on("error", () => undefined);
    listeners.set(port, server);
    if (web !== undefined) this.#web.add(web);
    return null;
  }

  /** Returns the faults. A host keeps the certificate that it has if the new one is null or cannot be read. */
  #takeCertificates(certificates: ProxyTable["certificates"]): string[] {
    for (const host of this.#contexts.keys()) if (!Object.hasOwn(certificates, host)) this.#contexts.delete(host);
    return Object.entries(certificates).flatMap(([host, pem]) => {
      if (pem === null || this.#contexts.get(host)?.pem === pem) return [];
      try {
        const parsed = normalPem(pem);
        if ("fault" in parsed) throw new Error(parsed.fault);
        this.#contexts.set(host, { pem, context: createSecureContext({ cert: parsed.chain, key: parsed.key }) });
        return [];
      } catch (error) {
        return [`the certificate of ${host}: ${reasonOf(error)}`];
      }
    });
  }

  #contextOf = (name: string): SecureContext | undefined =>
    (this.#contexts.get(name) ?? this.#contexts.get(wildcardOver(name)))?.context;

  /** Sets the limits. They apply to new connections only. */
  #limit(server: HttpServer): void {
    const { headerBytes, headerMs, keepAliveMs, silenceMs, queueMs } = this.#limits;
    Object.assign(server, { maxHeaderSize: headerBytes, headersTimeout: headerMs, keepAliveTimeout: keepAliveMs });
    server.setTimeout(silenceMs + queueMs);
  }

  #refuse(error: Error, client: Socket, isAnswering: boolean): void {
    if (client.writable && !isAnswering) answerRaw(client, answerUnparsed(error, this.#limits));
    else if (!client.writableEnded) client.destroy();
  }

  #webServer(isSecure: boolean): HttpServer {
    const server = isSecure
      ? createHttpsServer({
          ...httpOptions,
          SNICallback: (name, use) => use(null, this.#contextOf(name.toLowerCase())),
        })
      : createHttpServer(httpOptions);
    this.#limit(server);
    // The newest response of each socket, so that `#refuse` does not write into the middle of one.
    const answers = new WeakMap<object, ServerResponse>();
    const serve = (request: IncomingMessage, response: ServerResponse): void => {
      answers.set(request.socket, response);
      this.#route(request, (found) => ("pool" in found ? forwardRequest(request, response, found) : answer(response, found)));
    };
    server.on("request", serve).on("checkContinue", serve);
    server.on("clientError", (error, client) =>
      this.#refuse(error, client as Socket, answers.get(client)?.writableFinished === false),
    );
    return server.on("upgrade", (request: IncomingMessage, client: Socket, head: Buffer) => {
      client.on("error", () => undefined);
      this.#route(request, (found) =>
        "pool" in found ? forwardUpgrade(request, client, head, found) : answerRaw(client, found),
      );
    });
  }

  #route(request: IncomingMessage, use: (found: Destination | OwnAnswer) => void): void {
    route(request.socket, () => this.#router.ofRequest(request), use);
  }

  #tcpServer(port: number): Server {
    return createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
      client.on("error", () => undefined);
      route(
        client,
        () => this.#router.ofConnection(port, clientAddress(client)),
        (found) => ("pool" in found ? forwardConnection(client, found) : client.destroy()),
      );
    });
  }
}

/** What had to wait is routed again, because the routes may have changed meanwhile. */
function route(client: Socket, find: () => Destination | OwnAnswer, use: (found: Destination | OwnAnswer) => void): void {
  const found = find();
  if ("pool" in found || found.afterWait === undefined) return use(found);
  void found.afterWait.then((refusal) => {
    if (client.destroyed) return undefined;
    return refusal === undefined ? route(client, find, use) : use(refusal);
  });
}

/** An instance of a service for the tests of proxies, and a client. All on loopback. */
import { once } from "node:events";
import {
  createServer,
  request,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestOptions,
  type ServerResponse,
} from "node:http";
import { createServer as createTcpServer, type AddressInfo, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { WebSocketServer } from "ws";
import { defaultDrain } from "@aether/core/internal/delivery/routing/plan";
import type { Instance, Routing, Side } from "@aether/core/internal/delivery/routing/spec";

export interface TestInstance extends Instance {
  /** Requests for /hold, which wait until a test ends them. */
  readonly held: ServerResponse[];
  /** "METHOD path" of each request. */
  readonly seen: string[];
  kill(): void;
}

/**
 * It answers with its id. /echo adds what it was sent, /fail and /fail/ID have status 500, /drop and /echo/drop/ID close the connection.
 * Websockets echo.
 */
export async function startInstance(id: string, kind: "http" | "tcp" = "http"): Promise<TestInstance> {
  const held = new Array<ServerResponse>();
  const seen = new Array<string>();
  const sockets = new Set<Socket>();
  const serve = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url = "", headers } = incoming;
    const body = await text(incoming).catch(() => "");
    seen.push(`${method} ${url}`);
    if (url === "/hold") held.push(response);
    else if (url === "/drop" || url === `/echo/drop/${id}`) incoming.socket.destroy();
    else if (url === "/missing") response.writeHead(404).end(id);
    else if (url === "/slow") setTimeout(() => response.end(id), 120);
    else if (url.startsWith("/echo"))
      response.setHeader("set-cookie", ["a=1", "b=2"]).end(JSON.stringify({ url, headers, body }));
    else response.writeHead(url === "/fail" || url === `/fail/${id}` ? 500 : 200).end(id);
  };
  const web = createServer((incoming, response) => void serve(incoming, response));
  new WebSocketServer({ server: web, path: "/socket" }).on("connection", (socket) =>
    socket.on("error", () => undefined).on("message", (data: Buffer) => socket.send(`${id}:${data.toString()}`)),
  );
  const echo = (socket: Socket) =>
    socket.on("error", () => undefined).on("data", (data) => socket.write(`${id}:${data.toString()}`));
  const server = kind === "http" ? web : createTcpServer(echo);
  server.on("connection", (socket: Socket) => sockets.add(socket.on("close", () => sockets.delete(socket))));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const kill = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { id, host: "127.0.0.1", port: (server.address() as AddressInfo).port, held, seen, kill };
}

export const sideOf = (name: string, weight: number, ...instances: readonly Instance[]): Side => ({
  name,
  weight,
  instances: instances.map(({ id, host, port }) => ({ id, host, port })),
});

export const routingOf = (sides: readonly Side[], more: Partial<Routing> = {}): Routing => ({
  tenant: null,
  routes: [{ host: "*", path: "/" }],
  sides,
  rules: [],
  sticky: null,
  drain: defaultDrain,
  concurrency: 0,
  ...more,
});

export interface Got {
  readonly status: number;
  readonly body: string;
  readonly headers: IncomingHttpHeaders;
}

export function get(options: RequestOptions, body?: string, send = request): Promise<Got> {
  return new Promise((resolve, reject) => {
    const outgoing = send({ host: "127.0.0.1", agent: false, ...options }, (response) => {
      text(response).then((read) => resolve({ status: response.statusCode ?? 0, body: read, headers: response.headers }), reject);
    });
    outgoing.on("error", reject).end(body);
  });
}

/** The kernel may offer a port again before the test has begun to listen on it. */
const givenPorts = new Set<number>();

export async function freePort(): Promise<number> {
  const server = createTcpServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  if (givenPorts.has(port)) return freePort();
  givenPorts.add(port);
  return port;
}

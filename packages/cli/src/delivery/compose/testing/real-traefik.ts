/** The real Traefik on loopback, which reads labels from a stand-in for Docker's API. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, request as requestPlain, type Server } from "node:http";
import { request as requestTls } from "node:https";
import type { AddressInfo } from "node:net";
import { homedir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished, vi } from "vitest";
import { projectWith } from "./folder.ts";
import { writeProxy, type EntryPointName, type TraefikProject } from "./traefik-projects.ts";

type Containers = ReadonlyMap<string, Readonly<Record<string, string>>>;

export interface Visit {
  readonly isTls: boolean;
  readonly host: string;
  readonly path: string;
}

/** The name of the service whose page it is, or else the status. 0: no connection. */
export type Reply = string | number;

const program = join(homedir(), ".cache/aether-traefik/bin/traefik");
export const hasTraefik = existsSync(program);

/** A server that answers with `name` until the test ends. Returns its port. */
export async function servePage(name: string): Promise<number> {
  const server = createServer((_, response) => response.end(name));
  onTestFinished(() => close(server));
  return listen(server);
}

/** Runs Traefik while `use` asks it. A visitor reaches only the entry points that the project publishes to all addresses. */
export async function withTraefik(
  project: TraefikProject,
  services: Containers,
  use: (visit: (visit: Visit) => Promise<Reply>) => Promise<void>,
): Promise<void> {
  const holders = [createServer(), createServer(), createServer(), createServer()];
  const [web = 0, websecure = 0, lan = 0, traefik = 0] = await Promise.all(holders.map(listen));
  const ports = Object.entries({ web, websecure, lan, traefik }).map(([name, port]) => [name, `127.0.0.1:${port}`]);
  const addresses = Object.fromEntries(ports) as Record<EntryPointName, string>;
  const socket = join(projectWith({ "docker/.keep": "" }), "docker/api.sock");
  const { command, environment, files, labels } = writeProxy(project, { addresses, endpoint: `unix://${socket}`, folder: "." });
  const folder = projectWith(files);
  const docker = playDocker(new Map([...services, ["proxy", labels]]));
  await once(docker.listen(socket), "listening");
  for (const holder of holders) close(holder);
  const child = spawn(program, command, {
    cwd: folder,
    env: { HOME: folder, ...environment },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const ended = once(child, "close");
  let log = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (log += chunk.toString()));
  try {
    const requireReady = async (host: string): Promise<void> => {
      if ((await ask(traefik, { isTls: false, host, path: "/" })) !== 401) throw new Error(`Traefik is not ready:\n${log}`);
    };
    for (const host of ["file.ready", "docker.ready"])
      await vi.waitFor(() => requireReady(host), { timeout: 60_000, interval: 50 });
    await use(async (visit) => {
      const isPublished = project.ports.includes(visit.isTls ? "443:443" : "80:80");
      return isPublished ? ask(visit.isTls ? websecure : web, visit) : 0;
    });
  } finally {
    child.kill("SIGKILL");
    await ended;
    close(docker);
  }
}

function ask(port: number, { isTls, host, path }: Visit): Promise<Reply> {
  const options = { host: "127.0.0.1", port, path, headers: { host }, servername: host, rejectUnauthorized: false };
  return new Promise((resolve) => {
    (isTls ? requestTls : requestPlain)(options, (response) => {
      void text(response).then((body) => resolve(response.statusCode === 200 ? body : (response.statusCode ?? 0)));
    })
      .on("error", () => resolve(0))
      .end();
  });
}

function playDocker(containers: Containers): Server {
  const inspect = (name: string) => ({
    Id: name,
    Name: `/shop-${name}-1`,
    State: { Status: "running", Running: true },
    HostConfig: { NetworkMode: "shop_default" },
    Config: { Labels: { ...containers.get(name), "com.docker.compose.project": "shop", "com.docker.compose.service": name } },
    NetworkSettings: { Ports: { "9/tcp": null }, Networks: { shop_default: { IPAddress: "127.0.0.1" } } },
  });
  return createServer(({ url = "" }, response) => {
    response.setHeader("api-version", "1.44").setHeader("content-type", "application/json");
    const name = /\/containers\/(\w+)\/json/.exec(url)?.[1];
    if (url.includes("/events")) response.flushHeaders();
    else if (name !== undefined) response.end(JSON.stringify(inspect(name)));
    else if (url.includes("/containers/json")) response.end(JSON.stringify([...containers.keys()].map((id) => ({ Id: id }))));
    else response.end(JSON.stringify({ Version: "27.0.0", ApiVersion: "1.44" }));
  });
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

const close = (server: Server): void => server.close().closeAllConnections();

/** Every kind of outbound HTTP, through tinyproxy. Only the proxy knows the servers' names, and they all lead to this test. */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { createServer as createTcpServer, type AddressInfo, type Server as TcpServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates, type TLSSocket } from "node:tls";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { makeHttpTransport } from "@aether/cloud/internal/http/http-transport";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { trustSystemAuthorities } from "@aether/cloud/internal/http/system-authorities";
import { VaultClient } from "@aether/cloud/internal/secrets/vault";
import { message } from "@aether/core/internal/monitoring/receiver/testing/samples";
import { deliver } from "@aether/node/internal/monitoring/alerts/deliver";
import { obtainCertificate } from "@aether/node/internal/delivery/certificates/acme";
import { discover } from "@aether/node/internal/identity/login/provider-client";
import { postOtlp } from "@aether/node/internal/monitoring/metrics/otlp-post";
import { ConsulSink } from "@aether/node/internal/delivery/dns/consul-sink";
import { clone } from "@aether/store/internal/git/remote";
import { pinImage } from "./workloads/registry/pin-image.ts";
import { download } from "./cluster/upgrade/download.ts";

const canRun = spawnSync("unshare", ["-rm", "tinyproxy", "-v"]).status === 0;
if (!canRun) console.warn("skipped: tinyproxy or user namespaces are missing: no request goes through a real proxy");

const signal = new AbortController().signal;
const limits = { withinMs: 20_000, bytesMax: 1_000 };
const seen: string[] = [];
const ports = { http: 0, https: 0, proxy: 0 };
let folder = "";
let ca = "";

const host = (scheme: "http" | "https" = "https") => `service.example.test:${ports[scheme]}`;
const url = (scheme: "http" | "https" = "https") => `${scheme}://${host(scheme)}`;

function alert(address: string) {
  const parts = { node: "n1", home: folder, lookUp: () => Promise.resolve(""), askAgents: () => Promise.resolve([]) };
  return deliver(parts, { type: "webhook", url: address, ca }, { key: "k", receiver: "ops", message, incidents: {} }, signal);
}

/** For those that have no setting for an authority. */
async function trusting(call: () => Promise<unknown>): Promise<unknown> {
  trustSystemAuthorities();
  const before = getCACertificates("default");
  setDefaultCACertificates([ca]);
  return await call().finally(() => setDefaultCACertificates(before));
}

/** Each with the request that it begins with. What it makes of the answer does not matter here. */
const callers: readonly (readonly [string, string, () => Promise<unknown>])[] = [
  ["an alert or a heartbeat", "POST /hook", () => alert(`${url()}/hook`)],
  ["an alert without TLS", "POST /plain", () => alert(`${url("http")}/plain`)],
  ["OTLP", "POST /v1/metrics", () => postOtlp({ url: `${url()}/v1/metrics`, ca } as never, {}, {}, signal)],
  ["OIDC", "GET /.well-known/openid-configuration", () => discover({ issuer: url(), ca })],
  [
    "ACME",
    "GET /directory",
    () => {
      const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "pkcs8", format: "pem" });
      const order = { accountKey: key, host: "shop.example.test", publish: () => Promise.resolve(), signal };
      return obtainCertificate({ ...order, server: { directory: `${url()}/directory`, ca, email: null } });
    },
  ],
  [
    "Vault",
    "POST /v1/auth/approle/login",
    () => {
      const login = { authMount: "approle", roleId: "r", secretId: () => Promise.resolve("s") };
      const vault = new VaultClient({ provider: "local", url: url(), ca, mount: "kv", ...login } as never);
      return vault.logIn().finally(() => vault.close());
    },
  ],
  [
    "a Consul feed",
    "GET /v1/catalog/node/aether-c-f?consistent",
    () => new ConsulSink({ url: url("http") } as never, { owner: "c/f", secret: undefined, signal }).sync([]),
  ],
  ["a registry", "HEAD /v2/app/manifests/1", () => trusting(() => pinImage(`${host()}/app:1`, { HOME: folder }))],
  [
    "a cloud's API",
    "GET /v1/servers",
    () => {
      const transport = makeHttpTransport(undefined, ca);
      const request = { method: "GET", url: new URL(`${url()}/v1/servers`), headers: {}, body: null } as const;
      return transport.send(request, signal).finally(() => void transport.close());
    },
  ],
  [
    "git",
    "GET /a.git/info/refs?service=git-upload-pack",
    () => clone({ url: `${url()}/a.git`, credentials: null, ca }, join(folder, "clone")),
  ],
  [
    "a download",
    "GET /a.tar.gz",
    () => trusting(() => download(`${url()}/a.tar.gz#sha256=${"0".repeat(64)}`, join(folder, "a"), process.env, () => {})),
  ],
];

async function listen(server: TcpServer): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

function useProxy(address: string): void {
  for (const name of ["https_proxy", "http_proxy"]) vi.stubEnv(name, address);
  for (const name of ["no_proxy", "NO_PROXY"]) vi.stubEnv(name, "");
}

describe.skipIf(!canRun)("behind a proxy", { timeout: 30_000 }, () => {
  const servers: Server[] = [];
  let proxy: ChildProcess;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-outbound-"));
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=service";
    execFileSync("openssl", `${request} -addext subjectAltName=DNS:service.example.test`.split(" "), {
      cwd: folder,
      stdio: "ignore",
    });
    ca = readFileSync(join(folder, "cert"), "utf8");
    const answer: RequestListener = ({ method, url: path, headers }, response) => {
      seen.push(`${method} ${path}${headers["proxy-authorization"] === undefined ? "" : " with the proxy's password"}`);
      response.writeHead(400).end(headers.via ?? "");
    };
    servers.push(createServer(answer), createHttpsServer({ cert: ca, key: readFileSync(join(folder, "key")) }, answer));
    const spare = createTcpServer();
    [ports.http = 0, ports.https = 0, ports.proxy = 0] = await Promise.all([...servers, spare].map(listen));
    await once(spare.close(), "close");
    writeFileSync(join(folder, "hosts"), "127.0.0.1 service.example.test\n");
    writeFileSync(join(folder, "conf"), `Listen 127.0.0.1\nPort ${ports.proxy}\nBasicAuth joe s3cret\nLogLevel Critical\n`);
    const start = "mount --bind hosts /etc/hosts && exec tinyproxy -d -c conf";
    proxy = spawn("unshare", ["-rm", "sh", "-c", start], { cwd: folder, stdio: "ignore" });
    await vi.waitFor(() => exchange(`http://127.0.0.1:${ports.proxy}/`, limits), { timeout: 20_000 });
  }, 30_000);

  afterAll(() => {
    proxy.kill("SIGKILL");
    for (const server of servers) server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });

  beforeEach(() => {
    seen.length = 0;
    useProxy(`http://joe:s3cret@127.0.0.1:${ports.proxy}`);
  });
  afterEach(() => void vi.unstubAllEnvs());

  it.each(callers)("%s goes through it", async (_kind, first, call) => {
    const outcome = await call().catch((error: Error) => error.message);
    expect(seen[0], JSON.stringify(outcome)).toBe(first);
  });

  it("loopback does not", async () => {
    const via = async (address: string) => (await exchange(address, limits)).body.toString();
    expect([await via(url("http")), await via(`http://127.0.0.1:${ports.http}`)]).toEqual([
      expect.stringContaining("tinyproxy"),
      "",
    ]);
  });

  it("a server's certificate is checked all the same", async () => {
    await expect(exchange(url(), limits)).rejects.toMatchObject({ code: "DEPTH_ZERO_SELF_SIGNED_CERT" });
  });

  it("a caller's own check of the server comes before the request", async () => {
    const verifyServer = (socket: TLSSocket) => `not ${socket.getPeerX509Certificate()?.subject}`;
    await expect(exchange(url(), { ...limits, verifyServer })).rejects.toThrow("not CN=service");
    expect(seen).toEqual([]);
    expect(await exchange(url(), { ...limits, verifyServer: () => null })).toMatchObject({ status: 400 });
  });

  it("a proxy that refuses is named, without its password", async () => {
    useProxy(`http://joe:wrong@127.0.0.1:${ports.proxy}`);
    expect((await alert(url())).fault).toMatch(/^the proxy 127\.0\.0\.1:\d+ opens no tunnel \(status 40[17]\)$/);
  });

  it("a proxy that is silent does not outlast the deadline, and one that is down is named", async () => {
    const sockets: Socket[] = [];
    const silent = createTcpServer((socket) => sockets.push(socket));
    const address = `127.0.0.1:${await listen(silent)}`;
    useProxy(address);
    await expect(exchange(url(), { ...limits, withinMs: 100, connectMs: 60_000 })).rejects.toThrow("no answer within 0.1 s");
    for (const socket of sockets) socket.destroy();
    await once(silent.close(), "close");
    expect((await alert(url())).fault).toBe(`the proxy ${address} cannot be reached (ECONNREFUSED)`);
  });
});

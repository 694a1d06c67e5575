/** Traffic through both proxies of a local cluster. The tests build on each other. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { Agent } from "node:http";
import { createServer } from "node:net";
import { join } from "node:path";
import { connect } from "node:tls";
import { afterAll, describe, expect, it } from "vitest";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { SetRouting } from "@aether/core/internal/delivery/routing/commands";
import type { RoutingShown } from "@aether/core/internal/delivery/routing/routes";
import type { Routing, Tls } from "@aether/core/internal/delivery/routing/spec";
import { haproxyObstacle } from "@aether/node/internal/agent/delivery/ingress/haproxy/haproxy";
import { freePort, get, routingOf, sideOf, startInstance } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { hasPebble, startPebble } from "@aether/node/internal/delivery/certificates/testing/pebble";
import { connectContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const installed = (await haproxyObstacle()) === null ? "haproxy" : "builtin";
const operator = new Operator("entrances", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const a = await startInstance("a");
const b = await startInstance("b");
let entrances: readonly EntranceShown[] = [];

afterAll(async () => {
  for (const instance of [a, b]) instance.kill();
  await operator.dispose();
});

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  return ended.stdout + ended.stderr;
}

async function call<A>(method: "GET" | "POST", path: string, body?: unknown): Promise<A> {
  const connection = await connectContext(chooseContext(await readContexts(operator.home), undefined, undefined));
  return connection.api.call<A>(method, path, { body }).finally(() => connection.close());
}

const behind = async () =>
  (await call<{ routings: RoutingShown[] }>("GET", "/v1/routings")).routings.flatMap((one) => one.behind);

async function route(routing: Routing, expected: readonly string[] = []): Promise<void> {
  await call("POST", "/v1/commands", SetRouting.of("shop", { routing }));
  await expect.poll(behind).toEqual(expected);
}

const answers = (agent: Agent | false = false) =>
  Promise.all(entrances.map(async ({ host, settings }) => (await get({ host, port: settings.httpPort, agent })).body));

function signalAgent(name: string, signal: "SIGSTOP" | "SIGCONT"): void {
  const target = operator.instances("agent-instances").find((one) => one.name === name)?.process;
  process.kill(target?.pid ?? NaN, signal);
}

describe("entrances", () => {
  it("open with one command, each on an address of its own", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 2");
    expect(await aether("ingress route list")).toContain("aether ingress open NODE");
    await aether("ingress open a1 --proxy builtin");
    await aether(`ingress open a2 --proxy ${installed}`);
    entrances = (await operator.json<{ entrances: EntranceShown[] }>("ingress", "open", "--all")).entrances;
    expect(entrances).toMatchObject([
      { node: "a1", state: "serving", proxy: "builtin", host: "127.0.0.1" },
      { node: "a2", state: "serving", proxy: installed, host: "127.0.0.2" },
    ]);
  });

  it("switch kept-alive connections by the time that a revision is confirmed", async () => {
    const agent = new Agent({ keepAlive: true });
    for (const live of [a, b, a]) {
      await route(routingOf([a, b].map((one) => sideOf(one.id, one === live ? 10_000 : 0, one))));
      expect(await answers(agent)).toEqual([live.id, live.id]);
    }
    agent.destroy();
    expect(await aether("ingress route list")).toMatch(new RegExp(`shop +${entrances[0]?.url}/ +a +100% +1 +-\n +b +0% +1`));
  });

  it("wait for one whose agent hangs, which serves on meanwhile", async () => {
    signalAgent("a2", "SIGSTOP");
    try {
      await route(routingOf([sideOf("b", 10_000, b)]), ["a2"]);
      expect(await answers()).toEqual(["b", "a"]);
    } finally {
      signalAgent("a2", "SIGCONT");
    }
    await expect.poll(behind).toEqual([]);
    expect(await answers()).toEqual(["b", "b"]);
  });
});

/** The serial numbers that the entrances show for this name, if this authority has signed for it. */
const serials = (servername: string, ca: string) =>
  Promise.all(
    entrances.map(
      ({ host, settings }) =>
        new Promise<string>((resolve) => {
          const socket = connect({ host, port: settings.httpsPort, servername, ca }).on("error", () => resolve("none"));
          socket.on("secureConnect", () => resolve(socket.end().getPeerX509Certificate()?.serialNumber ?? "none"));
        }),
    ),
  );

async function oneNewCertificate(host: string, ca: string, before = "none"): Promise<string> {
  const isNew = ([first, second]: string[]): boolean => first === second && first !== before && first !== "none";
  await expect.poll(async () => isNew(await serials(host, ca))).toBe(true);
  return (await serials(host, ca))[0] ?? "";
}

describe("all entrances show one certificate", () => {
  const secure = (host: string, tls: Tls) => route(routingOf([sideOf("b", 10_000, b)], { routes: [{ host, path: "/", tls }] }));

  it("that the cluster's own authority has signed", async () => {
    await secure("shop.test", "cluster");
    await oneNewCertificate("shop.test", await aether("ingress tls ca"));
  });

  it("that covers all names of a wildcard", async () => {
    await secure("*.shop.test", "cluster");
    await oneNewCertificate("eu.shop.test", await aether("ingress tls ca"));
  });

  it("that the operator gave as a secret, and the next when the secret changes", async () => {
    const ca = await deriveCa("s".repeat(32), "own");
    const file = join(operator.folder, "own.pem");
    await secure("own.test", { secret: "tls/own" });
    let serial = "none";
    for (const _ of [1, 2]) {
      const { certificate, key } = await ca.issueEdge(["own.test"], 9);
      writeFileSync(file, `${certificate}\n${key}`);
      await aether(`secret set tls/own @${file}`);
      serial = await oneNewCertificate("own.test", ca.certificate, serial);
    }
    await expect.poll(() => aether("ingress tls list")).toMatch(/own\.test +secret +given +\d{4}-/);

    const { certificate, key } = await ca.issueEdge(["another.test"], 9);
    writeFileSync(file, `${certificate}\n${key}`);
    await aether(`secret set tls/own @${file}`);
    await expect.poll(() => aether("ingress list -o json")).toContain("so the earlier one is still served");
    await expect.poll(() => aether("ingress tls list -o json")).toContain("does not name own.test");
    expect(await oneNewCertificate("own.test", ca.certificate)).toBe(serial);
  });

  it.skipIf(!hasPebble)("that an ACME server has issued, and renew it", async () => {
    const { directory, caFile, root } = await startPebble(operator.folder, entrances[0]?.settings.httpPort ?? 0);
    await secure("acme.test", "acme");
    await expect.poll(() => aether("ingress tls list")).toContain("no ACME server is named");
    await aether(`ingress tls acme ${directory} --agree-terms --email ops@example.com --ca ${caFile}`);
    const first = await oneNewCertificate("acme.test", root).catch(async () => expect.fail(await aether("ingress tls list")));
    expect(await aether("ingress tls renew acme.test")).toContain("lasts until");
    const renewed = await oneNewCertificate("acme.test", root, first);
    await secure("shop.test", "cluster");
    await expect.poll(() => aether("ingress tls list")).not.toContain("acme.test");
    await secure("acme.test", "acme");
    expect(await oneNewCertificate("acme.test", root)).toBe(renewed);
    expect(await aether("events")).not.toContain("PRIVATE KEY");
  });
});

describe("an entrance", () => {
  it("believes the balancer that it is told of", async () => {
    await aether("ingress open a1 a2 --trusted-proxy 127.0.0.0/8 --max-header-size 64KiB --idle-timeout 10m");
    await route(routingOf([sideOf("b", 10_000, b)], { routes: [{ host: "*", path: "/", redirectHttps: true }] }));
    const statuses = (headers: Record<string, string>) =>
      Promise.all(entrances.map(async ({ host, settings }) => (await get({ host, port: settings.httpPort, headers })).status));
    expect(await statuses({ cookie: "x".repeat(60_000) })).toEqual([308, 308]);
    expect(await statuses({ "x-forwarded-proto": "https" })).toEqual([200, 200]);
  });

  it("with the built-in proxy refuses gRPC and the PROXY protocol by name", async () => {
    const file = join(operator.folder, "rpc.toml");
    writeFileSync(file, 'name = "rpc"\n[[services]]\ncommand = ["true"]\nroutes = [{ host = "rpc.test", protocol = "grpc" }]\n');
    expect(await aether(`deploy ${file}`, exit.rejected)).toContain("a1 runs the built-in proxy, which cannot serve gRPC");
    expect(await aether("ingress open a1 --proxy-protocol on", exit.rejected)).toContain("cannot serve the PROXY protocol");
  });

  it("says why it cannot listen, and closes", async () => {
    const port = await freePort();
    const other = createServer().listen(port, "127.0.0.2");
    await once(other, "listening");
    expect(await aether(`ingress open a2 --http-port ${port}`, exit.failed)).toContain("another program has that port");
    other.close();
    await aether("ingress close a1");
    await expect(get({ port: entrances[0]?.settings.httpPort })).rejects.toThrow("ECONNREFUSED");
    await aether("ingress close a1", exit.notFound);
  });
});

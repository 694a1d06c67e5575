/** Traffic through both proxies of a local cluster. The tests build on each other. */
import { once } from "node:events";
import { Agent } from "node:http";
import { createServer } from "node:net";
import { afterAll, describe, expect, it } from "vitest";
import type { EntranceShown } from "@aether/core/entrance/routes";
import { SetRouting } from "@aether/core/routing/commands";
import type { RoutingShown } from "@aether/core/routing/routes";
import type { Routing } from "@aether/core/routing/spec";
import { haproxyObstacle } from "@aether/node/agent/entrance/haproxy/haproxy";
import { freePort, get, routingOf, sideOf, startInstance } from "@aether/node/agent/entrance/testing/instance";
import { connectContext } from "../context/connection.ts";
import { chooseContext, readContexts } from "../context/contexts.ts";
import { exit } from "../shell/failure.ts";
import { Operator } from "../testing/operator.ts";

const installed = (await haproxyObstacle()) === null ? "haproxy" : "builtin";
const operator = new Operator("entrances", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const [a, b] = [await startInstance("a"), await startInstance("b")];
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
    expect(await aether("routes list")).toContain("aether entrance open NODE");
    await aether("entrance open a1 --proxy builtin");
    entrances = (await operator.json<{ entrances: EntranceShown[] }>("entrance", "open", "--all")).entrances;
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
    expect(await aether("routes list")).toMatch(new RegExp(`shop +${entrances[0]?.url}/ +a +100% +1 +-\n +b +0% +1`));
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

  it("say why one cannot listen, and close", async () => {
    const port = await freePort();
    const other = createServer().listen(port, "127.0.0.2");
    await once(other, "listening");
    expect(await aether(`entrance open a2 --http-port ${port}`, exit.failed)).toContain("another program has that port");
    other.close();
    await aether("entrance close a1");
    await expect(get({ port: entrances[0]?.settings.httpPort })).rejects.toThrow("ECONNREFUSED");
    await aether("entrance close a1", exit.notFound);
  });
});

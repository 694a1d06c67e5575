/** A single web instance with a volume restarts in place, while visitors read and upload through a local cluster's entrance. */
import { writeFileSync } from "node:fs";
import { Agent } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { proxyKinds } from "@aether/core/internal/delivery/ingress/settings";
import { haproxyObstacle } from "@aether/node/internal/agent/delivery/ingress/haproxy/haproxy";
import { get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator("restarts", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const noHaproxy = await haproxyObstacle();
const upload = "x".repeat(200_000);

/** It needs a second to start, and has no graceful shutdown. Each answer says which process gave it, and how many bytes it has stored. */
const program = `
  const fs = require("fs");
  const { AETHER_HOST: host, AETHER_PORT_WEB: port, GREETING } = process.env;
  const server = require("http").createServer(async (request, response) => {
    const body = await require("stream/consumers").buffer(request);
    if (body.length > 0) fs.writeFileSync("uploads/last", body);
    setTimeout(() => response.end([GREETING, process.pid, body.length].join(" ")), 20);
  });
  setTimeout(() => server.listen(port, host), 1000);`;

async function aether(...words: string[]): Promise<void> {
  const ended = await operator.run(...words);
  expect(ended.code, ended.stdout + ended.stderr).toBe(exit.done);
}

function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

function deploy(greeting: string): Promise<void> {
  const blueprint = `name = "wiki"
[[services]]
command = ${JSON.stringify([process.execPath, "-e", program])}
ports = [{ name = "web" }]
volumes = [{ name = "uploads", path = "uploads", size = "1GiB" }]
environment = { GREETING = "${greeting}", KEY = "\${secrets:wiki/key}" }
deployment.healthy_for = "1s"
routes = [{ host = "wiki.localhost" }]
`;
  return aether("deploy", write("blueprint.toml", blueprint), "--wait");
}

beforeAll(async () => {
  await aether("cluster", "bootstrap", "--config", operator.file);
  await aether("cluster", "scale", "--agents", "1");
  await aether("secret", "set", "wiki/key", `@${write("key", "first")}`);
  await aether("ingress", "open", "--all");
  await deploy("first");
}, 300_000);
afterAll(() => operator.dispose());

describe.each(proxyKinds.filter((proxy) => proxy === "builtin" || noHaproxy === null))("under %s", (proxy) => {
  let entrance: EntranceShown;
  const visit = (agent: Agent | false, body?: string) =>
    get(
      {
        host: entrance.host,
        port: entrance.settings.httpPort,
        headers: { host: "wiki.localhost" },
        agent,
        method: body ? "POST" : "GET",
      },
      body,
    );

  beforeAll(async () => {
    const { entrances } = await operator.json<{ entrances: EntranceShown[] }>("ingress", "open", "--all", "--proxy", proxy);
    entrance = entrances[0] ?? expect.unreachable();
  });

  /** Eight visitors, half of whom upload, go on until the act is done, another process has answered, and 500 requests are made. */
  async function listFailures(act: () => Promise<void>): Promise<readonly string[]> {
    const agent = new Agent({ keepAlive: true });
    const failures = new Array<string>();
    const processes = new Set<string>();
    const load = { requests: 0, isActing: true };
    const visitors = Array.from({ length: 8 }, async (_, at) => {
      const body = at % 2 === 0 ? upload : undefined;
      while (failures.length === 0 && (load.isActing || load.requests < 500 || processes.size < 2)) {
        load.requests++;
        const got = await visit(at < 4 && agent, body).catch((error: unknown) => ({ status: 0, body: String(error) }));
        const [, pid = "", bytes] = got.body.split(" ");
        if (got.status === 200 && Number(bytes) === (body?.length ?? 0)) processes.add(pid);
        else failures.push(`${got.status} ${got.body}`);
        await sleep(50);
      }
    });
    await act().finally(() => (load.isActing = false));
    await Promise.all(visitors);
    agent.destroy();
    return failures;
  }

  it("a changed variable fails none of 500 requests", async () => {
    expect(await listFailures(() => deploy(proxy))).toEqual([]);
    expect((await visit(false)).body).toMatch(new RegExp(`^${proxy} `));
  });

  it("nor does a restart", async () => {
    expect(await listFailures(() => aether("app", "restart", "wiki"))).toEqual([]);
  });

  it("nor a changed secret", async () => {
    expect(await listFailures(() => aether("secret", "set", "wiki/key", `@${write("key", proxy)}`))).toEqual([]);
  });
});

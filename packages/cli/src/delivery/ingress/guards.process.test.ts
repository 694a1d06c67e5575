/** A blueprint with two ports, a password, a maintenance page and a wildcard, through a local cluster. The tests build on each other. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { afterAll, expect, it, onTestFinished } from "vitest";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { freePort, get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { hasPebble, startPebble } from "@aether/node/internal/delivery/certificates/testing/pebble";
import { hasDig, namedProgram, startBind } from "@aether/node/internal/delivery/dns/testing/servers";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator("guards", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const tcpPort = await freePort();
const program = `
  const { AETHER_HOST: host, AETHER_PORT_WEB: web, AETHER_PORT_MQTT: mqtt } = process.env;
  require("net").createServer((socket) => socket.on("error", () => {}).end("mqtt")).listen(mqtt, host);
  require("http").createServer((_, response) => response.end("web")).listen(web, host);`;
const blueprint = `name = "broker"
[[services]]
command = ${JSON.stringify([process.execPath, "-e", program])}
ports = [{ name = "web" }, { name = "mqtt", protocol = "tcp" }]
deployment.healthy_for = "0s"
routes = [
  { host = "broker.localhost", password_secret = "broker/staff", maintenance_page = "./soon.html" },
  { host = "*.example.test", path = "/open", tls = "acme" },
  { port = ${tcpPort}, to = "mqtt" },
]
`;
let entrance: EntranceShown;

afterAll(() => operator.dispose());

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  return ended.stdout + ended.stderr;
}

function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

const visit = (auth: string) =>
  get({ host: entrance.host, port: entrance.settings.httpPort, auth, headers: { host: "broker.localhost" } });
const statuses = async () => [(await visit("ann:first-word")).status, (await visit("ann:second-word")).status];

it("one service publishes HTTP and MQTT, and its password follows the secret", async () => {
  await aether(`cluster bootstrap --config ${operator.file}`);
  await aether("cluster scale --agents 1");
  entrance =
    (await operator.json<{ entrances: EntranceShown[] }>("ingress", "open", "--all")).entrances[0] ?? expect.unreachable();
  write("soon.html", "<h1>Back soon</h1>");
  const deployed = await aether(`deploy ${write("blueprint.toml", blueprint)}`);
  expect(deployed).toContain("aether secret set broker/staff");
  expect(String(await once(connect({ host: entrance.host, port: tcpPort }), "data"))).toBe("mqtt");
  expect(await statuses()).toEqual([503, 503]);

  await aether(`secret set broker/staff @${write("staff", "ann:first-word\n")}`);
  await expect.poll(statuses).toEqual([200, 401]);
  await aether(`secret set broker/staff @${write("staff", "ann:second-word\n")}`);
  await expect.poll(statuses).toEqual([401, 200]);
  const crypted = write("staff", "ann:abJnggxhB/yWI\n");
  expect(await aether(`secret set broker/staff @${crypted}`, exit.usage)).toMatch(
    /line 1 has what looks like a hash[^]*htpasswd -nB/,
  );
  expect(await statuses()).toEqual([401, 200]);
  expect(await aether("secret remove broker/staff", exit.rejected)).toContain("the routes of broker");
  expect(await aether("events -o json")).not.toContain("-word");
});

it("a public route is closed when the command that protects it returns", async () => {
  const withRoute = (keys: string): string =>
    write("blueprint.toml", blueprint.replace("routes = [", `routes = [{ host = "wiki.localhost"${keys} },`));
  const visitWiki = async () =>
    (await get({ host: entrance.host, port: entrance.settings.httpPort, headers: { host: "wiki.localhost" } })).status;
  await aether(`deploy ${withRoute("")}`);
  expect(await visitWiki()).toBe(200);
  await aether(`deploy ${withRoute(', password_secret = "broker/staff"')}`);
  expect(await visitWiki()).toBeOneOf([401, 503]);
  await aether(`apply --yes ${withRoute("")}`);
  expect(await visitWiki()).toBe(200);
  await aether(`apply --yes ${withRoute(', allow = ["192.0.2.0/24"]')}`);
  expect(await visitWiki()).toBe(403);

  // The entrance's agent stands still, and its proxy serves on.
  const agent = operator.instances("agent-instances")[0]?.process?.pid ?? expect.unreachable();
  process.kill(agent, "SIGSTOP");
  try {
    expect(await aether(`deploy --timeout 2s ${withRoute("")}`, exit.notReady)).toContain(
      `are not confirmed by ${entrance.node}`,
    );
  } finally {
    process.kill(agent, "SIGCONT");
  }
  await aether(`deploy ${withRoute("")}`);
  expect(await visitWiki()).toBe(200);
});

it("a command switches maintenance on and off", async () => {
  await aether("ingress maintenance on broker --retry-after 10m");
  expect(await visit("ann:second-word")).toMatchObject({
    status: 503,
    body: "<h1>Back soon</h1>",
    headers: { "retry-after": "600" },
  });
  expect(await aether("ingress route list")).toMatch(/\(password, in maintenance\)[^]*\(to mqtt, in maintenance\)/);
  await aether("ingress maintenance off broker");
  expect((await visit("ann:second-word")).body).toBe("web");
});

it.skipIf(!hasPebble || !hasDig || namedProgram === undefined)(
  "a wildcard gets its certificate once its zone is named",
  async () => {
    const bind = await startBind(join(operator.folder, "bind"));
    onTestFinished(bind.stop);
    const { directory, caFile, root } = await startPebble(operator.folder, await freePort(), bind.server);
    await aether(`ingress tls acme ${directory} --agree-terms --ca ${caFile}`);
    await expect.poll(() => aether("ingress tls list")).toContain("aether ingress tls zone set");
    await aether(`secret set dns/acme @${write("aether.key", bind.keyFile)}`);
    await aether(`ingress tls zone set example.test --server ${bind.server} --key-name aether --secret \${secrets:dns/acme}`);
    const secure = {
      host: entrance.host,
      port: entrance.settings.httpsPort,
      path: "/open",
      ca: root,
      headers: { host: "eu.example.test" },
    };
    await expect.poll(async () => (await get(secure, undefined, request)).body).toBe("web");
    await expect.poll(() => aether("ingress tls zone list")).toMatch(/example\.test .* wildcards +- +0/);
    await aether("ingress tls zone remove example.test --yes");
  },
);

it("the route closes when its secret is removed by force", async () => {
  await aether("secret remove broker/staff --force");
  await expect.poll(statuses).toEqual([503, 503]);
});

/** A shop whose health check does not touch its database, as that of many does not. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { freePort, get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const clusterFile = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const operator = new Operator("serving", clusterFile);
const long = { timeout: 240_000 };

/** It takes a second to start. With the password "stale" it fails writes, with "wrong" all but its check, and with "index" its front page. */
const program = `const { PASSWORD, PORT } = process.env;
const server = require("node:http").createServer(({ method, url }, response) => {
  const fails = url !== "/health" && (PASSWORD === "wrong" || (PASSWORD === "stale" && method === "POST"));
  response.writeHead(fails || (PASSWORD === "index" && url === "/") ? 500 : url === "/" ? 404 : 200).end(PASSWORD);
});
setTimeout(() => server.listen(PORT), 1000);`;

const blueprint = `name = "shop"
deployment = { healthy_for = "0s", observe = "0s" }
[[services]]
name = "web"
command = ${JSON.stringify([process.execPath, "-e", program])}
instances = 1
environment = { PASSWORD = "\${secrets:shop/password}" }
health = { path = "/health", interval = "1s", failures = 30 }
volumes = [{ name = "uploads", path = "uploads", size = "8MiB" }]
routes = [{ host = "shop.test" }]`;

let port = 0;
const order = () => get({ port, method: "POST", path: "/order", headers: { host: "shop.test" } }, "one");
const deploy = (...flags: readonly string[]) => operator.run("deploy", join(operator.folder, "shop.toml"), "--wait", ...flags);

function setPassword(password: string, ...flags: readonly string[]) {
  writeFileSync(join(operator.folder, "password"), password);
  return operator.run("secret", "set", "shop/password", `@${join(operator.folder, "password")}`, ...flags);
}

beforeAll(async () => {
  writeFileSync(join(operator.folder, "shop.toml"), blueprint);
  await operator.succeed("cluster", "bootstrap", "--config", operator.file);
  port = await freePort();
  const ports = ["--http-port", String(port), "--https-port", String(await freePort())];
  await operator.succeed("ingress", "open", "n1", "--address", "127.0.0.1", ...ports);
  await setPassword("first");
}, long.timeout);
afterAll(() => operator.dispose());

it("a front page that is not found fails no deployment", long, async () => {
  expect(await deploy()).toMatchObject({ code: exit.done, stderr: expect.not.stringContaining("still down") });
});

it("a deployment without a new release fails if nobody visits, and the front page fails", long, async () => {
  await setPassword("wrong", "--detach");
  const stderr = expect.stringMatching(/shop\/web: shop.test\/? answers with the status 500[^]*aether why shop\/web/);
  expect(await deploy()).toMatchObject({ code: exit.notReady, stderr });
});

it("a passing check and other pages do not make up for a front page that fails", long, async () => {
  await setPassword("index", "--detach");
  expect(await deploy()).toMatchObject({ code: exit.notReady, stderr: expect.stringContaining("answers with the status 500") });
});

it("a changed secret ends when the new value serves", long, async () => {
  expect(await setPassword("second")).toMatchObject({ code: exit.done, stderr: expect.stringContaining("it serves again") });
  expect(await order()).toMatchObject({ status: 200, body: "second" });
});

it("a changed secret fails if the visitors' writes do", long, async () => {
  const visits = setInterval(() => void order().catch(() => undefined), 100);
  onTestFinished(() => clearInterval(visits));
  const stderr = expect.stringMatching(/errors, as at \/order[^]*the secret is set, but shop\/web/);
  expect(await setPassword("stale")).toMatchObject({ code: exit.notReady, stderr });
});

it("health and the lists name the failing service, though its one visitor raises no alert", long, async () => {
  for (let count = 0; count < 3; count++) await order();
  expect(await operator.run("health")).toMatchObject({
    code: exit.failed,
    stdout: expect.stringContaining("shop/web has failed"),
  });
  expect((await operator.succeed("app", "list")).stdout).toMatch(/web +failing[^]*shop\/web: .* errors, as at \/order/);
  expect((await operator.succeed("app", "status", "shop")).stderr).toMatch(/warning: shop\/web: .* errors, as at \/order/);
});

it("a deployment that changes nothing fails as health does, though the visitors have given up", long, async () => {
  expect(await deploy()).toMatchObject({ code: exit.notReady, stderr: expect.stringContaining("errors, as at /order") });
});

it("one request that succeeds settles it, as the message says", long, async () => {
  expect((await deploy("--timeout", "1s")).stderr).toContain("one that succeeds settles it");
  expect(await get({ port, path: "/order", headers: { host: "shop.test" } })).toMatchObject({ status: 200 });
  expect(await deploy()).toMatchObject({ code: exit.done });
});

it("maintenance fails no deployment", long, async () => {
  await operator.succeed("ingress", "maintenance", "on", "shop/web");
  await setPassword("wrong", "--detach");
  expect(await deploy()).toMatchObject({ code: exit.done });
});

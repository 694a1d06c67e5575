/** On a real cluster with its default rules, `aether health` reports what visitors see. */
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import type { AlertHistory } from "@aether/core/internal/monitoring/alert/shapes";
import { afterAll, beforeAll, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator(
  "visited",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = true\n',
);
// On an address of its own, no other test's cluster answers.
const entrance = { host: `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`, port: 18_080 };
const patiently = { timeout: 120_000, interval: 3_000 };
let visitor: NodeJS.Timeout | undefined;
const statuses = new Map<string, number | undefined>();

const aether = (line: string) => operator.succeed(...line.split(" "));
const health = async (): Promise<string> => (await operator.run("health")).stdout;

function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

const service = (name: string, status: number, route = ""): string => `
[[services]]
name = "${name}"
command = ${JSON.stringify([process.execPath, join(import.meta.dirname, "testing/site.mjs")])}
cpu = 0.1
environment = { STATUS = "${status}" }
routes = [{ host = "${name}.localhost"${route} }]
`;

const deploy = (guard: string) =>
  operator.run(
    "deploy",
    write("shop.toml", `name = "shop"${service("pay", 502)}${service("blog", 200)}${service("wiki", 200, guard)}`),
  );

function visit(name: string, path: string): void {
  const request = get({ ...entrance, path, headers: { host: `${name}.localhost` } });
  request.on("response", (response) => statuses.set(name, response.resume().statusCode));
  request.on("error", () => statuses.delete(name));
}

beforeAll(async () => {
  expectExit(await operator.bootstrap(), exit.done);
  await aether(`ingress open n1 --address ${entrance.host} --http-port ${entrance.port} --https-port 18443`);
  await aether(`secret set staff @${write("htpasswd", `ada:$2y$05$${"a".repeat(20)}\n`)}`);
  expectExit(await deploy(""), exit.done);
  await aether("health");
}, 180_000);
afterAll(async () => {
  clearInterval(visitor);
  await operator.dispose();
});

it("a site that answers 502 and a closed route are findings, and a visitor who repeats a broken URL is none", async () => {
  visitor = setInterval(() => {
    visit("pay", "/");
    visit("blog", "/broken");
  }, 1_000);
  const { code, stderr } = await deploy(', password_secret = "staff"');
  expect.soft(code).toBe(exit.failed);
  expect.soft(stderr).toMatch(/the route wiki.localhost.* is closed.*looks like a hash[^]*aether secret set staff -/);
  await expect.poll(health, patiently).toMatch(/(?=.*critical: the error rate of shop\/pay)(?=.*critical: wiki: the route)/s);
  expect(Object.fromEntries(statuses)).toEqual({ pay: 502, blog: 500 });
  expect((await aether("app list")).stdout).toMatch(/blog +running.*pay +failing.*wiki +failing/s);
  expect.soft((await aether("ingress route list")).stdout).toMatch(/pay .*route-failing\n.*wiki .*route-closed/);
  expect.soft((await aether("app status shop")).stderr).toMatch(/warning: the error rate of shop\/pay.*\n.*aether why shop\/pay/);
  expect.soft((await aether("alert show route-failing:shop/pay")).stdout).toMatch(/^route-failing:pay +critical/);
  expect.soft((await aether("alert silence add *:shop/pay")).stdout).toContain("it matches 1 alert");
  await aether("alert silence remove *:shop/pay");

  await aether(`secret set staff @${write("passwords", "ada:a-password\n")}`);
  await expect.poll(health, patiently).not.toContain("wiki");
  const { episodes } = await operator.json<AlertHistory>("alert", "history", "route-*");
  expect(episodes.map(({ id }) => id).toSorted()).toEqual(["route-closed:wiki", "route-failing:pay"]);
}, 300_000);

it("routes without an entrance are shown as one finding", async () => {
  clearInterval(visitor);
  await aether("ingress close n1 --yes");
  await expect.poll(health, patiently).toMatch(/no node is an entrance.*\n.*aether ingress open n1\n {2}also .*\n {2}also /);
  expect((await aether("app list")).stdout).toMatch(/blog +unreachable/);
}, 180_000);

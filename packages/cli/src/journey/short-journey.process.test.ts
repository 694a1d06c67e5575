/** The journey of `npm test`, which needs no program but Node: make a cluster, deploy, scale, and restore a backup. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import type { StatusView } from "../cluster/cluster/status.ts";
import { exit } from "../base/terminal/failure.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { Operator } from "../testing/operator.ts";

const patiently = { timeout: 90_000, interval: 500 };
const slow = { timeout: 200_000 };

const database = `
[[services]]
name = "db"
command = ["sleep", "600"]
cpu = 0.1
memory = "32MiB"
volumes = [{ name = "data", path = "data", size = "8MiB" }]
`;

const operator = new Operator("dev", clusterFileTemplate({ provider: "local", name: "dev" }));
const blueprint = join(operator.folder, "shop", "blueprint.toml");
let url = "";
afterAll(() => operator.dispose(), 60_000);

const visit = async (): Promise<string> => (await fetch(url)).text();
const readStatus = (): Promise<StatusView> => operator.json<StatusView>("cluster", "status");
const readRows = async (): Promise<string> => (await operator.run("exec", "db", "--", "cat", "data/rows")).stdout;

it("the default file makes a cluster of three members", slow, async () => {
  expectExit(await operator.run("cluster", "bootstrap", "--config", operator.file), exit.done);
  expect((await readStatus()).members).toHaveLength(3);
});

it("a deployed application answers, and a renamed volume does not lose its data", slow, async () => {
  expectExit(await operator.run("init", join(operator.folder, "shop")), exit.done);
  appendFileSync(blueprint, database);
  const deployed = await operator.run("deploy", blueprint);
  expectExit(deployed, exit.done);
  url = deployed.stdout.match(/^http:.*/gm)?.at(-1) ?? "";
  expect(await visit()).toContain("Hello from");

  expectExit(await operator.run("exec", "db", "--", "sh", "-c", "echo an order >data/rows"), exit.done);
  writeFileSync(blueprint, readFileSync(blueprint, "utf8").replace('name = "data"', 'name = "orders"'));
  const refused = await operator.run("deploy", blueprint);
  expectExit(refused, exit.rejected);
  expect(refused.stdout + refused.stderr).toContain("volume hello/db.0.data is left unused, with its data");
  expect(await readRows()).toBe("an order\n");
});

it("a backup brings a removed application back, with its data", slow, async () => {
  const triggered = await operator.run("backup", "trigger");
  const [, commit = ""] = /commit (\w+)/.exec(triggered.stdout) ?? [];
  expectExit(await operator.run("backup", "verify"), exit.done);
  expectExit(await operator.run("app", "remove", "hello", "--yes"), exit.done);
  expectExit(await operator.run("backup", "restore", commit, "--yes"), exit.done);
  await expect.poll(visit, patiently).toContain("Hello from");
  await expect.poll(readRows, patiently).toBe("an order\n");
});

it("the cluster grows by a member, and serves after its leader is killed", slow, async () => {
  expectExit(await operator.run("cluster", "scale", "--nodes", "4"), exit.done);
  const { members, leader } = await readStatus();
  expect(members).toHaveLength(4);
  await operator.killMember(leader ?? "");
  await expect.poll(async () => (await readStatus()).leader ?? leader, patiently).not.toBe(leader);
  await expect.poll(visit, patiently).toContain("Hello from");
});

/** On a local cluster: the command, the note of `health`, the dashboard's picture, and then the loss itself. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Rehearsal } from "@aether/core/internal/monitoring/rehearsal/routes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { Operator } from "../../testing/operator.ts";
import { Tab } from "../dashboard-page/testing/tab.ts";

const operator = new Operator("rehearsed", "");
const slow = { timeout: 180_000 };
const keysOf = {
  web: "replicas = 3",
  clock: "singleton = true",
  db: 'volumes = [{ name = "data", path = "data", size = "10MiB" }]',
};

async function nodesOf(workload: string): Promise<readonly string[]> {
  const { instances } = await operator.json<WorkloadShown>("workload", "show", workload);
  return instances.flatMap(({ node, state }) => (state === "running" && node !== null ? node : []));
}

beforeAll(async () => {
  rmSync(operator.file);
  await operator.succeed("cluster", "init", operator.file, "--name", operator.cluster);
  await operator.bootstrap();
  for (const [name, keys] of Object.entries(keysOf)) {
    const file = join(operator.folder, `${name}.toml`);
    writeFileSync(file, `name = "${name}"\ncommand = ["sleep", "900"]\ncpu = 0.1\nmemory = "32MiB"\n${keys}\n`);
    await operator.succeed("run", file);
  }
}, slow.timeout);
afterAll(() => operator.dispose(), slow.timeout);

it("the command gives each verdict, and health notes the worst", slow, async () => {
  const { stdout } = await operator.succeed("cluster", "rehearse");
  expect(stdout).toContain("db loses all data of a volume, and waits for a person");
  expect(stdout).toContain("clock returns by itself after about");
  expect(stdout.match(/web keeps? serving/g)).toHaveLength(stdout.split("\n\n").length);
  expect((await operator.succeed("cluster", "rehearse", "n1", "n2")).stdout).toContain("loses its quorum");
  expect(await operator.run("cluster", "rehearse", "rack=r9")).toMatchObject({ code: exit.notFound });
  const [home] = await nodesOf("db");
  const readNotes = async () => (await operator.succeed("health", "--fail-on", "critical")).stderr;
  await expect.poll(readNotes, { timeout: 30_000 }).toContain(`note: if ${home} dies, db loses all data`);
});

it.skipIf(chromiumPath === undefined)("the dashboard shows nodes against applications", slow, async () => {
  const browser = (await openBrowser())!;
  onTestFinished(() => browser.close());
  const tab = await Tab.open(browser, (await operator.succeed("dashboard", "--print")).stdout.trim());
  await tab.page.getByRole("link", { name: "Rehearsal" }).click();
  await tab.sees("no current copy elsewhere");
  expect(await tab.page.locator(".outcome-tile").count()).toBe(9);
  const [home = ""] = await nodesOf("clock");
  await tab.page.getByRole("button", { name: home, exact: true }).click();
  await tab.sees("starts elsewhere after a fence");
  expect(await tab.barriers()).toEqual([]);
});

it("a singleton returns by itself, as was predicted", slow, async () => {
  const [home = ""] = await nodesOf("clock");
  const { losses } = await operator.json<Rehearsal>("cluster", "rehearse", home);
  expect(losses[0]?.outcomes).toContainEqual(expect.objectContaining({ application: "clock", verdict: "returns" }));
  await operator.killNode(home);
  const countElsewhere = async () => (await nodesOf("clock")).filter((node) => node !== home).length;
  await expect.poll(countElsewhere, { timeout: 150_000, interval: 3_000 }).toBe(1);
});

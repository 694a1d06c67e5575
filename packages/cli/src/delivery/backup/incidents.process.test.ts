/** An application's backups through a stop, a dead node and a reused id, by the real commands. The tests build on each other. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 60_000, interval: 1_000 };
const operator = new Operator("incidents", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const at = (name: string): string => join(operator.folder, name);
const fileOn = (node: string, name: string): string =>
  join(operator.clusterFolder, "agents", node, "data/volumes/db.0.data", name);
const rowsOn = (node: string): string => readFileSync(fileOn(node, "rows"), "utf8");

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  return (ended.stdout + ended.stderr).replaceAll(/\s+/g, " ");
}

async function deploy(name: string): Promise<void> {
  const serviceOf = (service: string): string => `[[services]]
name = "${service}"
command = "echo a line of ${name}; exec sleep 600"
cpu = 0.05
volumes = [{ name = "data", path = "data", size = "1MiB" }]`;
  const text = `name = "${name}"
[deployment]
healthy_for = "0s"
[backup]
repository = "${at("repository")}"
password = "\${secrets:backup/password}"
max_pause = "60s"
keep_last = 1
keep_daily = 0
keep_weekly = 0
keep_monthly = 0
${serviceOf("db")}
${serviceOf("worker")}`;
  writeFileSync(at(`${name}.toml`), text);
  await aether(`deploy ${at(`${name}.toml`)}`);
}

describe.skipIf(pathOf("restic") === undefined)("the backup of an application", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    writeFileSync(at("password"), "pa55word");
    makeQuickRepository(at("repository"), "pa55word");
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 1");
    await aether(`secret set backup/password @${at("password")}`);
    await deploy("blog");
  }, 200_000);
  afterAll(() => operator.dispose());

  it("is whole while a service is stopped", async () => {
    for (const name of ["rows", "app.db", "app.db-wal"]) writeFileSync(fileOn("a1", name), "backed up");
    await aether("app stop blog/worker");
    expect(await aether("app backup create blog")).toMatch(/2 volumes, .*\(consistent\)/);
  });

  it("gives several paths, and a database with its journal", async () => {
    mkdirSync(at("here"));
    await aether(`volume restore db.0.data --path rows --path app.db --to ${at("here")}`);
    expect(readdirSync(at("here"))).toEqual(["app.db", "app.db-wal", "rows"]);
    writeFileSync(fileOn("a1", "rows"), "damaged");
    await aether("volume restore db.0.data --path app.db --path rows --yes");
    expect(rowsOn("a1")).toBe("backed up");
  });

  it("is restored without a dead node, and undone when that node has returned", async () => {
    writeFileSync(fileOn("a1", "rows"), "newer");
    await aether("cluster scale --agents 2");
    await aether("fence start a1 --reason test --yes");
    expect(await aether("app restore blog --yes")).toContain("stays on a1, which does not answer");
    expect(rowsOn("a2")).toBe("backed up");
    await aether("cluster start");
    for (const volume of ["db.0.data", "worker.0.data"])
      await expect.poll(() => aether(`volume backup list ${volume}`), patiently).toMatch(/a1\/\S+ aside/);
    await aether("app restore blog --undo --yes");
    expect(await aether("exec blog/db -- cat data/rows")).toContain("newer");
  });

  it("is followed by the printed way to the data that is set aside", async () => {
    const findWay = async () => /aether (volume restore \S+ --aside a2\S+)/.exec(await aether("volume show db.0.data"))?.[1];
    await expect.poll(findWay, patiently).toBeDefined();
    await aether(`${await findWay()} --yes`);
    expect(await aether("exec blog/db -- cat data/rows")).toContain("backed up");
  });

  it("passes to no application that gets its ids, and neither do the logs", async () => {
    // Only one volume was restored last, so the application has no newest backup.
    expect(await aether("app restore blog --yes", exit.rejected)).toContain("would undo a restore");
    await aether("app backup create blog");
    await aether("app remove blog --yes");
    for (const volume of ["db.0.data", "worker.0.data"]) await aether(`volume remove ${volume} --yes`);
    await deploy("wiki");
    expect(await aether("volume restore wiki/db.0.data --yes", exit.notFound)).toContain("of the application blog");
    expect(await aether("logs wiki --since 1h")).not.toContain("of blog");
    await aether("app backup create wiki");
    await expect.poll(() => aether("volume show wiki/db.0.data"), patiently).toContain("% of the data");

    await deploy("blog");
    await aether("app restore blog --yes");
    expect(await aether("exec blog/db -- cat data/rows")).toContain("backed up");
  });

  it("from before a rename is found after the application was deleted with its volumes", async () => {
    await aether("app rename blog news");
    await aether("app remove news --yes");
    for (const volume of ["news/db.0.data", "news/worker.0.data"]) await aether(`volume remove ${volume} --yes`);
    await deploy("news");
    await aether("app restore news --yes");
    expect(await aether("exec news/db -- cat data/rows")).toContain("backed up");
  });
});

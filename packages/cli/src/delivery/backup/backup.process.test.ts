/**
 * The backup and restore of a whole service, by the real commands. Its three instances, on two nodes, count in turn, and each writes its
 * number to both its volumes. So only data of one moment has numbers that follow each other. The tests build on each other.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Tab } from "../../monitoring/dashboard-page/testing/tab.ts";
import { Operator } from "../../testing/operator.ts";
import { chromiumPath, openBrowser } from "../deploy/testing/browser.ts";

const patiently = { timeout: 90_000, interval: 200 };
const operator = new Operator("sets", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const at = (name: string): string => join(operator.folder, name);

/** At its start an instance notes what its volumes hold. A number is a file's name, so that no pause finds it half written. */
const counter = `
const fs = require("node:fs");
const [, , shared, slot] = process.argv;
const numberIn = (folder) => Number(fs.readdirSync(folder)[0] ?? -1);
fs.writeFileSync(shared + "/seen/" + slot, JSON.stringify(["left", "right"].map(numberIn)));
setInterval(() => {
  const turn = numberIn(shared + "/turn");
  if (turn % 3 !== Number(slot)) return;
  for (const volume of ["left", "right"]) {
    if (numberIn(volume) < 0) fs.writeFileSync(volume + "/" + turn, "");
    fs.renameSync(volume + "/" + numberIn(volume), volume + "/" + turn);
  }
  fs.renameSync(shared + "/turn/" + turn, shared + "/turn/" + (turn + 1));
}, 5);
`;

const blueprint = (): string => `name = "ring"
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
[[services]]
name = "count"
artifact = "./counter.cjs"
command = ["node", "counter.cjs", "${operator.folder}", "\${instance:number}"]
instances = 3
spread = "node"
cpu = 0.2
volumes = [{ name = "left", path = "left", size = "1MiB" }, { name = "right", path = "right", size = "1MiB" }]
backup = { before = "test ! -e ${at("refuse")}-\${instance:number}" }
`;

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  return (ended.stdout + ended.stderr).replaceAll(/\s+/g, " ");
}

const turn = (): number => Number(readdirSync(at("turn"))[0]);
const forgetSeen = (): void => readdirSync(at("seen")).forEach((name) => rmSync(at(`seen/${name}`)));

/** The numbers with which the instances have started, when all three have. */
async function awaitSeen(): Promise<readonly number[]> {
  const read = () => ["0", "1", "2"].flatMap((slot) => JSON.parse(readFileSync(at(`seen/${slot}`), "utf8")) as number[]);
  await expect.poll(read, patiently).toHaveLength(6);
  return read();
}

async function awaitIdle(): Promise<void> {
  const listOpen = async () =>
    (await operator.json<{ jobs: { endedAt: number | null }[] }>("volume", "job", "list")).jobs.filter(
      ({ endedAt }) => endedAt === null,
    );
  await expect.poll(listOpen, { ...patiently, interval: 1_000 }).toEqual([]);
}

describe.skipIf(pathOf("restic") === undefined)("the backup of a service", { timeout: 300_000 }, () => {
  const backedUp = { from: 0, until: 0, id: "" };

  beforeAll(async () => {
    for (const folder of ["turn", "seen"]) mkdirSync(at(folder));
    const files = { "turn/0": "", password: "pa55word", "counter.cjs": counter, "blueprint.toml": blueprint() };
    for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
    makeQuickRepository(at("repository"), files.password);
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 2");
    await aether(`secret set backup/password @${at("password")}`);
    await aether(`deploy ${at("blueprint.toml")}`);
  }, 200_000);
  afterAll(() => operator.dispose());

  it("fails as a whole if one instance's hook fails, and the instances go on", async () => {
    await expect.poll(turn, patiently).toBeGreaterThan(10);
    writeFileSync(at("refuse-1"), "");
    expect(await aether("app backup create ring", exit.failed)).toMatch(/count\.1\.left has failed: the before hook exited/);
    rmSync(at("refuse-1"));
    expect((await operator.json<SetsShown>("app", "backup", "list", "ring", "--refresh")).backups).toEqual([]);
    await expect.poll(turn, patiently).toBeGreaterThan(turn() + 10);
  });

  it("stays whole when one volume gets a newer backup", async () => {
    backedUp.from = turn();
    const said = await aether("app backup create ring");
    backedUp.until = turn();
    expect(said).toMatch(/^backup \w{8} of ring: 6 volumes, .* \(consistent\)/);
    backedUp.id = said.split(" ")[1] ?? "";
    const [, single] = /backup ([0-9a-f]{8})/.exec(await aether("volume backup create count.2.right")) ?? [];
    expect(await aether(`app restore ring --backup ${single}`, exit.notFound)).toContain(
      `aether volume restore ring/count.2.right --backup ${single}`,
    );
    await awaitIdle();
    const { backups } = await operator.json<SetsShown>("app", "backup", "list", "ring/count", "--refresh");
    expect(backups).toMatchObject([{ id: backedUp.id, missing: [], oneMoment: true }]);
  });

  it("is restored as of one moment, although the command and the leader are killed", async () => {
    expect(await aether("app restore ring", exit.rejected)).toMatch(/6 volumes of ring with backup .*no terminal/);
    forgetSeen();
    const restore = operator.begin(["app", "restore", "ring", "--yes"]);
    await restore.sees("0 of 6 volumes are done");
    restore.process.kill("SIGKILL");
    await operator.killMember("n1");
    await aether("cluster start");
    const seen = await awaitSeen();
    expect(Math.max(...seen) - Math.min(...seen), seen.join()).toBeLessThanOrEqual(3);
    expect(Math.max(...seen)).toBeGreaterThanOrEqual(backedUp.from - 1);
    expect(Math.max(...seen)).toBeLessThanOrEqual(backedUp.until);
  });

  it("is undone as a whole", async () => {
    forgetSeen();
    const said = await aether("app restore ring --undo --yes");
    expect(said).toContain("ring is restored from the data that the restore of");
    const { backups } = await operator.json<SetsShown>("app", "backup", "list", "ring");
    expect(backups.slice(-2)).toMatchObject([{ id: backedUp.id, replaced: expect.any(Array) }, { missing: [] }]);
    expect(Math.min(...(await awaitSeen()))).toBeGreaterThan(backedUp.until);
  });

  it.skipIf(chromiumPath === undefined)("is made and listed in the dashboard", async () => {
    const browser = (await openBrowser())!;
    onTestFinished(() => browser.close());
    const tab = await Tab.open(browser, (await operator.succeed("dashboard", "--print")).stdout.trim());
    await tab.goTo("#/applications/ring");
    const readNewest = async () => (await operator.json<SetsShown>("app", "backup", "list", "ring")).backups.at(-1)?.id;
    const before = await readNewest();
    await tab.button("Back up now").click();
    await expect.poll(readNewest, { ...patiently, interval: 1_000 }).toMatch(new RegExp(`^(?!${before}$)\\w{8}$`));
    await awaitIdle();
    await tab.sees("Backup has succeeded", tab.region("Backups").first());
    await expect.poll(() => tab.page.getByRole("combobox", { name: "Backup" }).inputValue(), patiently).toBe(await readNewest());
    await tab.sees("consistent");
    expect([await tab.barriers(), tab.faults]).toEqual([[], []]);
  });

  it("is not restored into another number of instances", async () => {
    await aether("app scale ring/count --instances 2");
    expect(await aether("app restore ring --yes", exit.rejected)).toMatch(/aether app scale \S*count --instances 3/);
  });
});

/** A cluster with workloads whose members' clocks run ahead: first one of two, then both. The tests build on each other. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { dayMs } from "@aether/core/internal/kernel/person";
import { canShift, fakeTime } from "@aether/node/internal/testing/fake-time";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { Operator } from "../../testing/operator.ts";
import { Reader } from "../../testing/reader.ts";
import type { StatusView } from "./status.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n`;
const patiently = { timeout: 90_000, interval: 1_000 };
const aheadDays = 200;
const runbook = new ManualPage("runbooks/clock-ahead.md");

describe.runIf(canShift)("a cluster whose clocks run ahead", { timeout: 240_000 }, () => {
  let admin: Operator;
  const daemons = new Map<string, ChildProcess>();
  const status = () => admin.json<StatusView>("cluster", "status");
  const printed = async (...words: string[]): Promise<string> => (await admin.run(...words)).stdout;
  const linesOf = (name: string): readonly string[] => {
    const path = join(admin.folder, name);
    return existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
  };

  /** The local provider passes no environment on. */
  function start(node: string, days = 0): void {
    const words = [join(dirname(builtCommand), "aetherd.js"), "--config", join(admin.clusterFolder, "nodes", node, "node.json")];
    const env = { ...admin.env, ...(days > 0 && { ...fakeTime, FAKETIME: `+${days}d` }), NODE_COMPILE_CACHE: compileCache };
    daemons.set(node, spawn(process.execPath, words, { env, stdio: "ignore" }));
  }

  async function kill(node: string): Promise<void> {
    const daemon = daemons.get(node);
    if (daemon?.kill("SIGKILL") === true) await once(daemon, "exit");
  }

  async function daysAheadOfWrite(): Promise<number> {
    await admin.succeed("setting", "set", "tick", String(Date.now()));
    const { at } = await admin.json<{ at: number }>("setting", "show", "tick");
    return Math.abs(Math.round((at - Date.now()) / dayMs));
  }

  async function snapshotNames(): Promise<readonly string[]> {
    const { snapshots } = await admin.json<{ snapshots: { name: string }[] }>("volume", "backup", "list", "db.0.data");
    return snapshots.map(({ name }) => name);
  }

  async function runWorkload(name: string, keys: string): Promise<void> {
    const file = join(admin.folder, `${name}.toml`);
    writeFileSync(file, `name = "${name}"\n${keys}\n`);
    await admin.succeed("run", file);
  }

  async function setPassword(value: string): Promise<void> {
    const file = join(admin.folder, "password");
    writeFileSync(file, value);
    // No instance restarts while the log is dated ahead, so the command would wait in vain.
    await admin.succeed("secret", "set", "password", `@${file}`, "--detach");
  }

  beforeAll(async () => {
    admin = new Operator("clocks", toml);
    expect(await admin.bootstrap()).toMatchObject({ code: exit.done });
    await admin.succeed("cluster", "scale", "--agents", "1");
    await setPassword("first");
    const serve = `echo $PASSWORD >> ${admin.folder}/passwords; exec sleep 600`;
    const keys = [
      `command = ["sh", "-c", "${serve}"]`,
      "stay = true",
      'environment = { PASSWORD = "${secrets:password}" }',
      'volumes = [{ name = "data", path = "data", size = "8MiB" }]',
      'backup = { snapshot_schedule = "@daily" }',
    ];
    await runWorkload("db", keys.join("\n"));
  }, 180_000);
  afterAll(async () => {
    await Promise.all([...daemons.keys()].map(kill));
    await admin.run("cluster", "destroy", "--yes", "--volumes");
    await admin.dispose();
  }, 120_000);

  it("dates nothing by the clock of a member that wins the election against its only peer", async () => {
    // n2 misses an entry, so that only n1 can be elected.
    await admin.killMember("n2");
    await expect.poll(daysAheadOfWrite, patiently).toBe(0);
    await admin.killMember("n3");
    await admin.killMember("n1");
    start("n1", aheadDays);
    start("n2");
    await expect.poll(async () => (await status()).leader, patiently).toBe("n2");
    expect(await daysAheadOfWrite()).toBe(0);
    expect(await printed("cluster", "status")).toMatch(/THE CLOCK OF n1 IS (199|200)d.* ahead/);
  });

  it("says that its log is dated ahead after a majority was wrong, and is not repaired while it is", async () => {
    await kill("n2");
    start("n2", aheadDays);
    await expect.poll(daysAheadOfWrite, patiently).toBe(aheadDays);
    const refused = await admin.run("cluster", "repair-time", "--yes");
    expect(refused).toMatchObject({
      code: exit.rejected,
      stderr: expect.stringContaining("ahead of yours") as string,
    });
    await Promise.all(["n1", "n2"].map(kill));
    for (const node of ["n1", "n2"]) start(node);
    await expect.poll(daysAheadOfWrite, patiently).toBe(aheadDays);
    await runWorkload("tick", `type = "job"\nschedule = "* * * * *"\ncommand = ["sh", "-c", "echo ran >> ${admin.folder}/runs"]`);
    await setPassword("second");
    const blueprint = join(admin.folder, "blueprint.toml");
    writeFileSync(blueprint, 'name = "shop"\n[[services]]\ncommand = ["sleep", "600"]\n');
    await admin.succeed("deploy", blueprint, "--detach");
    expect(await printed("cluster", "status")).toMatch(/LOG TIME IS .* AHEAD.*aether cluster repair-time/);
    await expect.poll(() => printed("health"), patiently).toContain("aether cluster repair-time");
    expect(linesOf("passwords")).not.toContain("second");
    expect(linesOf("runs")).toEqual([]);
    expect(await printed("app", "history")).toContain("preparing");
  });

  it("goes on with schedules, restarts and releases after one command", async () => {
    const before = await snapshotNames();
    expect((await admin.run("cluster", "repair-time")).stderr).toContain("add --yes");
    expect(await new Reader(admin).type(runbook.command("aether cluster repair-time"))).toMatch(
      /log time is set back by (199|200)d/,
    );
    expect(await daysAheadOfWrite()).toBe(0);
    const repairedBy = new Date().toISOString();
    start("n3");
    await expect.poll(() => linesOf("passwords").at(-1), patiently).toBe("second");
    await expect.poll(() => printed("app", "history"), patiently).toContain("completed");
    await expect.poll(async () => (await snapshotNames()).some((name) => !before.includes(name)), patiently).toBe(true);
    await kill("n1");
    start("n1");
    await expect.poll(() => linesOf("runs").length, patiently).toBeGreaterThan(0);
    await expect.poll(async () => (await status()).quorum, patiently).toMatchObject({ holds: true, answering: 3 });
    expect((await status()).clocks).toBeUndefined();
    expect(await printed("health")).not.toContain("repair-time");
    await admin.succeed("cluster", "audit", "verify");
    await admin.succeed("backup", "create");
    await admin.succeed("backup", "verify");
    await admin.succeed("backup", "restore", "--at", repairedBy, "--dry-run");
    expect(await printed("events", "--since", repairedBy)).not.toContain("LogTimeRewound");
    expect(await admin.json("cluster", "repair-time", "--yes")).toMatchObject({ changed: false });
  });
});

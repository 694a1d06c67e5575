/** A real PostgreSQL on a local cluster returns to a second, under a writer that notes each acknowledged row. The tests build on each other. */
import { execFile, execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { secondText } from "@aether/core/internal/kernel/text/day-text";
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { stringify } from "smol-toml";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { postgresPrograms } from "../../journey/testing/guestbook.ts";
import { patiently } from "../../journey/testing/lost-cluster.ts";
import { Tab } from "../../monitoring/dashboard-page/testing/tab.ts";
import { Operator } from "../../testing/operator.ts";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";

const operator = new Operator(
  "second",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = true\n',
);
const at = (name: string): string => join(operator.folder, name);

const database = `set -e
[ -d data/pg ] || initdb --username postgres --no-locale --no-sync --auth trust --wal-segsize 1 data/pg >/dev/null
exec postgres -D data/pg -h "$PGHOST" -p "$PGPORT" -k "" -c shared_buffers=2MB`;

const blueprint = (): string =>
  stringify({
    name: "shop",
    deployment: { healthy_for: "0s", observe: "0s" },
    backup: { repository: at("repository"), password: "${secrets:backup/password}" },
    volumes: [{ name: "uploads" }],
    services: [
      {
        name: "db",
        // A node must get an uploaded program also for a restore without an instance.
        artifact: "./database.sh",
        command: ["sh", "database.sh"],
        // PostgreSQL refuses to run as root.
        ...(process.getuid?.() === 0 && { user: "nobody" }),
        cpu: 0.1,
        cpu_limit: "none",
        ports: [{ name: "sql", protocol: "tcp" }],
        volumes: [{ name: "data", path: "data" }],
        environment: { PATH: `${postgresPrograms}:/usr/bin:/bin`, PGHOST: "${instance:host}", PGPORT: "${ports:sql}" },
        stop: { signal: "SIGINT" },
      },
      { name: "files", command: ["sleep", "86400"], cpu: 0.1, volumes: [{ name: "uploads", path: "uploads" }] },
    ],
  });

async function aether(...words: readonly string[]): Promise<string> {
  const { stdout, stderr } = await operator.succeed(...words);
  return stdout + stderr;
}

const psql = ["psql", "-U", "postgres", "-AtX", "-c"];
const query = async (statement: string, service = "shop/db"): Promise<string> =>
  (await operator.succeed("exec", service, "--", ...psql, statement)).stdout.trim();
const readRows = async (service?: string): Promise<readonly number[]> =>
  (await query("select id from orders order by id", service)).split("\n").filter(Boolean).map(Number);
const inUploads = async (script: string, service = "shop/files"): Promise<string> =>
  (await operator.succeed("exec", service, "--", "sh", "-c", `cd uploads; ${script}`)).stdout.trim();
const restoreTo = (time: string): Promise<string> => aether("app", "restore", "shop", "--at", time, "--yes");

/** By row: when its commit was acknowledged. */
const acknowledged = new Map<number, number>();

/** Writes rows for some seconds, and returns them. */
async function write(forMs: number): Promise<readonly number[]> {
  const [host = "", port = ""] = (await operator.succeed("exec", "shop/db", "--", "printenv", "PGHOST", "PGPORT")).stdout.split(
    "\n",
  );
  const rows: number[] = [];
  for (const until = Date.now() + forMs; Date.now() < until; await sleep(50)) {
    const row = acknowledged.size + 1;
    await promisify(execFile)(join(postgresPrograms, "psql"), [
      "-h",
      host,
      "-p",
      port,
      ...psql.slice(1),
      `insert into orders values (${row})`,
    ]);
    acknowledged.set(row, Date.now());
    rows.push(row);
  }
  return rows;
}

describe.skipIf(pathOf("restic") === undefined || !existsSync(postgresPrograms))("a database", { timeout: 300_000 }, () => {
  let beforeDelete: readonly number[];
  let afterDelete: readonly number[];
  let deletedAt = 0;
  /** As PostgreSQL prints it. */
  let afterDeleteAt = "";

  beforeAll(async () => {
    writeFileSync(at("password"), "tuna");
    writeFileSync(at("database.sh"), database);
    writeFileSync(at("shop.toml"), blueprint());
    makeQuickRepository(at("repository"), "tuna");
    execFileSync("git", ["init", "--quiet", "--bare", "--initial-branch=main", at("cluster.git")]);
    appendFileSync(operator.file, `[backup]\nremote = "${at("cluster.git")}"\n`);
    await aether("cluster", "bootstrap", operator.file);
    await aether("secret", "set", "backup/password", `@${at("password")}`);
    await aether("deploy", at("shop.toml"));
    await vi.waitFor(() => query("create table orders (id int primary key)"), patiently);
  }, 200_000);
  afterAll(() => operator.dispose());

  it("gets a restorable window without any key or command", async () => {
    const readWindow = async () => (await operator.json<SetsShown>("app", "backup", "list", "shop")).window;
    await expect.poll(readWindow, { ...patiently, timeout: 120_000 }).toHaveLength(1);
    await aether("app", "backup", "create", "shop");
    expect(await aether("app", "backup", "list", "shop")).toMatch(/\[[# ]{60}] now\n {2}any second/);
  });

  it("returns to the second of a DELETE, and keeps the uploads that have no later backup", async () => {
    await inUploads("touch early");
    beforeDelete = await write(3_000);
    deletedAt = Number(await query("with gone as (delete from orders) select floor(extract(epoch from now()) * 1000)"));
    afterDelete = await write(1_000);
    await inUploads("touch late");
    afterDeleteAt = await query("select now()");

    const printed = await restoreTo(secondText(deletedAt).replace(" UTC", ""));
    expect(printed).toContain("uploads keeps its present data");
    expect(printed).not.toContain("warning");
    const rows = await readRows();
    expect(rows).toEqual(beforeDelete.slice(0, rows.length));
    expect(beforeDelete.slice(rows.length).filter((row) => acknowledged.get(row)! < deletedAt - 1_000)).toEqual([]);
    expect(await inUploads("echo *")).toBe("early late");
  });

  it("undoes that", async () => {
    await aether("app", "restore", "shop", "--undo", "--yes");
    expect(await readRows()).toEqual(afterDelete);
  });

  it("returns to the moment just before the command", async () => {
    const latest = await write(500);
    const now = await query("select now()");
    await query("delete from orders");
    await restoreTo(now);
    expect(await readRows()).toEqual([...afterDelete, ...latest]);
  });

  it("returns to an earlier time, and then to a later one that the restore has left behind", async () => {
    const middle = beforeDelete[Math.floor(beforeDelete.length / 2)]!;
    await aether("volume", "restore", "shop/db.0.data", "--at", new Date(acknowledged.get(middle)! + 10).toISOString(), "--yes");
    expect((await readRows()).at(-1)).toBe(middle);
    await restoreTo(afterDeleteAt);
    expect(await readRows()).toEqual(afterDelete);
  });

  it("gets one table back from a copy, by the commands of the manual", async () => {
    const page = readFileSync(join(import.meta.dirname, "../../../../../docs/guides/storage/databases.md"), "utf8");
    const recipe = /## Fetch one table\n.*?```sh\n(.*?)```/s.exec(page)?.[1] ?? expect.unreachable();
    const time = new Date(acknowledged.get(beforeDelete.at(-1)!)! + 1).toISOString();
    // The network of a local cluster cannot close a copy.
    const script = recipe.replace(/--at \S+/, `--at ${time} --internet`);
    const env = { ...process.env, ...operator.env, AETHER_HOME: operator.home };
    execFileSync("bash", ["-ec", `aether() { ${operator.node} ${operator.command} "$@"; }\n${script}`], {
      cwd: operator.folder,
      env,
    });
    expect(await readRows()).toEqual([...beforeDelete, ...afterDelete]);
  });

  it("is copied at the present moment, with the present uploads", async () => {
    const rows = [...(await readRows()), ...(await write(300))];
    await aether("app", "restore", "shop", "--as", "trial", "--at", await query("select now()"), "--internet");
    await expect.poll(() => readRows("trial/db").catch(String), patiently).toEqual(rows);
    expect(await inUploads("echo *", "trial/files")).toBe("early late");
  });

  it.skipIf(chromiumPath === undefined)("returns to a time that is picked in the dashboard", async () => {
    const browser = (await openBrowser())!;
    onTestFinished(() => browser.close());
    const tab = await Tab.open(browser, (await operator.succeed("dashboard", "--print")).stdout.trim());
    await tab.sees("shop");
    await tab.goTo("#/applications/shop");
    await tab.page.getByRole("img", { name: /^Timeline with/ }).click();
    const time = new Date(deletedAt).toISOString().slice(0, 19).replace(/:00$/, "");
    await tab.page.getByLabel("Or a time, in UTC").fill(time);
    expect(await tab.barriers()).toEqual([]);
    await tab.keep("window");
    await tab.button("Restore…").click();
    await tab.sees(`returns to ${secondText(deletedAt)}`);
    await tab.keep("plan");
    await tab.page.getByLabel("Type shop to confirm").fill("shop");
    await tab.confirm("Restore");
    const isRestored = (rows: readonly number[]): boolean => rows.includes(1) && !rows.includes(afterDelete[0]!);
    await expect.poll(() => readRows().then(isRestored, () => false), patiently).toBe(true);
    await tab.sees(`Restore to ${secondText(deletedAt)} has `);
    expect(tab.faults).toEqual([]);
  });

  it("says why a time before the window cannot be had, and refuses one in the future", async () => {
    const restore = async (time: string) => (await operator.run("app", "restore", "shop", "--at", time)).stderr;
    expect(await restore("1d ago")).toMatch(/does not reach back to .*; the nearest second that can be restored is/);
    expect(await restore(secondText(Date.now() + 3_600_000))).toContain("is in the future");
  });

  it("is started and read by a drill", async () => {
    await query("create table later as select 1");
    operator.env["AETHER_RECOVERY_PASSPHRASE"] = "five words that nobody guesses";
    await aether("app", "expire", "trial", "--yes");
    await aether("backup", "recovery-file", at("shop.recovery"));
    const printed = await aether("backup", "drill", "--recovery-file", at("shop.recovery"));
    expect(printed).toContain("the database in shop/db.0.data has started, and all its tables were read");
  });

  it("comes back with the rows of its log when the whole cluster is lost", async () => {
    const rows = [...(await readRows()), ...(await write(500))];
    const readEndOfLog = async () => {
      await aether("volume", "backup", "list", "shop/db.0.data", "--refresh");
      const { jobs } = await operator.json<{ jobs: JobShown[] }>("volume", "job", "list", "shop/db.0.data");
      return Math.max(...jobs.flatMap(({ outcome }) => outcome.spans?.at(-1)?.until ?? []));
    };
    await expect.poll(readEndOfLog, { ...patiently, interval: 5_000 }).toBeGreaterThan(acknowledged.get(rows.at(-1)!)!);
    await operator.killNode("n1");
    const printed = await aether("cluster", "rebuild", at("shop.recovery"), "--yes");
    expect(printed).toMatch(/and its log up to .*\n(?:.*\n)?warning: the database comes back newer than shop\/uploads/);
    await expect.poll(() => readRows().catch(String), patiently).toEqual(rows);
  });
});

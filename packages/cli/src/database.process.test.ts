/**
 * docs/start/run-a-database.md is typed in on the cluster of `npm start`. Between its lines the tests hold the writer's notes against
 * PostgreSQL, and look for the passwords. They build on each other.
 */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { Bindings, readPage } from "./testing/page.ts";
import { PageShell } from "./testing/page-shell.ts";

const page = readFileSync(join(import.meta.dirname, "../../../docs/start/run-a-database.md"), "utf8");
const patiently = { timeout: 120_000, interval: 500 };
const works = (program: string, ...words: string[]): boolean => spawnSync(program, words).status === 0;
const canRun =
  globSync("/usr/lib/postgresql/*/bin/postgres").length > 0 &&
  works("restic", "version") &&
  works("dig", "-v") &&
  (process.getuid?.() !== 0 || works("unshare", "--mount", "true"));

interface Note {
  readonly row: string;
  readonly acknowledgedAt: number;
}

describe.skipIf(!canRun)("docs/start/run-a-database.md", { timeout: 400_000 }, () => {
  const untyped = [...readPage(page)];
  const names = new Bindings(page);
  /** Each line has a shell of its own, so these are typed again before it. */
  const definitions: string[] = [];
  const printedSoFar: string[] = [];
  let shell: PageShell;
  let hasFailed = false;
  let writtenOff: readonly Note[] = [];

  beforeAll(() => {
    shell = new PageShell();
    shell.runMs = 200_000;
  });
  afterEach(({ task }) => void (hasFailed ||= task.result?.state === "fail"));
  afterAll(() => shell.dispose(), 120_000);

  async function run(line: string, exitCode = 0): Promise<readonly string[]> {
    if (hasFailed) throw new Error("an earlier step has failed");
    const { code, printed } = await shell.run([...definitions, line].join("\n"));
    printedSoFar.push(...printed);
    expect(code, `${line}\n${printed.join("\n")}\n`).toBe(exitCode);
    return printed;
  }

  /** Types up to the next line that holds `text`, which is left for later. */
  async function typeUpTo(text: string): Promise<void> {
    const count = untyped.findIndex((command) => command.text.includes(text));
    expect(count, `the page has no further line with ${text}`).not.toBe(-1);
    await type(count);
  }

  async function type(count: number): Promise<void> {
    for (const { line, text, exitCode, prints } of untyped.splice(0, count)) {
      const printed = await run(names.fill(text), exitCode);
      expect(prints && names.firstMissing(prints, printed), `line ${line}: ${text}\n${printed.join("\n")}\n`).toBeNull();
      if (/^export |^\w+\(\) \{/.test(text)) definitions.push(text);
    }
  }

  const inCluster = (path: string): string => join(shell.folder, "home/.aether/clusters/local", path);
  const volume = async () => JSON.parse((await run("aether volume show db.0.data -o json")).join("")) as VolumeShown;

  function notes(): readonly Note[] {
    const lines = readFileSync(inCluster("agents/n3/data/volumes/writer.0.notes/acknowledged"), "utf8").split("\n").slice(0, -1);
    return lines.map((line) => line.split(" ")).map(([row = "", at = ""]) => ({ row, acknowledgedAt: Date.parse(at) }));
  }

  /** Acknowledged rows that the database lacks. It does not rely on the page's `check`. */
  async function missingIn(database: string): Promise<readonly Note[]> {
    const acknowledged = notes();
    const rows = new Set(await run(`aether exec writer -- ./sql ${database} -c 'select at from beats'`));
    return acknowledged.filter(({ row }) => !rows.has(row));
  }

  const before = (moment: number, some: readonly Note[]) => some.filter(({ acknowledgedAt }) => acknowledgedAt < moment);

  /** Files that hold a password: as it is, in hex, or in Base64 at any offset. Links, which lead to memory, are not followed. */
  async function filesWithSecrets(): Promise<readonly string[]> {
    const needles = globSync(join(shell.folder, "home/aether-database/*.password")).flatMap((file) => {
      const value = Buffer.from(readFileSync(file, "utf8").trim());
      return [String(value), value.toString("hex"), ...[0, 1, 2].map((at) => value.subarray(at, at + 18).toString("base64"))];
    });
    expect(needles).toHaveLength(15);
    writeFileSync(join(shell.folder, "needles"), needles.join("\n"));
    // Files come and go meanwhile, so grep's exit code says nothing.
    return run("LC_ALL=C grep -rlsF -f needles ~/.aether $TUTORIAL/backups unpacked; true");
  }

  it("a writer finds PostgreSQL by name, and loses nothing when the database's agent dies", async () => {
    await typeUpTo("aether volume show");
    expect(await missingIn("db")).toEqual([]);
  });

  it("when its node dies, only rows after the stated copy are lost", async () => {
    const since = Date.now();
    await expect.poll(async () => (await volume()).replication?.asOf, patiently).toBeGreaterThan(since);
    expect(await filesWithSecrets()).toEqual([]);
    await typeUpTo("kill -9");
    const copiedAt = (await volume()).replication?.asOf ?? Number.NaN;
    await type(1);
    const killedAt = Date.now();
    await typeUpTo("aether cluster start");
    writtenOff = await missingIn("db");
    const { promoted } = await volume();
    expect(before(copiedAt, notes())).not.toEqual([]);
    expect(before(copiedAt, writtenOff)).toEqual([]);
    expect(before(killedAt - (promoted?.lossMs ?? -Infinity), writtenOff)).toEqual([]);
    expect(writtenOff.filter(({ row }) => Date.parse(row) > killedAt)).toEqual([]);
  });

  it("nothing more is lost when the leader dies, and then the resolver", async () => {
    await typeUpTo("$(agent_pid n3)");
    const log = globSync(inCluster("agents/n3/data/tasks/writer.0.*/output.log"))[0] ?? "";
    const known = readFileSync(log, "utf8").length;
    await type(1);
    await expect.poll(() => readFileSync(log, "utf8").slice(known), patiently).toContain("no address for db.service.aether");
    await typeUpTo("aether volume backup create");
    expect(await missingIn("db")).toEqual(writtenOff);
  });

  it("the files and the dump of a backup hold, on another node, all that was acknowledged before it", async () => {
    const askedAt = Date.now();
    await typeUpTo("aether workload stop copy");
    for (const database of ["copy", "copy -d dumped"]) {
      const missing = await missingIn(database);
      expect(before(askedAt, missing)).toEqual(writtenOff);
      // The name has led to the copy, which lacks what came later.
      expect(missing.at(-1)?.acknowledgedAt).toBeGreaterThan(askedAt);
    }
    expect(globSync(inCluster("agents/n2/data/volumes/db.0.data/dump.sql"))).toEqual([]);
  });

  it("PostgreSQL takes the changed secret and refuses the old one", async () => {
    await typeUpTo("aether cluster destroy");
    expect(await missingIn("db")).toEqual(writtenOff);
  });

  it("no password is in a file, an event, a backup's content or an output", async () => {
    await run(`set -e; mkdir unpacked; aether backup create; aether events --from-index 1 -o json >unpacked/events
      for repository in ~/.aether/clusters/local/nodes/*/data/backup.git; do
        git -C $repository cat-file --batch-all-objects --batch
      done >unpacked/git
      for snapshot in $(ls $TUTORIAL/backups/snapshots); do
        restic -r $TUTORIAL/backups -p $TUTORIAL/backup.password --no-cache --no-lock dump $snapshot /
      done >unpacked/volume
      grep -q SecretSet unpacked/events; grep -q sealed unpacked/git; grep -q 'COPY public.beats' unpacked/volume`);
    writeFileSync(join(shell.folder, "unpacked/outputs"), printedSoFar.join("\n"));
    expect(await filesWithSecrets()).toEqual([]);
  });

  it("a planted password and a deleted row would be noticed", async () => {
    const planted = inCluster("agents/n2/data/planted");
    const [first] = notes();
    await run(`{ printf x; cat $TUTORIAL/first.password; } | base64 >${planted}`);
    expect(await filesWithSecrets()).toEqual([planted]);
    rmSync(planted);
    await run(`aether exec writer -- ./sql db -c "delete from beats where at = '${first?.row}'"`);
    expect(await missingIn("db")).toEqual([first, ...writtenOff]);
    expect(await run("aether exec writer -- ./check db")).toEqual([expect.stringMatching(/, 1 missing$/)]);
  });

  it("the last lines clean up", () => type(untyped.length));
});

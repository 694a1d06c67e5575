/** A volume's settings, snapshots, backups and restores by the real commands, on one local cluster. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { canRunS3, pathOf, startS3 } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 90_000, interval: 20 };
const password = "planted-pa55word";

const operator = new Operator("backups", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const at = (name: string): string => join(operator.folder, name);

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  return (ended.stdout + ended.stderr).replaceAll(/\s+/g, " ");
}

/** Its path. `keys` go on in the table of its volume. */
function workloadFile(name: string, command: string, keys: string): string {
  const head = `name = "${name}"\ncommand = '${command}; exec sleep 600'\ncpu = 0.01\nmemory = "64MiB"`;
  writeFileSync(at(`${name}.toml`), `${head}\n[[volumes]]\nname = "data"\npath = "data"\n${keys}\n`);
  return at(`${name}.toml`);
}

beforeAll(async () => {
  await aether(`cluster bootstrap --config ${operator.file}`);
  await aether("cluster scale --agents 1");
});
afterAll(() => operator.dispose());

it.skipIf(pathOf("restic") === undefined || !canRunS3())(
  "a key that the bucket refuses is named by cluster apply, and by the recovery file, which fails",
  async () => {
    mkdirSync(at("s3/bucket"), { recursive: true });
    const server = await startS3(at("s3"), "planted-id", "planted-key");
    onTestFinished(() => server.stop());
    spawnSync("git", ["init", "--bare", at("remote.git")]);
    const keys = ["password", "access_key", "secret_key"].map((key) => `${key} = "\${secrets:s3/${key}}"`).join("\n");
    const sections = `[backup]\nremote = "${at("remote.git")}"\n[volume_backup]\nrepository = "s3:http://127.0.0.1:${server.port}/bucket"`;
    writeFileSync(at("bucket.toml"), `${readFileSync(operator.file, "utf8")}\n${sections}\n${keys}\n`);
    async function setSecret(key: string, value: string): Promise<void> {
      writeFileSync(at("value"), `${value}\n`);
      await aether(`secret set s3/${key} @${at("value")}`);
    }
    for (const key of ["password", "access_key", "secret_key"]) await setSecret(key, "planted-id");
    const apply = `cluster apply ${at("bucket.toml")} --yes`;
    expect(await aether(apply)).toMatch(/backups to s3:\S+ fail on n\d: .*`secret_key` does not belong to `access_key`/);

    await aether(`run ${workloadFile("notes", "true", 'size = "1MiB"')}`);
    operator.env["AETHER_RECOVERY_PASSPHRASE"] = "five words that nobody guesses";
    const printed = await aether(`backup recovery-file ${at("recovery")}`, exit.failed);
    expect([printed, existsSync(at("recovery"))]).toEqual([
      expect.stringMatching(/have failed: notes.0.data: .*the repository s3:\S+ cannot be used/),
      true,
    ]);

    await setSecret("secret_key", "planted-key");
    expect([await aether(apply), readdirSync(at("s3/bucket"), { recursive: true }).join()]).toEqual([
      expect.not.stringContaining("warning"),
      expect.not.stringContaining("locks/"),
    ]);
    await aether("workload remove notes --purge --volumes --yes");
    await aether(`cluster apply ${operator.file} --yes`);
  },
);

describe("a volume at a location", { timeout: 180_000 }, () => {
  const disk = at("ssd");
  const data = at("ssd/aether-volumes/old.0.data");
  const owner = process.getuid?.() === 0 ? 4_242 : process.getuid?.();
  const starts = () => readFileSync(join(data, "starts"), "utf8");
  const fileOf = (name: string, keys: string) =>
    workloadFile(name, `echo ${name} >>data/starts`, `location = "${disk}"\n${keys}`);

  it("waits until its disk is mounted, and gets its owner and mode", async () => {
    const run = operator.begin(["run", fileOf("old", `size = "1MiB"\nowner = "${owner}"\nmode = "750"`)]);
    await run.sees("aether-volumes; mount the share or disk");
    mkdirSync(join(disk, "aether-volumes"), { recursive: true });
    await run.ended;
    await expect.poll(starts, patiently).toBe("old\n");
    expect(statSync(data)).toMatchObject({ uid: owner, mode: 0o40_750 });
  });

  it("is read by a second workload, which cannot write", async () => {
    await aether(`run ${fileOf("report", 'size = "1MiB"\nfrom = "old"\naccess = "read-only"')}`);
    const { stdout, stderr } = await operator.run("exec", "report", "--", "sh", "-c", "cat data/starts; touch data/mine");
    expect([stdout, stderr]).toEqual(["old\n", expect.stringContaining("Read-only file system")]);
  });

  it("goes to a renamed workload, and grows", async () => {
    await aether("workload stop old");
    await aether(`run ${fileOf("pg", 'size = "2MiB"\nfrom = "old"')}`);
    await aether("workload remove old --purge --yes");
    await expect.poll(starts, patiently).toBe("old\npg\n");
    const shown = await aether("volume show old.0.data");
    for (const part of [/ 2(\.0)? MiB/, `location ${disk} writer pg readers report.0.`]) expect(shown).toMatch(part);
  });

  it("has a snapshot beside its reader, and is rolled back after its name is asked for", async () => {
    expect(await aether("volume snapshot create old.0.data --name before")).toContain("is on a1 (consistent, frozen)");
    await aether("workload remove report --purge --yes");
    writeFileSync(join(data, "starts"), "damaged\n");
    const restore = "volume restore old.0.data --snapshot before";
    expect(await aether(restore, exit.rejected)).toMatch(/restarts its instance.*no terminal/);
    await aether(`${restore} --yes`);
    await expect.poll(starts, patiently).toBe("old\npg\npg\n");
    expect(await aether("volume backup list old.0.data")).toContain(" snapshot ");
  });

  it("keeps what the rollback has replaced, and gets it back by one command", async () => {
    expect(await aether("volume backup list old.0.data")).toMatch(/before-restore-\w{8} snapshot .* replaced data, until /);
    expect(await aether("volume restore old.0.data --undo --snapshot before", exit.usage)).toContain("do not go together");
    const said = await aether("volume restore old.0.data --undo --yes");
    expect(said).toMatch(/the present data of old.0.data \(.*2(\.0)? MiB( on disk,)? on a1, no backup\) is kept for a day/);
    await expect.poll(starts, patiently).toBe("damaged\npg\n");
  });

  it("could not be undone after a migration, whose plan says so", async () => {
    await aether("volume remove old.0.data --snapshot before --yes");
    expect(await aether("volume migrate old.0.data --driver folder --dry-run")).toContain("but not after a migration");
  });

  it("is deleted with its last writer", async () => {
    await aether("workload remove pg --purge --volumes --yes");
    await expect.poll(() => readdirSync(join(disk, "aether-volumes")), patiently).toEqual([]);
  });
});

describe.skipIf(pathOf("restic") === undefined)("a backup", { timeout: 300_000 }, () => {
  const fileOf = (node: string, name: string, volume = "db.0.data"): string =>
    join(operator.clusterFolder, "agents", node, "data/volumes", volume, name);
  const read = (...place: Parameters<typeof fileOf>): string => readFileSync(fileOf(...place), "utf8");
  function declare(name: string, more = "", flags = "", code: number = exit.done): Promise<string> {
    const keys = `size = "1MiB"
[backup]
repository = "${at("repository")}"
password = "\${secrets:backup/password}"
before = 'cp data/rows data/dump; while [ -e ${at("slow")} ]; do sleep 0.1; done'
after = 'rm -f data/dump data/endless'
${more}`;
    return aether(`run ${workloadFile(name, "cat data/rows >data/seen", keys)}${flags}`, code);
  }

  it("outlives the leader, and its agent while restic runs", async () => {
    makeQuickRepository(at("repository"), password);
    writeFileSync(at("password"), password);
    await aether(`secret set backup/password @${at("password")}`);
    await declare("db", 'method = "live"');
    writeFileSync(fileOf("a1", "rows"), "three");
    // Only the hook that the next agent makes up for lets a backup end.
    writeFileSync(fileOf("a1", "endless"), "");
    truncateSync(fileOf("a1", "endless"), 2 ** 36);
    const backup = operator.begin(["volume", "backup", "create", "db.0.data"]);
    // The lock before the hook is only that of the repository's opening.
    await expect.poll(() => existsSync(fileOf("a1", "dump")), patiently).toBe(true);
    await expect.poll(() => readdirSync(at("repository/locks")).join(), patiently).toMatch(/^\w{64}$/);
    await operator.killMember("n1");
    process.kill(operator.instances("agent-instances")[0]!.process!.pid, "SIGKILL");
    await aether("cluster start");
    expect((await backup.ended).stdout, backup.stderr()).toMatch(/^backup \w{8} of db.0.data: .* \(live files, after the hook\)/);
    // The verification waits for every lock, so the first restic has ended.
    await expect
      .poll(() => aether("volume show db.0.data"), { ...patiently, interval: 300 })
      .toMatch(/backup \w{8} of .* verified .* 2% of the data/);
    expect([existsSync(fileOf("a1", "dump")), readdirSync(at("repository/snapshots")).length]).toEqual([false, 1]);
  });

  it("holds one moment and runs every night, unless the file says otherwise", async () => {
    expect(await declare("db")).not.toContain("warning");
    // The later stories wait for a restored instance to fill this file, so the backup must have it empty.
    writeFileSync(fileOf("a1", "seen"), "");
    expect(await aether("volume backup create db.0.data")).toMatch(/new \(consistent, frozen\).* were frozen for \d/);
    expect(await aether("volume show db.0.data")).toMatch(/the next is due \S+ 02:30/);
  });

  it("is deleted sooner only with consent, by the workload's file or by the cluster's", async () => {
    const consent = " --confirm-volume db.0.data";
    expect(await declare("db", "keep_daily = 1", "", exit.rejected)).toMatch(
      /keep_daily goes from 7 to 1.*--confirm-volume db.0.data/,
    );
    await declare("db", "keep_daily = 1", consent);
    const section = `[volume_backup]\nrepository = "${at("other-repository")}"\npassword = "\${secrets:backup/password}"\nkeep_monthly = 0\n`;
    writeFileSync(at("shorter.toml"), `${readFileSync(operator.file, "utf8")}\n${section}`);
    const apply = `cluster apply ${at("shorter.toml")} --yes`;
    expect(await aether(`${apply} --dry-run`)).toContain("volume db.0.data loses backups sooner: keep_monthly goes from 6 to 0");
    expect(await aether(apply, exit.rejected)).toContain(consent);
    expect(await aether(apply + consent)).toMatch(/backups to \S+\/other-repository fail on \w+.*: the folder is missing/);
    mkdirSync(at("other-repository"));
    expect(await aether(apply)).not.toContain("backups to");
  });

  it("fails if its dump fails inside a pipe", async () => {
    const keys = `size = "1MiB"\n[backup]\nrepository = "${at("repository")}"\npassword = "\${secrets:backup/password}"`;
    await aether(`run ${workloadFile("piped", "true", `${keys}\nbefore = "cat missing | gzip >data/dump.gz"`)}`);
    expect(await aether("volume backup create piped.0.data", exit.failed)).toContain("a command in a pipe of the before hook");
    await aether("workload remove piped --purge --volumes --yes");
  });

  it("keeps its password until the repository has another", async () => {
    writeFileSync(at("other"), "another");
    for (const line of [`secret set backup/password @${at("other")}`, "secret remove backup/password --force"])
      expect(await aether(line, exit.rejected)).toContain("set the new password as another secret");
  });

  it("is restored on another node when its own is fenced", async () => {
    await aether("cluster scale --agents 2");
    await aether("fence start a1 --reason test --yes");
    expect(await aether("volume restore db.0.data --yes")).toContain("db.0.data on a2 is restored from backup");
    await expect.poll(() => read("a2", "seen"), patiently).toBe("three");
    expect(read("a2", "dump")).toBe("three");
  });

  it("is found by the repository and its password alone, and goes into another workload", async () => {
    await aether("workload remove db --purge --volumes --yes");
    await declare("copy");
    expect(await aether("volume restore copy.0.data --yes", exit.notFound)).toContain("it has some of db.0.data");
    expect(await aether("volume restore copy.0.data --from-volume db.0.data --yes")).toContain(
      "aether volume restore copy.0.data --undo",
    );
    await expect.poll(() => read("a2", "seen", "copy.0.data"), patiently).toBe("three");
  });

  it("is scheduled without a restart, and can be cancelled", async () => {
    writeFileSync(fileOf("a2", "rows", "copy.0.data"), "four");
    writeFileSync(at("slow"), "");
    await declare("copy", 'schedule = "* * * * * *"\nkeep_all = true');
    await expect.poll(() => read("a2", "dump", "copy.0.data"), patiently).toBe("four");
    const { jobs } = await operator.json<{ jobs: JobShown[] }>("volume", "job", "list", "copy");
    expect(await aether(`volume job cancel ${jobs.find(({ dueAt }) => dueAt !== null)?.id}`)).toContain("is cancelled");
    expect(read("a2", "seen", "copy.0.data")).toBe("three");
  });

  it("leaves the password in no file of the cluster", () => {
    expect(spawnSync("grep", ["-rlF", "-D", "skip", password, operator.home], { encoding: "utf8" }).stdout).toBe("");
  });
});

/** Snapshots, backups and restores by the real commands, on a local cluster with two agents. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { JobShown } from "@aether/core/volume-backup/shapes";
import { makeQuickRepository } from "@aether/node/agent/volume-backup/testing/quick-repository";
import { pathOf } from "@aether/node/agent/volume-backup/testing/servers";
import { afterAll, describe, expect, it } from "vitest";
import { exit } from "../shell/failure.ts";
import { Operator } from "../testing/operator.ts";

const patiently = { timeout: 90_000, interval: 100 };
const password = "planted-pa55word";

describe.skipIf(pathOf("restic") === undefined)("backups of volumes", { timeout: 300_000 }, () => {
  const operator = new Operator("backups", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  afterAll(() => operator.dispose());
  const at = (name: string): string => join(operator.folder, name);
  const fileOf = (node: string, name: string, volume = "db.0.data"): string =>
    join(operator.clusterFolder, "agents", node, "data/volumes", volume, name);
  const read = (...place: Parameters<typeof fileOf>): string => readFileSync(fileOf(...place), "utf8");
  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    return ended.stdout + ended.stderr;
  }
  function declare(name: string, more = ""): Promise<string> {
    const spec = `name = "${name}"
command = 'cat data/rows >data/seen; exec sleep 600'
cpu = 0.01
memory = "64MiB"
[[volumes]]
name = "data"
path = "data"
size = "1MiB"
[backup]
repository = "${at("repository")}"
password = "\${secrets:backup/password}"
before = 'cp data/rows data/dump; while [ -e ${at("slow")} ]; do sleep 0.1; done'
after = 'rm -f data/dump'
${more}`;
    writeFileSync(at("workload.toml"), spec);
    return aether(`run ${at("workload.toml")}`);
  }

  it("a snapshot of a running instance comes back, after its name is asked for", async () => {
    makeQuickRepository(at("repository"), password);
    writeFileSync(at("password"), password);
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 1");
    await aether(`secret set backup/password @${at("password")}`);
    await declare("db");
    writeFileSync(fileOf("a1", "rows"), "one");
    expect(await aether("volume snapshot db.0.data --name old")).toContain(
      "snapshot old of db.0.data is on a1 (one moment, frozen)",
    );
    writeFileSync(fileOf("a1", "rows"), "two");
    expect(await aether("volume restore db.0.data --snapshot old", exit.rejected)).toMatch(/restarts its instance.*no terminal/);
    await aether("volume restore db.0.data --snapshot old --yes");
    await expect.poll(() => read("a1", "seen"), patiently).toBe("one");
  });

  it("a backup outlives its agent and the leader", async () => {
    writeFileSync(fileOf("a1", "rows"), "three");
    writeFileSync(at("slow"), "");
    const backup = operator.begin(["volume", "backup", "db.0.data"]);
    await backup.sees("running the before hook on a1");
    await operator.killMember("n1");
    process.kill(operator.instances("agent-instances")[0]!.process!.pid, "SIGKILL");
    rmSync(at("slow"));
    await aether("cluster start");
    expect((await backup.ended).stdout).toMatch(/^backup \w{8} of db.0.data: .* \(live files, after the hook\)/);
    expect(existsSync(fileOf("a1", "dump"))).toBe(false);
    await expect
      .poll(() => aether("volume show db.0.data"), patiently)
      .toMatch(/backup +\w{8} of .*\nverified .* 10% of the data/);
    expect((await aether("volume backups db.0.data")).match(/ (?:backup|snapshot) /g)).toEqual([" snapshot ", " backup "]);
  });

  it("it is restored on another node when its own is fenced", async () => {
    await aether("cluster scale --agents 2");
    await aether("fence a1 --because test --yes");
    expect(await aether("volume restore db.0.data --yes")).toContain("db.0.data on a2 is restored from backup");
    await expect.poll(() => read("a2", "seen"), patiently).toBe("three");
    expect(read("a2", "dump")).toBe("three");
  });

  it("it is found by the repository and its password alone, and goes into another workload", async () => {
    await aether("workload remove db --purge --volumes --yes");
    await declare("copy");
    expect(await aether("volume restore copy.0.data --yes", exit.notFound)).toContain("it has some of db.0.data");
    await aether("volume restore copy.0.data --from db.0.data --yes");
    await expect.poll(() => read("a2", "seen", "copy.0.data"), patiently).toBe("three");
  });

  it("a schedule begins without a restart, and its job can be cancelled", async () => {
    writeFileSync(fileOf("a2", "rows", "copy.0.data"), "four");
    writeFileSync(at("slow"), "");
    await declare("copy", 'schedule = "* * * * * *"');
    const scheduled = async () =>
      (await operator.json<{ jobs: JobShown[] }>("volume", "jobs", "copy")).jobs.find(({ dueAt }) => dueAt !== null);
    await expect.poll(scheduled, patiently).toHaveProperty("progress.step", "running the before hook");
    expect(await aether(`volume cancel ${(await scheduled())?.id}`)).toContain("is cancelled");
    expect(read("a2", "seen", "copy.0.data")).toBe("three");
  });

  it("the password is in no file of the cluster", () => {
    expect(spawnSync("grep", ["-rlF", "-D", "skip", password, operator.home], { encoding: "utf8" }).stdout).toBe("");
  });
});

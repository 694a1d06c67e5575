/**
 * The default cluster on this computer goes through the production checklist with one bucket, loses a node, and then everything.
 * The tests build on each other.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { canRunS3, pathOf, startS3, type Server } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { exit } from "../base/terminal/failure.ts";
import { Operator } from "../testing/operator.ts";
import { followChecklist, recoveryFileOf } from "./testing/checklist.ts";
import { deployNotes, patiently, repositoryPassword } from "./testing/lost-cluster.ts";

const operator = new Operator("production", "");
const at = (name: string): string => join(operator.folder, name);
const rebuild = `cluster rebuild ${recoveryFileOf(operator)} --yes`;
const tallyFile = `name = "tally"
command = "test -e data/born || date +%N >data/born; exec sleep 3600"
cpu = 0.05
singleton = true
volumes = [{ name = "data", path = "data", size = "1MiB", replicate_every = "10s" }]
`;

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, ended.stdout + ended.stderr).toBe(code);
  return ended.stdout + ended.stderr;
}

const inBucket = (name: string): string => at(`s3/backups/${name}`);
const bundles = inBucket("cluster.production");
const listBundles = () => readdirSync(bundles, { recursive: true });

/** Replaces the cluster's backups in the bucket by those in the folder `held`, and the other way round. */
function swapBundles(): void {
  renameSync(bundles, at("swapped"));
  renameSync(at("held"), bundles);
  renameSync(at("swapped"), at("held"));
}

const readVolume = (id: string): Promise<VolumeShown> => operator.json("volume", "show", id);

/** With a row, the visitor writes it. A dead node's entrance is still listed, and another test's cluster may have taken its port. */
async function visit(row?: string): Promise<string> {
  const { entrances } = await operator.json<{ entrances: EntranceShown[] }>("ingress", "list");
  for (const { settings } of entrances.filter(({ state }) => state === "serving")) {
    const options = { method: row === undefined ? "GET" : "POST" };
    const response = await fetch(`http://${settings.address}:${settings.httpPort}/${row ?? ""}`, options).catch(() => null);
    if (response !== null) return response.text();
  }
  return "no entrance answers";
}

/** The last backup that a person has made then holds a row which the volume no longer has. */
async function ruinAndRestore(): Promise<void> {
  const { id } = await operator.json<{ id: string }>("app", "backup", "create", "notes");
  await visit("ruined");
  await aether("app backup create notes");
  await aether(`app restore notes --backup ${id} --yes`);
}

describe.skipIf(pathOf("restic") === undefined || !canRunS3())("a cluster", { timeout: 400_000 }, () => {
  let server: Server;
  let born = "";
  let dead = "";
  let oldClusterId = "";

  beforeAll(async () => {
    operator.env["TMPDIR"] = operator.folder;
    mkdirSync(inBucket(""), { recursive: true });
    server = await startS3(at("s3"), "planted-id", "planted-key");
    rmSync(operator.file);
    await aether(`cluster init ${operator.file} --name production`);
    await aether(`cluster bootstrap ${operator.file}`);
    await deployNotes(operator, process.execPath);
    dead = (await readVolume("web.0.data")).node;
    writeFileSync(at("tally.toml"), `${tallyFile}constraints = { nodes = ["${dead}"] }`);
    await aether(`run ${at("tally.toml")}`);
    writeFileSync(at("tally.toml"), tallyFile);
    await aether(`run ${at("tally.toml")}`);
    await aether(`artifact upload ${at("tally.toml")} --name notes --version 1`);
    await aether("node label n2 disk=fast");
    born = await aether("exec tally -- cat data/born");
    expect(await visit("first")).toBe("rows: /first");
  }, 300_000);
  afterAll(() => operator.dispose().then(() => server.stop()));

  it("has all volumes backed up and drilled after five commands", async () => {
    const env = {
      AETHER_SECRET_BACKUP_ACCESS_KEY: "planted-id",
      AETHER_SECRET_BACKUP_SECRET_KEY: "planted-key",
      AETHER_SECRET_ALERTS_SLACK: `https://127.0.0.1:${server.port}/`,
      AETHER_SECRET_ALERTS_PING: `https://127.0.0.1:${server.port}/`,
    };
    const repository = `s3:http://127.0.0.1:${server.port}/backups`;
    expect(await followChecklist(operator, { repository, env })).toMatch(/ok: .* and 3 volumes .*; the cluster has noted/);
    expect(readdirSync(inBucket("")).toSorted()).toEqual(["app.notes", "cluster.production", "workload.tally"]);
    expect(readdirSync(bundles).map((name) => name.split("-")[0])).toEqual(["artifacts", "history", "key"]);
    expect(readdirSync(operator.folder).filter((name) => name.startsWith("aether-drill-"))).toEqual([]);
    expect(await aether("secret list")).toContain("alerts/ping");
  });

  it("fails its drill when the volumes' repository is gone", async () => {
    renameSync(inBucket("app.notes"), at("moved"));
    const printed = await aether(`backup drill --recovery-file ${recoveryFileOf(operator)}`, exit.failed).finally(() =>
      renameSync(at("moved"), inBucket("app.notes")),
    );
    expect(printed).toMatch(/FAILED: .*notes\/uploads: there is no repository/);
  });

  it("is neither recovered nor rebuilt while it answers", async () => {
    await aether(`node recover ${dead} --yes --timeout 1s`, exit.rejected);
    expect(await aether(rebuild, exit.rejected)).toContain("is not lost");
  });

  it("serves its restored data again after one command when a node is dead", async () => {
    await ruinAndRestore();
    await expect.poll(() => aether(`node recover ${dead} --dry-run`), patiently).toContain("tally.0.data: from its replica");
    const draft = `name = "draft"\ncommand = "sleep 600"\ncpu = 0.01\nmemory = "64MiB"\nconstraints = { nodes = ["${dead}"] }`;
    writeFileSync(at("draft.toml"), `${draft}\nvolumes = [{ name = "data", path = "data", size = "1MiB" }]`);
    for (const line of [`run ${at("draft.toml")}`, "volume backup create draft.0.data", "workload stop draft"])
      await aether(line);
    await operator.killNode(dead);
    // The dead node never deletes the data, so the cluster's backups keep the volume's row.
    await aether("volume remove draft.0.data --yes --detach");
    // The draft is stopped, so the command does not claim that all serves.
    expect(await aether(`node recover ${dead} --yes`)).toContain(`3 of 3 volumes of ${dead} are back\n`);
    expect(await visit("second")).toBe("rows: /first/second");
    expect(await aether("exec tally -- cat data/born")).toBe(born);
    await aether(`node recover ${dead} --yes`);
    expect(await visit()).toBe("rows: /first/second");
  });

  it("is rebuilt from the recovery file, also if the command is killed, and restores nothing twice", async () => {
    await ruinAndRestore();
    await aether("volume backup create web.0.data");
    oldClusterId = operator.journal().identity?.clusterId ?? "";
    for (const line of ["backup create", "backup push"]) await aether(line);
    cpSync(bundles, at("held"), { recursive: true });
    for (const line of ["setting set late 1", "backup create", "backup push"]) await aether(line);
    for (const node of ["n1", "n2", "n3"]) if (node !== dead) await operator.killNode(node);
    // The last push is held back, and arrives as that of an old cluster which runs out of reach.
    const withLatePush = listBundles();
    swapBundles();
    const killed = operator.begin(rebuild.split(" "));
    await killed.sees("notes/web.0.data has a newer backup");
    await killed.sees("tally.0.data: from backup");
    killed.process.kill("SIGKILL");
    await expect.poll(() => visit(), patiently).toBe("rows: /first/second");
    await visit("third");

    const overtaken = operator.begin(rebuild.split(" "));
    await overtaken.sees("validate configuration");
    swapBundles();
    expect.soft(await overtaken.ended).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("may still run") });
    const [consent] = /--ignore-backup \w+/.exec(await aether(rebuild, exit.rejected)) ?? [];
    expect.soft(listBundles()).toEqual(withLatePush);

    await aether(`${rebuild} ${consent}`);
    expect(await visit()).toBe("rows: /first/second/third");
    expect(await aether("exec tally -- cat data/born")).toBe(born);
    expect(await aether("alert receiver list")).not.toContain("restored");
    expect(await aether("node show n2")).toContain("disk=fast");
    await aether("backup create");
    await aether("backup push");
  });

  it("is downloaded from the bucket with the same recovery file, as a repository that git accepts", async () => {
    expect(await aether(`backup download ${at("copy")} --recovery-file ${recoveryFileOf(operator)}`)).toContain("and 1 artifact");
    execFileSync("git", ["-C", at("copy/backup.git"), "fsck", "--strict"]);
  });

  it("has not got back a volume that was deleted", async () => {
    await expect.poll(() => aether("volume list"), patiently).not.toContain("draft.0.data");
  });

  it("ignores the backups that the old cluster makes after the rebuild", async () => {
    const words = ["backup", "--no-cache", "--host", "tally.0.data", "--tag", `cluster=${oldClusterId}`, at("tally.toml")];
    const env = { ...process.env, RESTIC_REPOSITORY: inBucket("workload.tally"), RESTIC_PASSWORD: repositoryPassword };
    const [, late = ""] = /snapshot (\w+) saved/.exec(execFileSync("restic", words, { env, encoding: "utf8" })) ?? [];
    expect(await aether("volume backup list tally.0.data --refresh")).not.toContain(late);
    await aether("setting remove backup/replaced-clusters");
    expect(await aether("volume backup list tally.0.data --refresh")).toContain(late);
  });

  it("does not undo the restore of one volume with the application's last backup", async () => {
    await aether("volume restore web.0.data --yes");
    await aether("volume restore web.0.data --undo --yes");
    expect(await aether("app restore notes --yes", exit.rejected)).toContain("would undo a restore");
    await aether("volume restore web.0.data --yes");
    expect(await visit()).toBe("rows: /first/second/third");
  });

  it("has its backups and artifacts in the bucket under a rotated secret, and says so to the old recovery file", async () => {
    await aether("cluster rotate-secret --overlap 0 --yes");
    await aether(`backup recovery-file ${at("rotated.recovery")}`);
    expect(await aether(`backup download ${at("rotated")} --recovery-file ${at("rotated.recovery")}`)).toContain(
      "and 1 artifact",
    );
    expect(await aether(`${rebuild} --dry-run`, exit.rejected)).toContain("as after a rotation");
  });

  it("says at its end where the rebuild has put the cluster secret", async () => {
    expect(await aether("cluster destroy production --yes --volumes")).toContain("the cluster secret is kept in");
  });
});

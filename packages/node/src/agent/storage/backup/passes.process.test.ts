/**
 * Backups and snapshots of a folder in passes, with the real restic. AETHER_ROUNDS is the number of backups under writes and kills, and
 * AETHER_SEED chooses other moments for the kills.
 */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { awaitsReaderStep } from "@aether/core/internal/storage/job/limits";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { sharedRepository } from "@aether/core/internal/storage/job/repository-names";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { folderDriver } from "../drivers/folder.ts";
import { startJob } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { canMount, pathOf } from "./testing/servers.ts";
import { processTask, restoreCopy, writtenVolume as volume } from "./testing/true-backups.ts";

const rounds = Number(process.env["AETHER_ROUNDS"] ?? 3);
const seed = process.env["AETHER_SEED"] ?? "1";
const policy = { ...defaultBackupPolicy, method: "snapshot", maxPauseMs: 30_000 } as const;
const sh = (script: string, cwd: string): string => execFileSync("bash", ["-ec", script], { cwd, encoding: "latin1" });
/** Files count as unchanged only when they are this old. */
const settle = () => sleep(2_100);

/** Not in /tmp, which may be in memory. */
function setUp() {
  const folder = fs.mkdtempSync("/var/tmp/aether passes-");
  const data = join(folder, "volumes", volume);
  const repository = join(folder, "repository");
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  fs.mkdirSync(data, { recursive: true });
  makeQuickRepository(repository, "password");
  const node = {
    folder,
    data,
    driver: folderDriver(folder),
    pid: 0,
    instance: () => ({ task: processTask, pid: node.pid }),
    run: (task: JobTask, changes: Partial<JobOrder> = {}) => startJob(node, task, { inPasses: true, policy, ...changes }).outcome,
    countSnapshots: () => fs.readdirSync(join(repository, "snapshots")).length,
    restic: `export RESTIC_REPOSITORY='${repository}' RESTIC_PASSWORD=password RESTIC_CACHE_DIR='${folder}/cache'`,
    startWriter(program: string, ...words: string[]) {
      const child = spawn(program, words, { cwd: data, detached: true, stdio: ["ignore", "pipe", "inherit"] });
      const exited = once(child, "exit");
      onTestFinished(async () => void (child.kill("SIGKILL"), await exited));
      node.pid = child.pid ?? 0;
      return child;
    },
    /** The workload runs these scripts just before and just after the next first pass reads its files. */
    aroundFirstPass(before: string, after: string): void {
      fs.writeFileSync(join(folder, "before"), before);
      fs.writeFileSync(join(folder, "after"), after);
      for (const program of ["restic", "cp"]) {
        const isFirstPass = `[ "$PWD" = '${data}' ] && [ -e '${folder}/before' ]`;
        const script = `#!/bin/sh\n${isFirstPass} || exec ${pathOf(program)} "$@"
          bash -e '${folder}/before' && rm '${folder}/before' || exit
          ${pathOf(program)} "$@"; code=$?; bash -e '${folder}/after' && exit $code`;
        fs.writeFileSync(join(folder, program), script, { mode: 0o755 });
      }
      vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
      onTestFinished(() => void vi.unstubAllEnvs());
    },
    async read(backup: string, action: "list-all" | "download", path: string): Promise<Buffer> {
      const { runner, outcome } = startJob(node, { kind: "read", from: volume, backup }, {});
      await expect.poll(() => runner.report, { timeout: 30_000 }).toMatchObject({ progress: { step: awaitsReaderStep } });
      const stream = runner.reader.connect({ t: "backup", job: "", action, path });
      const [output, errors] = await Promise.all([buffer(stream.stdout), text(stream.stderr), outcome]);
      expect(errors).toBe("");
      return output;
    },
  };
  return node;
}

function idOf({ backup, fault }: Outcome): string {
  expect([fault, backup?.consistency]).toEqual([undefined, "frozen"]);
  return backup?.id ?? "";
}

const setAttribute = (path: string, value: string) => `python3 -c 'import os; os.setxattr("${path}", "user.note", b"${value}")'`;
const listContents = "find . -type f ! -empty -print0 | sort -z | xargs -0 cksum";
const listAttributes = `python3 -c 'import glob, os
print([(path, [os.getxattr(path, name) for name in os.listxattr(path)]) for path in sorted(glob.glob("noted/**", recursive=True))])'`;
const describeTree = (folder: string): readonly string[] =>
  sh(
    `export LC_ALL=C; find . -mindepth 1 -printf '%p %y %m %U:%G %n %l %Ts\\n' | sort; stat -c %a .; ${listContents}; ${listAttributes}`,
    folder,
  ).split("\n");

/** `blue` and `green` have files of the same names, sizes and times. */
const oldFiles = String.raw`
  mkdir -p kept/deep moved/deep away/deep blue green left right gone/deep to-link noted closed
  for name in kept/same kept/edited kept/deleted kept/deep/same kept.txt moved/deep/file away/deep/file gone/deep/file to-link/file \
    to-folder linked noted/file closed/file left/only right/other $'caf\xe9' 'back\tslash' $'two\nlines'; do echo "old $name" >"$name"; done
  echo 1 >blue/version; echo 2 >green/version; touch -d 2020-01-01 blue/version green/version
  ln linked kept/linked; ln kept/deep/same moved/same; ln -s /etc was-link; head -c 3000000 /dev/zero >kept/large
  ${setAttribute("noted", "old")}; ${setAttribute("noted/file", "old")}`;
const swap = (a: string, b: string): string => `mv ${a} swapped; mv ${b} ${a}; mv swapped ${b}`;
const beforeReading = `mv away ../away; ${swap("left", "right")}`;
const afterReading = String.raw`
  mv ../away away; ${swap("left", "right")}; ${swap("blue", "green")}; mv moved renamed
  for name in kept/edited kept/large linked new $'caf\xe9' 'back\tslash' closed/file; do echo new >>"$name"; done
  rm -r kept/deleted gone to-link to-folder was-link $'two\nlines'
  ln -s /etc to-link; mkdir to-folder was-link empty; echo new >to-folder/file; echo new >was-link/passwd; mkfifo pipe
  truncate -s 5M sparse; chmod 500 closed; chmod 751 .; chmod 4750 new
  ${setAttribute("noted", "new")}; ${setAttribute("noted/file", "new")}`;

const canRun = pathOf("restic") !== undefined && pathOf("python3") !== undefined;

describe.skipIf(!canRun)("a folder that is read in passes", { timeout: 120_000 }, () => {
  async function setUpChanges() {
    const node = setUp();
    sh(oldFiles, node.data);
    node.startWriter("sleep", "600");
    await settle();
    node.aroundFirstPass(beforeReading, afterReading);
    return node;
  }

  it("has a snapshot that is the folder as it was in the pause, whatever has changed under the first pass", async () => {
    const node = await setUpChanges();
    expect(await node.run({ kind: "snapshot", name: "one" })).toMatchObject({ snapshot: { consistency: "frozen" } });
    expect(describeTree(`${node.data}@snapshots/one/data`)).toEqual(describeTree(node.data));
    expect([fs.existsSync(join(node.data, "renamed")), fs.existsSync(`${node.data}@scratch`)]).toEqual([true, false]);
  });

  it("has a backup that every reader takes for that folder, also plain restic by the manual", async () => {
    const node = await setUpChanges();
    const backup = idOf(await node.run({ kind: "backup" }));
    const expected = describeTree(node.data);
    expect(describeTree(await restoreCopy(node, backup, {}))).toEqual(expected);

    const lines = (await node.read(backup, "list-all", "")).toString().trim().split("\n");
    const paths = lines.map((line) => (JSON.parse(line) as BackupFile).path);
    expect(paths).toHaveLength(Number(sh("find . -mindepth 1 -printf x | wc -c", node.data)));
    expect(paths.filter((path) => path.startsWith("kept")).join(" ")).toBe(
      "kept kept/deep kept/deep/same kept/edited kept/large kept/linked kept/same kept.txt",
    );

    for (const path of ["", "kept", "renamed"]) {
      const unpacked = fs.mkdtempSync(join(node.folder, "unpacked"));
      execFileSync("tar", ["-x"], { cwd: unpacked, input: await node.read(backup, "download", path) });
      expect(sh(listContents, unpacked)).toBe(sh(listContents, join(node.data, path)));
    }

    const manual = fs.readFileSync(new URL("../../../../../../docs/guides/storage/volume-restore.md", import.meta.url), "utf8");
    const steps = /```sh\n(restic restore [^`]*second\/removed[^`]*)```/.exec(manual)?.[1] ?? "false";
    const tag = /capture=\w+/.exec(sh(`${node.restic}; restic snapshots ${backup}`, node.folder))?.[0] ?? "";
    sh(`${node.restic}; ${steps.replaceAll("db.0.data", volume).replaceAll(/capture=\w+/g, tag)}`, node.folder);
    expect(describeTree(join(node.folder, "data"))).toEqual(expected);

    sh("rm -r kept renamed/deep; echo later >new", node.data);
    const task = { kind: "restore", from: volume, backup, path: "kept", morePaths: ["renamed/deep/file"] } as const;
    expect(await startJob({ ...node, instance: () => undefined }, task, {}).outcome).toEqual({});
    expect(sh("cat new kept/edited kept/same renamed/deep/file; [ ! -e kept/deleted ]", node.data)).toBe(
      "later\nold kept/edited\nnew\nold kept/same\nold moved/deep/file\n",
    );
  });

  it("has a backup also if its only file has vanished under restic", async () => {
    const node = setUp();
    sh("echo old >file", node.data);
    node.startWriter("sleep", "600");
    node.aroundFirstPass("mv file ../away", "mv ../away renamed");
    expect(sh("ls; cat renamed", await restoreCopy(node, idOf(await node.run({ kind: "backup" })), {}))).toBe("renamed\nold\n");
  });

  it("is one whole snapshot if nothing has changed, and no backup without its second part", async () => {
    const node = setUp();
    const tenant = canMount() ? "shop" : null;
    const upkeep = async () =>
      (await node.run({ kind: "verify", upkeep: true }, { tenant, policy: { ...policy, keep: { last: 1 } } })).backups;
    sh("mkdir cache; echo old >file", node.data);
    node.startWriter("sh", "-c", "while :; do echo >>cache/log; sleep 0.05; done");
    await settle();
    const order = { tenant, exclude: ["cache"] };
    const whole = idOf(await node.run({ kind: "backup" }, order));
    expect(sh(`${node.restic}; restic ls -q ${whole}`, node.folder)).toBe("/file\n");

    const hooked = { ...order, policy: { ...policy, before: ["sh", "-c", `echo dumped >'${node.data}/dump'`] } };
    const dumped = idOf(await node.run({ kind: "backup" }, hooked));
    node.aroundFirstPass("", `touch '${node.folder}/read'; exec sleep 1`);
    const lost = startJob(node, { kind: "backup" }, { inPasses: true, policy, ...order });
    await expect.poll(() => fs.existsSync(join(node.folder, "read")), { timeout: 30_000 }).toBe(true);
    lost.runner.close();
    await lost.outcome;
    expect(node.countSnapshots()).toBe(5);
    expect((await node.run({ kind: "list", from: volume }, { tenant })).backups).toMatchObject([
      { id: whole, listedBytes: 4, capturedAt: expect.any(Number) },
      { id: dumped, listedBytes: 11, capturedAt: expect.any(Number) },
    ]);
    expect([await upkeep(), node.countSnapshots()]).toMatchObject([[{ id: dumped, consistency: "frozen" }], 2]);
    expect(sh("cat dump file", await restoreCopy(node, dumped, { tenant }))).toBe("dumped\nold\n");
  });

  it("keeps a backup's first part while its second cannot be read", async () => {
    const node = await setUpChanges();
    const backup = idOf(await node.run({ kind: "backup" }));
    // Another job of the round has checked the repository before the store began to fail.
    const round = { checked: [sharedRepository], prunedLater: [] };
    sh(`find . -path '*/snapshots/*' -name '${backup}*' -exec sh -c 'chmod u+w "$0"; echo unreadable >"$0"' {} ';'`, node.folder);
    await node.run({ kind: "verify", upkeep: true }, { round });
    expect(node.countSnapshots()).toBe(2);
  });

  it(
    "restores to one moment, or is not listed, under writes to SQLite and a mapped file while agents are killed",
    async () => {
      const node = setUp();
      const program = join(import.meta.dirname, "testing/database-writer.py");
      await once(node.startWriter("python3", program).stdout, "data");
      const reported: string[] = [];
      let wholeMs = 0;
      for (let round = 0; round < rounds; round++) {
        const words = [join(import.meta.dirname, "testing/one-backup.ts"), node.folder, String(node.pid)];
        const agent = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
        await once(agent.stdout, "data");
        const began = performance.now();
        // The first round tells how long a backup takes. Of the others, about a third end before their kill.
        const share = (1.5 * hash("sha256", `${seed}.${round}`, "buffer").readUInt8()) / 256;
        const kill = round === 0 ? undefined : setTimeout(() => agent.kill("SIGKILL"), share * wholeMs);
        const printed = await text(agent.stdout);
        clearTimeout(kill);
        wholeMs ||= performance.now() - began;
        if (printed !== "") reported.push(idOf(JSON.parse(printed) as Outcome));
      }
      const listed = ((await node.run({ kind: "list", from: volume })).backups ?? []).map(({ id }) => id);
      expect(listed).toEqual(expect.arrayContaining(reported));
      const records: number[] = [];
      for (const id of listed) records.push(Number(sh(`python3 '${program}' check`, await restoreCopy(node, id, {}))));
      // No kill has left the writer paused.
      expect(fs.readFileSync(`/proc/${node.pid}/stat`, "utf8")).not.toContain(") T ");
      expect(records).toEqual([...new Set(records)].toSorted((a, b) => a - b));
    },
    60_000 + rounds * 30_000,
  );

  const canLoop = process.getuid?.() === 0 && pathOf("mkfs.ext4") !== undefined && spawnSync("losetup", ["-f"]).status === 0;

  it.skipIf(!canLoop)("needs room only for its changes, and names a file that is too large before any hook", async () => {
    const node = setUp();
    sh("truncate -s 100M disk; mkfs.ext4 -q -m 0 -O ^has_journal disk; mount -o loop disk volumes", node.folder);
    onTestFinished(() => void sh("umount -l volumes", node.folder));
    sh(`mkdir ${volume}; head -c 66M /dev/zero >${volume}/large`, join(node.folder, "volumes"));
    node.startWriter("sh", "-c", "while :; do echo >>log; [ ! -e busy ] || echo >>large; sleep 0.05; done");
    await settle();
    const { bavail, bsize } = fs.statfsSync(node.data);
    const made = await node.run({ kind: "backup" });
    expect([idOf(made), (made.backup?.bytes ?? 0) > 2 * bavail * bsize]).toEqual([expect.any(String), true]);

    fs.writeFileSync(join(node.data, "busy"), "");
    const { fault } = await node.run({ kind: "backup" }, { policy: { ...policy, before: ["touch", "hooked"] } });
    expect(fault).toMatch(/^the changes of story.0.data need 66.*; the largest is large \(66.*disk with snapshots or reflinks/);
    expect([fs.existsSync(join(node.folder, "hooked")), node.countSnapshots()]).toEqual([false, 2]);
  });

  it.skipIf(!canLoop || pathOf("mkfs.xfs") === undefined)(
    "with a size has its large busy file cloned, and fits its size again",
    async () => {
      const node = setUp();
      const sizeBytes = 300 * 2 ** 20;
      fs.rmdirSync(node.data);
      node.driver = folderDriver(node.folder, { isLimited: true, ownsHost: true });
      await node.driver.attach(volume, sizeBytes, "folder");
      onTestFinished(() => node.driver.delete(volume));
      sh("yes | head -c 170M >large", node.data);
      const writer = node.startWriter("sh", "-c", "while :; do echo >>large; sleep 0.05; done");
      const clones = `${node.data}@disk/mount/clones`;
      // A copy would not fit beside the original.
      const order = { sizeBytes, policy: { ...policy, before: ["sh", "-ec", `test -s '${clones}'/*/changes/large`] } };
      const backup = idOf(await node.run({ kind: "backup" }, order));
      expect((await node.run({ kind: "snapshot", name: "one" }, order)).fault).toBeUndefined();
      expect(fs.existsSync(clones)).toBe(false);
      writer.kill("SIGKILL");
      const restore = { kind: "restore", from: volume, backup } as const;
      expect(await startJob({ ...node, instance: () => undefined }, restore, { sizeBytes }).outcome).toEqual({});
      sh(`cmp -n 170M large '${node.data}@snapshots/one/data/large'`, node.data);
    },
  );

  it("is not paused at all if the pause would be too long", async () => {
    const node = setUp();
    sh("head -c 200M /dev/zero >large", node.data);
    node.startWriter("sh", "-c", "trap 'touch ../resumed' CONT; while :; do echo >>large; sleep 0.05; done");
    const { fault } = await node.run({ kind: "snapshot" }, { policy: { ...policy, maxPauseMs: 1 } });
    expect(fault).toMatch(/^story.0.data would need a pause of \d+s, and max_pause is 1s: large \(200.*\) keeps changing; move/);
    expect(fs.readdirSync(join(node.folder, "volumes")).toSorted()).toEqual([volume, `${volume}@snapshots`]);
  });
});

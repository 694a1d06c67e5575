/** The agent's side of jobs, with the real restic, real servers and real folders. The test stands in for the leader. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { JobReport, type JobTask, type Outcome } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy, type BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import * as Schema from "effect/Schema";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { AgentFolder } from "../../folder.ts";
import { attachVolumes } from "../volumes/volumes.ts";
import { assignmentOf } from "../../workloads/runtime/testing/task.ts";
import { emptyView } from "../../link/view.ts";
import type { AgentDisk } from "../../host.ts";
import { claimEpoch } from "../drivers/epoch-mark.ts";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { folderDriver } from "../drivers/folder.ts";
import { notedPromotions } from "../drivers/promotion-note.ts";
import { imageIn, Qcow2Driver } from "../drivers/qcow2.ts";
import { SharedDriver } from "../drivers/shared-folder.ts";
import { execute } from "../../workloads/runtime/execution.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { VolumeJobs } from "./jobs.ts";
import { backsUpAndRestores, orderOf } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { canMount, canRunS3, canRunSshd, makeSshKey, pathOf, startS3, startSshd } from "./testing/servers.ts";

const volume = "db.0.data";
const password = "planted-pa55word";
const restic = pathOf("restic");
const patiently = { timeout: 60_000, interval: 10 };
const sh = (script: string) => ["/bin/sh", "-c", script];
const restoreOf = ({ backup }: Outcome): JobTask => ({ kind: "restore", from: volume, backup: backup?.id ?? "" });

class Node {
  readonly folder = fs.mkdtempSync(join(tmpdir(), "aether jobs-"));
  readonly data = join(this.folder, "volumes", volume);
  readonly location = join(this.folder, "repository");
  readonly secrets: Record<string, string> = { password };
  policy: BackupPolicy = { ...defaultBackupPolicy, repository: { location: this.location, password: "${secrets:password}" } };
  driver: DiskDriver = folderDriver(this.folder);
  isRunning = true;
  order: JobOrder | undefined;
  #jobs: VolumeJobs | undefined;
  #count = 0;

  constructor() {
    fs.mkdirSync(this.data, { recursive: true });
    this.write("first");
    makeQuickRepository(this.location, password);
    onTestFinished(async () => {
      await this.#jobs?.close();
      fs.rmSync(this.folder, { recursive: true, force: true });
    });
  }

  write = (text: string): void => fs.writeFileSync(join(this.data, "file"), text);
  read = (path = join(this.data, "file")): string => fs.readFileSync(path, "utf8");
  restic = (...words: string[]): string => execFileSync("restic", words, { env: this.environment, encoding: "utf8" });
  count = (): number => fs.readdirSync(join(this.location, "snapshots")).length;

  /** From now on this script runs in place of restic, which it finds in `$restic`. */
  wrapRestic(script: string): void {
    fs.writeFileSync(join(this.folder, "restic"), `#!/bin/sh\nrestic=${pathOf("restic")}\n${script}`, { mode: 0o755 });
    vi.stubEnv("PATH", `${this.folder}:${process.env["PATH"]}`);
    onTestFinished(() => void vi.unstubAllEnvs());
  }

  get environment() {
    return {
      PATH: process.env["PATH"],
      RESTIC_REPOSITORY: this.location,
      RESTIC_PASSWORD: password,
      RESTIC_CACHE_DIR: join(this.folder, "c"),
    };
  }

  get report(): JobReport | undefined {
    const state = this.#jobs?.states[`volume-job/${volume}.${this.#count}`];
    return state && Schema.decodeUnknownSync(JobReport)(state, { onExcessProperty: "error" });
  }

  /** Starts an agent. One before it is not told, as after SIGKILL. */
  async start(): Promise<void> {
    const task = {
      id: "db.0.1",
      folder: join(this.folder, "tasks/db.0.1"),
      volumes: {},
      workload: "db",
      slot: "0",
      template: templateOf({ volumes: [{ name: "data", path: "data", sizeBytes: 1, driver: "folder" }] }),
    };
    this.#jobs = await VolumeJobs.open({
      folder: new AgentFolder(this.folder, { writeDurably: fs.promises.writeFile } as unknown as AgentDisk),
      log: { info: () => undefined, warn: () => undefined },
      artifacts: { fetch: () => Promise.reject(new Error("no backup of a volume has artifacts")) },
      launcher: { locate: () => ({ cgroups: [], mark: "", pid: undefined, start: 0 }) },
      driver: () => Promise.resolve(this.driver),
      tasks: () => (this.isRunning ? [task as Task] : []),
      exec: (_task, { command }) => execute({ command, environment: process.env, cwd: this.folder }),
      fillCommand: async (_task, command) => command,
      openBeside: () => Promise.reject(new Error("this test has no service")),
      logFile: () => join(this.folder, "log"),
      fetchSecrets: (paths) =>
        Promise.resolve(paths.map((path) => ({ value: Buffer.from(this.secrets[path] ?? "").toString("base64") }))),
      onChange: () => undefined,
    });
    this.change({});
  }

  change(changes: Partial<JobOrder>): void {
    this.order &&= { ...this.order, ...changes };
    const things = this.order && { [`volume-job/${volume}.${this.#count}`]: this.order };
    const view = { epoch: { generation: 1, index: 1 }, things: things ?? {}, refused: [] };
    this.#jobs?.obey({ view, settled: true, carries: true, leaseUntil: 0 });
  }

  async begin(task: JobTask, changes: Partial<JobOrder> = {}): Promise<void> {
    if (this.#jobs === undefined) await this.start();
    this.#count += 1;
    this.order = orderOf(task, { volume, policy: this.policy });
    this.change(changes);
  }

  async end(): Promise<Outcome> {
    await expect.poll(() => this.report, patiently).toHaveProperty("outcome");
    return (this.report as { outcome: Outcome }).outcome;
  }

  run = (...order: Parameters<Node["begin"]>): Promise<Outcome> => this.begin(...order).then(() => this.end());
  backup = (changes: Partial<JobOrder> = {}): Promise<Outcome> => this.run({ kind: "backup" }, changes);

  /** As the first start of an instance after the volume was lost. */
  async beginEmpty(tenant: string | null = null): Promise<void> {
    fs.rmSync(this.data, { recursive: true });
    const sources = { node: "a1", dataDir: this.folder, runtimes: { driver: async () => this.driver }, view: () => emptyView };
    const volumes = [{ name: "data", path: "data", sizeBytes: 1, driver: "folder" }] as const;
    await attachVolumes(sources, assignmentOf({ volumes }, { workload: "db", generation: 1, index: 5, tenant }));
    this.write("initialised");
  }

  restore(backup: Outcome, changes: Partial<JobOrder> = {}): Promise<Outcome> {
    this.isRunning = false;
    return this.run(restoreOf(backup), { swap: { generation: 1, index: 5 }, ...changes });
  }

  async expectRoundTrip(changes: Partial<JobOrder> = {}): Promise<void> {
    const backup = await this.backup(changes);
    expect(backup.fault).toBeUndefined();
    this.write("second");
    expect([await this.restore(backup, { root: backup.backup?.root ?? "" }), this.read()]).toEqual([{}, "first"]);
  }
}

describe.skipIf(pathOf("restic") === undefined)("jobs on a volume", { timeout: 120_000 }, () => {
  it("a restore brings owners, modes and links back, and swaps only on the order and without a writer", async () => {
    const node = new Node();
    const prepare =
      "mkdir 'ü x'; ln -s /etc link; ln file hard; chmod 4750 file; chmod 750 .; chown -hR 33:34 . 2>/dev/null; true";
    const listing = () =>
      execFileSync("sh", ["-c", "find . -printf '%p %y %m %U:%G %n %l\\n' | sort"], { cwd: node.data, encoding: "utf8" });
    execFileSync("sh", ["-c", prepare], { cwd: node.data });
    const before = listing();
    const backup = await node.backup();
    expect(backup.backup?.consistency).toBe("none");
    node.write("second");
    await node.begin(restoreOf(backup), { root: backup.backup?.root ?? "" });
    await expect.poll(() => node.report, patiently).toEqual({ index: 1, staged: true });
    node.change({ index: 5, swap: { generation: 1, index: 5 } });
    node.restic("snapshots");
    await expect.poll(() => node.report).toEqual({ index: 5, staged: true });
    expect([node.read(), fs.existsSync(`${node.data}@epoch`)]).toEqual(["second", false]);
    node.isRunning = false;
    node.change({});
    expect([await node.end(), node.read(), listing()]).toEqual([{}, "first", before]);
    expect(notedPromotions(node.folder, new Map())).toEqual([{ volume, generation: 1, index: 5 }]);
  });

  it("a machine's device is read from a snapshot, and comes back as a device or as a file", async () => {
    const node = new Node();
    const folders = node.driver;
    const device = join(node.folder, "device");
    const calls: string[] = [];
    const noted = (name: string) => () => Promise.resolve(void calls.push(name));
    fs.writeFileSync(device, "blocks");
    node.driver = {
      has: () => Promise.resolve(true),
      attachReader: () => Promise.resolve({ type: "device", path: device }),
      takeSnapshot: noted("take"),
      deleteSnapshot: noted("delete"),
      openSnapshot: () => Promise.resolve({ type: "device", path: device, close: noted("close") }),
      replace: (...[, , type, fill]: Parameters<typeof folders.replace>) => fill({ type, path: device }),
    } as unknown as typeof folders;
    const backup = await node.backup();
    expect([backup.backup?.consistency, calls]).toEqual(["snapshot", ["delete", "take", "close", "delete"]]);
    fs.writeFileSync(device, "broken");
    expect([await node.restore(backup, { machine: true }), node.read(device)]).toEqual([{}, "blocks"]);
    node.driver = folders;
    expect([await node.restore(backup, { machine: true }), node.read(join(node.data, "disk.raw"))]).toEqual([{}, "blocks"]);
  });

  it("UEFI's variables and the TPM come back with a machine's disk, and nothing else does", async () => {
    const node = new Node();
    const names = ["disk.raw", "disk.tpm", "disk.vars"];
    for (const name of [...names, "other"]) fs.writeFileSync(join(node.data, name), name);
    expect(await node.restore(await node.backup({ machine: true }), { machine: true })).toEqual({});
    expect(fs.readdirSync(node.data).map((name) => node.read(join(node.data, name)))).toEqual(names);
  });

  it.skipIf(pathOf("qemu-img") === undefined)(
    "a qcow2 image comes back, and a container's link does not become one",
    async () => {
      const node = new Node();
      const machine = { driver: "qcow2", machine: true } as const;
      const io = (command: string) => execFileSync("qemu-io", ["-c", `${command} 0 512`, imageIn(node.data)]);
      fs.symlinkSync(join(node.location, "config"), join(node.data, "disk.raw"));
      const linked = await node.backup();
      node.driver = new Qcow2Driver(node.driver);
      execFileSync("qemu-img", ["create", "-f", "qcow2", imageIn(node.data), "8M"]);
      io("write -P 1");
      const backup = await node.backup(machine);
      io("write -P 2");
      expect((await node.restore(linked, machine)).fault).toContain("symlink");
      io("read -P 2");
      expect([await node.restore(backup, machine), await node.driver.listSnapshots(volume)]).toEqual([{}, []]);
      io("read -P 1");
    },
  );

  it("a shared volume comes back, and is not backed up by a node that has missed its move", async () => {
    const node = new Node();
    fs.renameSync(join(node.folder, "volumes"), join(node.folder, "aether-volumes"));
    node.driver = new SharedDriver(node.folder);
    node.isRunning = false;
    await backsUpAndRestores(node.driver, "shared");
    node.wrapRestic('[ $1 != backup ] || { mkdir "$PWD@epoch"; touch "$PWD@epoch/1.2"; }; exec $restic "$@"');
    expect([(await node.backup({ driver: "shared" })).fault, node.count()]).toEqual([expect.stringContaining("epoch 1.2"), 0]);
  });

  it.skipIf(!canMount())("a tenant's live files are read through no link, and links are kept", async () => {
    const node = new Node();
    node.secrets["tenants/shop/password"] = password;
    fs.symlinkSync(node.location, join(node.data, "link"));
    // Like restic, after a folder that it has listed was replaced by a link.
    node.wrapRestic('[ $1 != backup ] || cat link/config >taken; exec $restic "$@"');
    expect(await node.restore(await node.backup({ tenant: "shop" }), { tenant: "shop" })).toEqual({});
    expect([node.read(join(node.data, "taken")), fs.readlinkSync(join(node.data, "link"))]).toEqual(["", node.location]);
  });

  it.skipIf(!canMount())("a backup may lack files that were deleted meanwhile, but no others, however many", async () => {
    const node = new Node();
    fs.writeFileSync(join(node.data, "no such file or directory"), "", { mode: 0 });
    // As restic 0.14 prints it. Without these capabilities root cannot read that file.
    const gone = '{"message_type":"error","error":{"Op":"lstat","Path":"y","Err":2},"during":"archival","item":"/v/y"}';
    node.wrapRestic(`[ $1 = backup ] || exec $restic "$@"
      setpriv --bounding-set -dac_override,-dac_read_search $restic "$@"; yes '${gone}' | head -900 >&2; exit 3`);
    const denied = /^the agent cannot read ".*no such file or directory": permission denied/;
    expect([(await node.backup()).fault, node.count()]).toEqual([expect.stringMatching(denied), 0]);
    fs.chmodSync(join(node.data, "no such file or directory"), 0o600);
    expect([(await node.backup()).fault, node.count()]).toEqual([undefined, 1]);
  });

  it("where restic gives no reason for a missing file, the backup counts only if that file is gone", async () => {
    const node = new Node();
    // As restic 0.16.4 prints it.
    const lacking = (...items: string[]) => {
      const lines = items.map((item) => JSON.stringify({ message_type: "error", error: {}, during: "archival", item }));
      node.wrapRestic(
        `[ $1 = backup ] || exec ${restic} "$@"; ${restic} "$@"; printf '%s\\n' '${lines.join("' '")}' >&2; exit 3`,
      );
      return node.backup();
    };
    expect([(await lacking("wal/1", join(node.data, "-gone"))).fault, node.count()]).toEqual([undefined, 1]);
    expect([(await lacking("wal/1", "file")).fault, node.count()]).toEqual([expect.stringContaining('cannot read "file"'), 1]);
  });

  it("sparse files come back with their holes, times and modes, also as a machine's disk", async () => {
    const node = new Node();
    const disk = join(node.data, "disk.raw");
    const bytes = 24 * 2 ** 20;
    execFileSync("sh", [
      "-c",
      `truncate -s ${bytes / 2} "$0"; echo data >>"$0"; truncate -s ${bytes} "$0"; chmod 440 "$0"`,
      disk,
    ]);
    const facts = () => execFileSync("sh", ["-c", 'cksum "$0"; stat -c "%a %.9Y" "$0"', disk], { encoding: "utf8" }).split("\n");
    const before = facts();
    const backup = await node.backup();
    const isSparse = () => fs.statSync(disk).blocks * 512 < bytes / 4;
    expect([await node.restore(backup), facts(), isSparse()]).toEqual([{}, before, true]);
    expect([await node.restore(backup, { machine: true }), facts()[0], isSparse()]).toEqual([{}, before[0], true]);
  });

  it.skipIf(!canMount())("a restore that fills the disk says so, and leaves the old data", async () => {
    const node = new Node();
    node.write("x".repeat(100_000));
    const backup = await node.backup();
    node.write("second");
    node.wrapRestic(
      `exec unshare --mount sh -c '[ $1 != restore ] || mount -t tmpfs -o size=8k none "$4"; exec "$0" "$@"' $restic "$@"`,
    );
    expect([(await node.restore(backup)).fault, node.read()]).toEqual([expect.stringContaining("a disk is full"), "second"]);
  });

  it("the schedule backs up no volume that began empty over an earlier one's backups, until a person has chosen", async () => {
    const node = new Node();
    const scheduled = () => node.backup({ scheduled: true });
    await node.beginEmpty();
    node.write("good");
    const good = await scheduled();
    await node.beginEmpty();
    expect(await scheduled()).toMatchObject({
      fault: expect.stringContaining("began empty"),
      backups: [{ id: good.backup?.id }],
    });
    expect([await node.restore(good), node.read(), (await scheduled()).fault, node.count()]).toEqual([{}, "good", undefined, 2]);
    await node.beginEmpty();
    await node.backup();
    expect([(await scheduled()).fault, node.count()]).toEqual([undefined, 4]);
    await node.beginEmpty("shop");
    expect((await node.restore(good)).fault).toContain("of another owner");
  });

  it("a snapshot, a rollback and a restore give way before the disk is full, and leave nothing", async () => {
    const node = new Node();
    const backup = await node.backup();
    const low = join(node.folder, "low");
    node.isRunning = false;
    await node.run({ kind: "snapshot", name: "one" });
    node.write("second");
    // The disk runs short while restic writes.
    node.wrapRestic(`[ $1 != restore ] || { touch '${low}'; exec sleep 600; }; exec $restic "$@"`);
    const stat = `#!/bin/sh\nif [ $1 = -f ] && [ -e '${low}' ]; then echo 99 1000 4096; else exec ${pathOf("stat")} "$@"; fi`;
    fs.writeFileSync(join(node.folder, "stat"), stat, { mode: 0o755 });
    const faults = [
      await node.restore(backup),
      await node.run({ kind: "snapshot", name: "two" }),
      await node.run({ kind: "rollback", name: "one" }, { swap: { generation: 1, index: 5 } }),
    ];
    fs.rmSync(low);
    // A driver with a pool, whose snapshots copy nothing.
    const poolRoom = () => Promise.resolve({ freeBytes: 1, totalBytes: 4_096_000 });
    Object.assign(node.driver, { poolRoom, takeSnapshot: () => Promise.resolve() });
    faults.push(await node.run({ kind: "snapshot", name: "three" }));
    for (const { fault } of faults) expect(fault).toMatch(/^it would leave less than 400/);
    expect([node.read(), faults[1]?.snapshots, fs.existsSync(`${node.data}@scratch`)]).toEqual(["second", ["one"], false]);
  });

  it("an empty volume comes back empty, with its mode", async () => {
    const node = new Node();
    fs.rmSync(join(node.data, "file"));
    fs.chmodSync(node.data, 0o751);
    const backup = await node.backup();
    node.write("second");
    expect([await node.restore(backup), fs.readdirSync(node.data), fs.statSync(node.data).mode & 0o777]).toEqual([{}, [], 0o751]);
  });

  it("a newer epoch, another tenant and a damaged repository leave the data and the old backups as they are", async () => {
    const node = new Node();
    const backup = await node.backup();
    node.write("second");
    await node.backup();
    node.secrets["tenants/shop/password"] = password;
    expect((await node.restore(backup, { tenant: "shop" })).fault).toContain("has no backup");
    await claimEpoch(node.data, { generation: 1, index: 6 });
    expect((await node.restore(backup)).fault).toContain("refuses 1.5");
    for (const pack of fs.globSync("data/*/*", { cwd: node.location }).map((name) => join(node.location, name))) {
      fs.chmodSync(pack, 0o600);
      fs.writeFileSync(pack, "rot", { flag: "r+" });
    }
    expect((await node.restore(backup, { swap: { generation: 1, index: 7 } })).fault).toContain("restic restore failed");
    node.policy = { ...node.policy, keep: { last: 1 }, verifyPercent: 100 };
    expect((await node.run({ kind: "verify", upkeep: true })).fault).toContain("repository contains errors");
    expect([node.read(), node.count(), fs.existsSync(`${node.data}@scratch`)]).toEqual(["second", 2, false]);
  });

  it("the rules remove only this cluster's backups of this volume, and a dead process's lock does not stop them", async () => {
    const node = new Node();
    const foreign = await node.backup({ cluster: "c0" });
    await node.backup();
    const newest = await node.backup();
    node.restic("backup", "--host", "web.0.data", "--tag", "cluster=c1", node.data);
    const holder = spawn("restic", ["backup", "--stdin"], { env: node.environment });
    await expect.poll(() => fs.readdirSync(join(node.location, "locks")).join(), patiently).toMatch(/^\w{64}$/);
    node.policy = { ...node.policy, keep: { last: 1 } };
    await node.begin({ kind: "verify", upkeep: true });
    await expect
      .poll(() => JSON.stringify(node.report), patiently)
      .toContain(`a lock of ${hostname().slice(0, 32)} (if that host is dead, until `);
    holder.kill("SIGKILL");
    await once(holder, "exit");
    expect((await node.end()).backups?.map(({ id }) => id)).toEqual([foreign.backup?.id, newest.backup?.id]);
    expect((await node.run({ kind: "list", from: volume })).others).toEqual(["web.0.data"]);
  });

  it("a restore passes the exclusive lock of a host that no longer works", async () => {
    const node = new Node();
    const backup = await node.backup();
    node.write("second");
    // This command takes the exclusive lock, and then waits for a password that never comes.
    const holder = spawn("restic", ["key", "passwd"], { env: node.environment });
    onTestFinished(() => void holder.kill("SIGKILL"));
    await expect.poll(() => fs.readdirSync(join(node.location, "locks")).join(), patiently).toMatch(/^\w{64}$/);
    expect(() => node.restic("dump", "latest", "/file")).toThrow("locked exclusively");
    expect([await node.restore(backup), node.read()]).toEqual([{}, "first"]);
  });

  it("the error of a command inside a hook's pipe fails the backup, and is in the instance's log", async () => {
    const node = new Node();
    const outcome = await node.run({ kind: "backup" }, { policy: { ...node.policy, before: sh("nosuchdump | cat >dump") } });
    expect(outcome).toEqual({ fault: expect.stringContaining("a command in a pipe of the before hook exited with code 127") });
    expect(node.read(join(node.folder, "log"))).toMatch(/the before hook printed: .*nosuchdump/);
  });

  it("the second hook runs after a failed backup, a failed or slow first hook and a cancellation", async () => {
    const node = new Node();
    const hooked = (before: string, more = {}) => ({
      policy: { ...node.policy, before: sh(before), after: sh("echo >>afters"), ...more },
    });
    expect((await node.backup(hooked("echo private; exit 3"))).fault).toMatch(/^the before hook exited with code 3;[^p]*output/);
    expect(node.read(join(node.folder, "log"))).toContain("private");
    expect((await node.backup(hooked("sleep 600", { hookTimeoutMs: 700 }))).fault).toContain("raise hook_timeout");
    await node.begin({ kind: "backup" }, hooked("touch begun; sleep 600"));
    await expect.poll(() => fs.existsSync(join(node.folder, "begun")), patiently).toBe(true);
    node.change({ cancelling: true });
    expect((await node.end()).fault).toBe("it was cancelled");
    node.wrapRestic('[ $1 != backup ] || exit 1; exec $restic "$@"');
    expect((await node.backup(hooked("true"))).fault).toContain("restic backup failed");
    // No hook runs for a repository that does not open.
    node.secrets["password"] = "wrong";
    expect((await node.backup(hooked("true"))).fault).toContain("the password does not open the repository");
    expect([node.read(join(node.folder, "afters")), node.count()]).toEqual(["\n\n\n\n", 0]);
  });

  it("the next agent makes up for the second hook and leaves one backup; a third one only reports", async () => {
    const node = new Node();
    node.policy = {
      ...node.policy,
      before: sh("echo before >>hooks"),
      after: sh("echo after >>hooks; cp -a volume-jobs/. kept"),
    };
    await node.backup();
    // The record as it was during the second hook.
    fs.cpSync(join(node.folder, "kept"), join(node.folder, "volume-jobs"), { recursive: true });
    await node.start();
    const outcome = await node.end();
    await node.start();
    expect([await node.end(), outcome.backup?.consistency, node.count()]).toEqual([outcome, "hook", 1]);
    expect(node.read(join(node.folder, "hooks"))).toBe("before\nafter\nafter\nbefore\nafter\n");
  });

  it("a repository is made only in a folder that is there, and never in place of one with backups", async () => {
    const node = new Node();
    fs.rmSync(node.location, { recursive: true });
    expect((await node.backup({ mayInit: true })).fault).toContain("this node has no folder");
    fs.mkdirSync(node.location);
    expect((await node.backup()).fault).toContain("is gone; mount it");
    expect((await node.backup({ mayInit: true })).backup?.bytes).toBe(5);
  });

  it.skipIf(!canRunSshd())("SFTP takes only the named key of the server", async () => {
    const node = new Node();
    const folder = fs.mkdtempSync(join(tmpdir(), "aether-sshd-"));
    const user = makeSshKey(join(folder, "user"));
    const host = makeSshKey(join(folder, "host"));
    const server = await startSshd(folder);
    onTestFinished(() => (server.stop(), fs.rmSync(folder, { recursive: true })));
    makeQuickRepository(join(folder, "r"), password);
    node.secrets["key"] = user.secret.trim().replaceAll("\n", "\r\n");
    const location = `sftp://root@127.0.0.1:${server.port}/${folder}/r`;
    const repository = { location, password: "${secrets:password}", sshKey: "${secrets:key}", hostKey: user.known };
    expect((await node.backup({ policy: { ...node.policy, repository } })).fault).toContain("the server's key is not");
    node.policy = { ...node.policy, repository: { ...repository, hostKey: host.known } };
    await node.expectRoundTrip();
  });

  it.skipIf(!canRunS3())("S3 gets a new repository, and an error repeats no key", async () => {
    const node = new Node();
    const server = await startS3(join(node.folder, "s3"), "planted-id", "planted-key");
    onTestFinished(() => server.stop());
    const keys = { password: "${secrets:password}", accessKey: "${secrets:id}", secretKey: "${secrets:key}" };
    node.policy = { ...node.policy, repository: { location: `s3:http://127.0.0.1:${server.port}/bucket/db`, ...keys } };
    Object.assign(node.secrets, { id: "planted-id", key: "planted-wrong" });
    const { fault } = await node.backup({ mayInit: true });
    expect([fault, fault?.includes("planted")]).toEqual([
      expect.stringMatching(/^the repository s3:\S+ cannot be used: /),
      false,
    ]);
    node.secrets["key"] = "planted-key";
    await node.expectRoundTrip({ mayInit: true });
  });
});

/** Operators and programs arrange a volume too: with mounts, links and owners. The test stands in for the leader of a real node. */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { toStreamOrder } from "@aether/core/internal/workloads/exec/order";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { NodeWork } from "../agent/node-work.ts";
import { startJob } from "../agent/storage/backup/testing/backup-story.ts";
import { makeQuickRepository } from "../agent/storage/backup/testing/quick-repository.ts";
import { pathOf } from "../agent/storage/backup/testing/servers.ts";
import { folderDriver } from "../agent/storage/drivers/folder.ts";
import { pinLinkLines } from "../agent/workloads/runtime/pin-link.ts";
import { assignmentOf, disposeTask, taskOf } from "../agent/workloads/runtime/testing/task.ts";
import { endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { canMount, mountShare } from "../testing/bind-mount.ts";
import { openWork, order } from "./testing/open-work.ts";

type Entry = Template["volumes"][number];

const id = "web.0.data";
const entry: Entry = { name: "data", path: "site/uploads", sizeBytes: 2 ** 20, driver: "folder" };
const patiently = { timeout: 30_000, interval: 50 };
const hasRestic = Boolean(pathOf("restic"));

class TestNode {
  readonly dataDir = fs.mkdtempSync(join(tmpdir(), "aether guarded-"));
  readonly things: Record<string, unknown> = {};
  #work: NodeWork | undefined;
  #index = 10;
  /** By workload. */
  readonly #placements = new Map<string, string>();

  constructor() {
    onTestFinished(async () => {
      await this.#work?.close();
      await endWorkIn(this.dataDir, "kill");
      fs.rmSync(this.dataDir, { recursive: true });
    });
  }

  get work(): NodeWork {
    return this.#work!;
  }

  folderOf = (volume = id): string => join(this.dataDir, "volumes", volume);
  read = (name: string, volume = id): string => textIn(join(this.folderOf(volume), name));
  stateOf = (thing: string): unknown => this.work.observe().states[thing];
  reportOf = (workload = "web"): unknown => this.stateOf(`placement/${this.#placements.get(workload)}`);

  orderVolume(changes: Partial<VolumeOrder>, volume = id): void {
    const before = this.things[`volume/${volume}`] as VolumeOrder | undefined;
    const kept = { wanted: "kept", index: 1, driver: "folder", sizeBytes: 2 ** 20, processPaths: null };
    this.things[`volume/${volume}`] = { ...kept, ...before, ...changes };
    if (this.#work !== undefined) order(this.#work, { ...this.things });
  }

  /** Replaces the workload's placement, as an update does. */
  async place(changes: Partial<Template> = {}, workload = "web"): Promise<void> {
    this.#work ??= await openWork(this.dataDir);
    this.#end(workload);
    this.#index += 10;
    const placement = `${workload}.0.p${this.#index}`;
    const template = { command: ["sh", "-c", "echo up; exec sleep 600"], volumes: [entry], ...changes };
    this.#placements.set(workload, placement);
    this.things[`placement/${placement}`] = assignmentOf(template, { index: this.#index, workload });
    this.orderVolume({}, `${workload}.0.data`);
  }

  async run(changes: Partial<Template> = {}, workload = "web"): Promise<void> {
    await this.place(changes, workload);
    await this.awaitRun(workload);
  }

  async awaitRun(workload = "web"): Promise<void> {
    const output = (): string => textIn(this.work.logFile(this.#placements.get(workload) ?? "") ?? "");
    await vi.waitFor(() => expect(output(), JSON.stringify(this.reportOf(workload))).toContain("up"), patiently);
    await vi.waitFor(() => expect(this.reportOf(workload)).toMatchObject({ phase: "running" }), patiently);
  }

  async stop(): Promise<void> {
    this.#end("web");
    this.orderVolume({});
    await vi.waitFor(() => expect(this.work.listTasks()).toEqual([]), patiently);
  }

  async exec(command: readonly string[], input = Buffer.alloc(0), workload = "web") {
    const run = await this.work.exec(this.#placements.get(workload) ?? "", { command });
    run.stdin.end(input);
    const [code, output, error] = await Promise.all([run.exited, text(run.stdout), text(run.stderr)]);
    return { code, output, error };
  }

  sh = async (line: string, workload = "web"): Promise<string> =>
    (await this.exec(["sh", "-c", line], undefined, workload)).output;

  /** Copies what the script makes as `item` into the working folder, as `aether workload cp ./site web:` does. */
  copyIn(script: string) {
    const cwd = fs.mkdtempSync(join(this.dataDir, "source-"));
    const archive = execFileSync("sh", ["-ec", `${script}; touch complete; tar -c item complete`], { cwd });
    return this.exec(toStreamOrder({ t: "upload", placement: "web.0", path: ".", name: "site" }, "1").command, archive);
  }

  /** With the node's first task as the volume's writer, unless `isAtRest`. */
  job(task: JobTask, changes: Partial<JobOrder> = {}, isAtRest = true) {
    if (task.kind === "backup") makeQuickRepository(join(this.dataDir, "repository"), "password");
    const instance = () => (isAtRest ? undefined : { task: this.work.listTasks()[0]!, pid: undefined });
    const setting = { folder: this.dataDir, driver: folderDriver(this.dataDir), instance };
    return startJob(setting, task, { volume: id, swap: { generation: 1, index: this.#index + 1 }, ...changes }).outcome;
  }

  /** Resolves with the one folder that the node reports as set aside. */
  async findAside(): Promise<string> {
    const listed = { leftovers: [expect.stringContaining(`${id}@aside-`)] };
    await vi.waitFor(() => expect(this.stateOf(`volume/${id}`)).toMatchObject(listed), patiently);
    return (this.stateOf(`volume/${id}`) as { leftovers: string[] }).leftovers[0] ?? "";
  }

  #end(workload: string): void {
    const placement = this.#placements.get(workload);
    if (placement !== undefined) this.things[`placement/${placement}`] = { wanted: "ended" };
  }
}

/** The agent then makes no mounts. */
function pretendNotRoot(): void {
  const getuid = vi.spyOn(process as { getuid(): number }, "getuid").mockReturnValue(54_321);
  onTestFinished(() => getuid.mockRestore());
}

describe.skipIf(!canMount)("a share that is mounted in a volume", () => {
  async function withShare() {
    const node = new TestNode();
    await node.run();
    await node.stop();
    await node.job({ kind: "snapshot", name: "one" });
    const point = join(node.folderOf(), "my media");
    return { node, refusal: expect.stringContaining(`${point} is a mount point`), ...mountShare(point) };
  }

  it("stops the volume's deletion before anything is gone, and is named in the report until it is unmounted", async () => {
    const { node, refusal, readFilm, unmount } = await withShare();
    node.orderVolume({ wanted: "deleted", index: 2 });
    await expect.poll(() => node.work.observe().volumeFaults).toEqual([{ volume: id, why: refusal }]);
    expect([readFilm(), fs.readdirSync(`${node.folderOf()}@snapshots`)]).toEqual(["precious", ["one"]]);
    unmount();
    await expect.poll(() => node.stateOf(`volume/${id}`)).toEqual({ deleted: 2 });
    expect([node.work.observe().volumeFaults, readFilm()]).toEqual([[], "precious"]);
  });

  it.each<JobTask>([{ kind: "rollback", name: "one" }, { kind: "empty" }])(
    "stops the job %j, and stays where it is",
    async (task) => {
      const { node, refusal, readFilm } = await withShare();
      expect((await node.job(task, { keepAs: "kept" })).fault).toEqual(refusal);
      expect([readFilm(), node.read("my media/film")]).toEqual(["precious", "precious"]);
    },
  );

  it("is not set aside with the data of a former primary", async () => {
    const { node, refusal } = await withShare();
    node.orderVolume({
      index: 2,
      holders: { primary: "other", replica: null, superseded: true, promoting: false, promoted: null },
    });
    await expect.poll(() => node.work.observe().volumeFaults).toEqual([{ volume: id, why: refusal }]);
    expect(node.read("my media/film")).toBe("precious");
  });

  it("outlasts the removal of a snapshot that it has got into", async () => {
    const { node } = await withShare();
    const { readFilm } = mountShare(`${node.folderOf()}@snapshots/one/data/media`);
    expect((await node.job({ kind: "remove-snapshot", name: "one" })).fault).toContain("one/data/media is a mount point");
    expect(readFilm()).toBe("precious");
  });

  it("is seen by the process, and keeps its owner when the volume gets another", async () => {
    const { node, refusal, share } = await withShare();
    await node.run();
    expect(await node.sh("cat 'site/uploads/my media/film'")).toBe("precious");
    await node.place({ volumes: [{ ...entry, owner: "1000:1000" }] });
    await expect.poll(() => node.reportOf()).toMatchObject({ phase: "refused", message: refusal });
    expect(fs.statSync(join(share, "film")).uid).toBe(0);
  });

  it("stops a copy that replaces the volume's content", async () => {
    const { node } = await withShare();
    const copy = node.work.execInVolume({ id, writes: true, kind: "container", setsOwners: true }, ["true"]);
    await expect(copy).rejects.toThrow("my media is a mount point");
  });

  it("outlasts an update if it is in the working folder instead, and the successor names it", async () => {
    const node = new TestNode();
    await node.run();
    const { readFilm, unmount } = mountShare(join(node.work.listTasks()[0]!.folder, "work/media"));
    await node.place();
    await expect.poll(() => node.reportOf()).toMatchObject({ message: expect.stringContaining("work/media is a mount point") });
    expect(readFilm()).toBe("precious");
    unmount();
    await node.awaitRun();
  });
});

describe.skipIf(!canMount)("the link to a process's volume", () => {
  const users = [
    ["another user", { user: "nobody" }],
    ["root", {}],
  ] as const;

  it.each([...users, ["an agent that is not root", null] as const])(
    "outlasts a copied folder under %s",
    async (_who, changes) => {
      if (changes === null) pretendNotRoot();
      const node = new TestNode();
      await node.run(changes ?? {});
      expect(await node.copyIn("mkdir -p item/uploads; echo copied >item/uploads/a")).toMatchObject({ code: 0 });
      expect(await node.copyIn("mkdir item; touch item/uploads")).toMatchObject({
        error: expect.stringContaining("is a folder"),
      });
      await node.sh("echo written >site/uploads/b");
      await node.run(changes ?? {});
      expect(await node.sh("cat site/uploads/a site/uploads/b")).toBe("copied\nwritten\n");
    },
  );

  it.each(users)("cannot be removed or moved by a program of %s, and the data stays", async (_who, changes) => {
    const node = new TestNode();
    const script = `echo old >site/uploads/a; rm -rf site/uploads; mkdir site/uploads; rm -rf site; mv site former
      mkdir -p site/uploads; echo new >site/uploads/b; echo up; exec sleep 600`;
    await node.run({ ...changes, command: ["sh", "-c", script] });
    await node.sh("rm -rf site; mkdir -p site/uploads; echo later >site/uploads/c");
    expect(["a", "b", "c"].map((name) => node.read(name))).toEqual(["old\n", "new\n", "later\n"]);
  });

  it("is pinned on a node without perl too", () => {
    const task = taskOf({ volumes: [entry] });
    onTestFinished(() => disposeTask(task));
    const script = ["mkdir -p work/site; ln -s /nowhere work/site/uploads", ...pinLinkLines(task, false), "rm -rf work/site"];
    spawnSync("unshare", ["--mount", "sh", "-c", script.join("\n")], { cwd: task.folder });
    expect(fs.readlinkSync(join(task.folder, "work/site/uploads"))).toBe("/nowhere");
  });
});

it("a folder that a program puts in place of its volume under an agent that is not root is reported, and kept", async () => {
  pretendNotRoot();
  const node = new TestNode();
  await node.run();
  await node.sh("echo old >site/uploads/a; rm -rf site/uploads; mkdir site/uploads; echo new >site/uploads/b");
  const why = expect.stringContaining("web.0 has replaced its link site/uploads");
  await expect.poll(() => node.work.observe().volumeFaults).toEqual([{ volume: id, why }]);
  for (const kind of ["backup", "snapshot"] as const) expect((await node.job({ kind }, {}, false)).fault).toEqual(why);
  await node.run();
  expect([await node.sh("ls site/uploads/"), textIn(join(await node.findAside(), "b"))]).toEqual(["a\n", "new\n"]);
  await expect.poll(() => node.work.observe().volumeFaults).toEqual([]);
});

describe.skipIf(!canMount || !hasRestic)("a restored copy of data with absolute links", () => {
  async function backUpWithLink(node: TestNode): Promise<JobTask> {
    await node.run();
    await node.sh('cd site/uploads; mkdir wal; echo first >wal/log; ln -s "$AETHER_VOLUME_DATA/wal" current');
    return { kind: "restore", from: id, backup: (await node.job({ kind: "backup" })).backup?.id ?? "" };
  }

  async function writeToCopy(node: TestNode, restore: JobTask, original: TestNode): Promise<void> {
    expect((await node.job(restore, { volume: "test.0.data" })).fault).toBeUndefined();
    await node.run({}, "test");
    await node.sh("echo test >>site/uploads/current/log", "test");
    expect([original.read("wal/log"), node.read("wal/log", "test.0.data")]).toEqual(["first\n", "first\ntest\n"]);
  }

  it("writes into itself", async () => {
    const node = new TestNode();
    await writeToCopy(node, await backUpWithLink(node), node);
  });

  it("does so too under an agent that is not root", async () => {
    const node = new TestNode();
    node.orderVolume({ processPaths: { path: node.folderOf(), folder: "/gone" } });
    await node.job(await backUpWithLink(node), { volume: "test.0.data" });
    pretendNotRoot();
    await node.run({}, "test");
    await node.sh("echo test >>site/uploads/current/log", "test");
    expect([node.read("wal/log"), node.read("wal/log", "test.0.data")]).toEqual(["first\n", "first\ntest\n"]);
  });

  it.each(["the same agent", "another agent of the host"])(
    "does so too if the original has its real path, under %s",
    async (where) => {
      const node = new TestNode();
      node.orderVolume({ processPaths: { path: node.folderOf(), folder: "/gone" } });
      const restore = await backUpWithLink(node);
      expect(fs.readlinkSync(join(node.folderOf(), "current"))).toBe(join(node.folderOf(), "wal"));
      const target = where === "the same agent" ? node : new TestNode();
      if (target !== node) fs.symlinkSync(join(node.dataDir, "repository"), join(target.dataDir, "repository"));
      await writeToCopy(target, restore, node);
    },
  );
});

describe.skipIf(!canMount)("the owners of a volume's files", () => {
  const ownedBy = (owner: string): Partial<Template> => ({ volumes: [{ ...entry, owner }] });
  const listOwners = (node: TestNode): Promise<string> => node.sh("cd site/uploads; stat -c '%n=%u:%g' . *");
  const arrange = "cd site/uploads; touch a b c; chown 1000:1000 a; chown 1000:50 b; chown 1001:1001 c; chgrp 50 .";

  it("change only with the workload's file, and only where they were the previous owner", async () => {
    const node = new TestNode();
    await node.run(ownedBy("1000:1000"));
    await node.sh(`${arrange}; chown 1001 .`);
    await node.run(ownedBy("1000:1000"));
    expect(await listOwners(node)).toBe(".=1001:50\na=1000:1000\nb=1000:50\nc=1001:1001\n");
    await node.run(ownedBy("2000:2000"));
    expect(await listOwners(node)).toBe(".=2000:2000\na=2000:2000\nb=2000:50\nc=1001:1001\n");
  });

  it("stay as they are in data that has come without notes", async () => {
    const node = new TestNode();
    await node.run(ownedBy("1000:1000"));
    await node.sh(arrange);
    fs.rmSync(`${node.folderOf()}@epoch`, { recursive: true });
    await node.run(ownedBy("1000:1000"));
    expect(await listOwners(node)).toBe(".=1000:50\na=1000:1000\nb=1000:50\nc=1001:1001\n");
  });

  it("follow the file after a rollback to the time of another owner", async () => {
    const node = new TestNode();
    await node.run(ownedBy("1000:1000"));
    await node.job({ kind: "snapshot", name: "one" });
    await node.run(ownedBy("2000:2000"));
    await node.stop();
    await node.job({ kind: "rollback", name: "one" });
    await node.run(ownedBy("2000:2000"));
    expect(fs.statSync(node.folderOf()).uid).toBe(2000);
  });

  it("of other users stay when the process gets another user", async () => {
    const node = new TestNode();
    await node.run();
    await node.sh("cd site/uploads; touch a c; chown 1001:1001 c");
    await node.run({ user: "2000:2000" });
    expect(await listOwners(node)).toBe(".=2000:2000\na=2000:2000\nc=1001:1001\n");
  });
});

it("a new volume starts empty where a removed one has left its data, which is set aside and listed", async () => {
  const node = new TestNode();
  await node.run();
  await node.sh("echo removed >site/uploads/a");
  await node.stop();
  node.orderVolume({ used: false, index: 25, madeAt: { generation: 1, index: 25 } });
  await node.run();
  expect(await node.sh("echo new >site/uploads/b; ls site/uploads/")).toBe("b\n");
  // The cluster has not heard yet that an instance has run with it.
  await node.run();
  expect([await node.sh("ls site/uploads/"), textIn(join(await node.findAside(), "a"))]).toEqual(["b\n", "removed\n"]);
});

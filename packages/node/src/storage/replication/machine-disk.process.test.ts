/** Copies of a disk that a real QEMU has open. No guest boots: the monitor's qemu-io writes as a guest would. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { loadDriver } from "../../agent/storage/drivers/list.ts";
import { LvmDriver } from "../../agent/storage/drivers/lvm.ts";
import { hasRoom } from "../../agent/storage/replication/store.ts";
import { makeRunFolder } from "../../agent/workloads/runtime/launcher.ts";
import { dataDirOf, disposeTask, taskOf } from "../../agent/workloads/runtime/testing/task.ts";
import { endDiskCopy } from "../../agent/workloads/runtime/vm/disk-copy.ts";
import { admitEngine, findEngineUser } from "../../agent/workloads/runtime/vm/engine-user.ts";
import { bareOptions, qemu } from "../../agent/workloads/runtime/vm/qemu-command.ts";
import { userOptions, withUser } from "../../agent/workloads/runtime/vm/qemu-user.ts";
import { askMonitor } from "../../agent/workloads/runtime/vm/qmp.ts";
import { has, linux } from "../../agent/workloads/runtime/vm/testing/guests.ts";
import { id, startPair } from "./testing/pair.ts";
import { readAt } from "./testing/blocks.ts";
import { useSmallSegments } from "./testing/small-segments.ts";

vi.mock(import("../../agent/storage/replication/store.ts"), { spy: true });

/** The last chunk is short. */
const sizeBytes = 24 * MiB + 4_096;

/** `isSecond`: the machine still runs with an earlier spec, in which another volume comes first. */
async function setUp(driver: "folder" | "qcow2", isSecond = false) {
  const format = driver === "qcow2" ? "qcow2" : "raw";
  const drive = isSecond ? "volume0" : "root";
  const names = isSecond ? ["system", "data"] : ["data"];
  const task = taskOf(
    { kind: "vm", vm: linux, volumes: names.map((name, at) => ({ name, path: at === 0 ? "/" : "", sizeBytes, driver })) },
    { volumes: Object.fromEntries(names.map((name) => [name, { type: "folder", path: name }])) },
  );
  const dir = dataDirOf(task);
  const runFolder = makeRunFolder(task);
  const diskOn = (node: string): string => join(dir, node, "volumes", id, `disk.${format}`);
  let machine: ReturnType<typeof spawn> | undefined;
  const pair = await startPair({ driver }, (node) => ({
    dataDir: join(dir, node),
    launcher: { locate: () => ({ cgroups: [], mark: "", pid: machine?.pid, start: 0 }) },
    driver: (storage) => loadDriver(join(dir, node), storage),
    tasks: () => (node === "a" && machine !== undefined ? [task] : []),
  }));
  onTestFinished(() =>
    pair
      .close()
      .then(() => void machine?.kill("SIGKILL"))
      .then(() => disposeTask(task)),
  );
  mkdirSync(dirname(diskOn("a")), { recursive: true });
  execFileSync("qemu-img", ["create", "-q", "-f", format, diskOn("a"), `${sizeBytes}`]);
  await pair.order();
  const ask = (command: string, parameters = {}) => askMonitor(runFolder, command, AbortSignal.timeout(60_000), parameters);
  return {
    ...pair,
    ask,
    dir,
    runFolder,
    diskOn,
    io: (command: string) => ask("human-monitor-command", { "command-line": `qemu-io ${drive} "${command}"` }),
    /** Any pause of the machine would fail it. Resolves with the MiB that were sent. */
    copy: async (): Promise<number> => {
      pair.wire.bytes = 0;
      await pair.copy({ maxPauseMs: 0 });
      return Math.round(pair.wire.bytes / MiB);
    },
    start: async (): Promise<void> => {
      const words = [
        [...bareOptions, "-machine", "none", "-qmp", "unix:qmp,server=on,wait=off"],
        ["-drive", `if=none,id=${drive},format=${format},discard=unmap,file=${diskOn("a")}`],
        isSecond ? ["-drive", `if=none,id=root,driver=null-co,read-zeroes=on,size=${sizeBytes}`] : [],
      ].flat();
      const user = await findEngineUser(task);
      await admitEngine(runFolder, user);
      machine = spawn(qemu, user === null ? words : withUser(words, await userOptions(user)), { cwd: runFolder });
      await expect.poll(() => ask("query-status").catch(String), { timeout: 60_000 }).toMatchObject({ running: true });
    },
    stop: async (): Promise<void> => {
      machine?.kill();
      await once(machine!, "exit");
      machine = undefined;
    },
    /** The disk that a machine on b would get. The promotion is given up afterwards. */
    promoted: async (): Promise<Buffer> => {
      expect((await pair.order({ promoting: true })).b?.unpacked).toBe(true);
      await (await loadDriver(join(dir, "b"), { driver })).attach(id, sizeBytes, "device");
      execFileSync("qemu-img", ["convert", "-f", format, "-O", "raw", diskOn("b"), join(dir, "promoted")]);
      await pair.order();
      return readFileSync(join(dir, "promoted"));
    },
  };
}

/** Each chunk of the first eight gets content of its own. */
async function fill(io: (command: string) => Promise<unknown>): Promise<Buffer> {
  const expected = Buffer.alloc(sizeBytes);
  for (let at = 0; at < 8; at += 1)
    await io(`write -P ${at + 1} ${at}M 1M`).then(() => expected.fill(at + 1, at * MiB, (at + 1) * MiB));
  return expected;
}

describe.skipIf(!has("qemu-img") || !has(qemu)).each(["folder", "qcow2"] as const)(
  "a machine's disk on %s",
  { timeout: 240_000 },
  (driver) => {
    it.for([false, true])(
      "is copied without a pause, and only its changes are read, also after a break (segments: %s)",
      async (isLarge) => {
        if (isLarge) useSmallSegments();
        const { start, stop, io, copy, promoted, wire, diskOn } = await setUp(driver);
        await start();
        const expected = await fill(io);
        expect(await copy()).toBe(8);
        for (const command of ["write -P 99 1048064 1k", "discard 4M 1M", "write -z 5M 64k", "write -P 98 24M 4k"])
          await io(command);
        expected
          .fill(99, MiB - 512, MiB + 512)
          .fill(0, 4 * MiB, 5 * MiB + 65_536)
          .fill(98, 24 * MiB);
        wire.breaksAt = MiB / 2;
        await expect(copy()).rejects.toThrow("broke off");
        wire.breaksAt = Infinity;
        // QEMU knows nothing of this write, so only a copy that read the whole disk would have it.
        if (driver === "folder") writeFileSync(diskOn("a"), Buffer.from(expected).fill(77, 20 * MiB, 21 * MiB), { flag: "r+" });
        expect([await copy(), await copy()]).toEqual([3, 0]);
        expect((await promoted()).equals(expected)).toBe(true);
        expect(readdirSync(dirname(dirname(diskOn("a"))))).toEqual([id]);
        await stop();
      },
    );

    it("has the writes that no copy saw, after a stop and after another start", async () => {
      const { start, stop, io, copy, promoted } = await setUp(driver);
      await start();
      const expected = await fill(io);
      await copy();
      await io("write -P 50 2M 4k");
      await stop();
      await start();
      expect(await copy()).toBe(1);
      expect((await promoted()).equals(expected.fill(50, 2 * MiB, 2 * MiB + 4_096))).toBe(true);
      await io("write -P 51 9M 4k");
      await stop();
      expect(await copy()).toBe(1);
      expect((await promoted()).equals(expected.fill(51, 9 * MiB, 9 * MiB + 4_096))).toBe(true);
    });

    it("is that of one moment while the machine writes on", async () => {
      const { start, io, copy, promoted } = await setUp(driver);
      await start();
      await fill(io);
      // Each round writes its number to the first chunk, and then to a late one.
      let round = 0;
      let isWriting = true;
      const writing = (async () => {
        for (; isWriting; round += 1) for (const at of [0, 23]) await io(`write -P ${round % 256} ${at}M 4k`);
      })();
      for (let copies = 0; copies < 3; copies += 1) {
        await copy();
        const disk = await promoted();
        expect(((disk[0] ?? 0) - (disk[23 * MiB] ?? 0) + 256) % 256).toBeLessThan(2);
      }
      isWriting = false;
      await writing;
      expect(round).toBeGreaterThan(3);
    });
  },
);

it.skipIf(!has("qemu-img") || !has(qemu))(
  "a job that a dead agent has left gives way, and another's job is left alone",
  async () => {
    const { start, io, ask, copy, runFolder, diskOn, order } = await setUp("folder");
    await start();
    await fill(io);
    writeFileSync(join(dirname(diskOn("a")), "disk.vars"), "boot order");
    const beginJob = async (name: string): Promise<void> => {
      await ask("blockdev-add", { driver: "null-co", "node-name": name, size: sizeBytes });
      await ask("blockdev-backup", {
        "job-id": name,
        device: "root",
        target: name,
        sync: "full",
        speed: 1,
        "auto-dismiss": false,
      });
    };
    await beginJob("aether-copy");
    expect(await copy()).toBe(8);
    await beginJob("migrate-root");
    await endDiskCopy(runFolder);
    await expect(copy()).rejects.toThrow("disks are busy");
    await order({ promoting: true });
    expect(readFileSync(join(dirname(diskOn("b")), "disk.vars"), "utf8")).toBe("boot order");
  },
  120_000,
);

it.skipIf(!has("qemu-io"))("the copy of a disk of 1 TiB lists only where it has data", { timeout: 120_000 }, async () => {
  const { copy, order, diskOn } = await setUp("qcow2");
  execFileSync("qemu-img", ["resize", "-q", diskOn("a"), "1T"]);
  execFileSync("qemu-io", ["-c", "write -P 120 1000G 1M", diskOn("a")]);
  expect([await copy(), await copy()]).toEqual([1, 0]);
  await order({ promoting: true });
  expect(readAt(join(dirname(diskOn("b")), "restored.raw"), 1_000 * 2 ** 30 - 1, 3)).toBe("\0xx");
});

/** Puts a script in the place of a program. */
function fake(folder: string, program: string, script: string): void {
  writeFileSync(join(folder, program), `#!/bin/sh\n${script}`, { mode: 0o700 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
}

describe.skipIf(!has("qemu-img") || !has(qemu))("a copy of a running machine", { timeout: 120_000 }, () => {
  it("is of its own volume, also while the machine has others that its spec has dropped", async () => {
    const { start, io, copy, promoted } = await setUp("qcow2", true);
    await start();
    const expected = await fill(io);
    await copy();
    expect((await promoted()).equals(expected)).toBe(true);
  });

  it("does not take the disk into its reserve, and gives up before the disk is full", async () => {
    const { start, io, copy, ask, dir } = await setUp("qcow2");
    await start();
    await fill(io);
    const leaveKiB = (free: number) => fake(dir, "df", `echo disk 1000000 ${1_000_000 - free} ${free} 95% /`);
    leaveKiB(54_000);
    await expect(copy()).rejects.toThrow("has no room for the");
    // Where the reserve is in use already, a refusal would save no snapshot.
    leaveKiB(40_000);
    vi.mocked(hasRoom).mockResolvedValueOnce(true).mockResolvedValueOnce(false);
    await expect(copy()).rejects.toThrow("has no room for the");
    expect([await ask("query-jobs"), await copy()]).toEqual([[], 8]);
  });
});

it("a logical volume that a restore has half overwritten is not copied", async () => {
  const task = taskOf();
  const dir = dataDirOf(task);
  fake(dir, "lvm", `printf '%s|8388608B||-wi-a-----||device\\n' aether.${id} aether+${id}`);
  const pair = await startPair({ driver: "lvm" }, (node) => ({
    dataDir: join(dir, node),
    launcher: { locate: () => ({ cgroups: [], mark: "", pid: undefined, start: 0 }) },
    driver: async () => new LvmDriver(node === "a" ? "group" : ""),
    tasks: () => [],
  }));
  onTestFinished(() => pair.close().then(() => disposeTask(task)));
  await pair.order();
  await expect(pair.copy()).rejects.toThrow("is being restored");
});

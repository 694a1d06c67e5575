/** Copies of several disks that a real QEMU has open. No guest boots: the monitor's qemu-io writes as a guest would. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { loadDriver } from "../../agent/storage/drivers/list.ts";
import { ChunkStore } from "../../agent/storage/replication/store.ts";
import { makeRunFolder } from "../../agent/workloads/runtime/launcher.ts";
import { dataDirOf, disposeTask, taskOf } from "../../agent/workloads/runtime/testing/task.ts";
import { bareOptions, qemu } from "../../agent/workloads/runtime/vm/qemu-command.ts";
import { askMonitor } from "../../agent/workloads/runtime/vm/qmp.ts";
import { has, linux } from "../../agent/workloads/runtime/vm/testing/guests.ts";
import { startPair } from "./testing/pair.ts";

const disks = [
  { name: "data", path: "/", driver: "qcow2", drive: "root", file: "disk.qcow2" },
  { name: "log", path: "", driver: "folder", drive: "volume0", file: "disk.raw" },
  { name: "more", path: "", driver: "folder", drive: "volume1", file: "disk.raw" },
] as const;
const entries = [...disks, { name: "firmware", path: "firmware", driver: "folder" } as const];
const sizeBytes = 8 * MiB;

async function setUp() {
  const task = taskOf(
    { kind: "vm", vm: linux, volumes: entries.map(({ name, path, driver }) => ({ name, path, driver, sizeBytes })) },
    { volumes: Object.fromEntries(entries.map(({ name }) => [name, { type: "folder", path: name }])) },
  );
  const dir = dataDirOf(task);
  const runFolder = makeRunFolder(task);
  const fileOn = (node: string, name: string, file = ""): string => join(dir, node, "volumes", `web.0.${name}`, file);
  for (const { name } of entries) mkdirSync(fileOn("a", name), { recursive: true });
  writeFileSync(fileOn("a", "firmware", "disk.vars"), "boot entries");
  const drives = disks.flatMap(({ name, file, drive }) => {
    const format = file.slice("disk.".length);
    execFileSync("qemu-img", ["create", "-q", "-f", format, fileOn("a", name, file), `${sizeBytes}`]);
    return ["-drive", `if=none,id=${drive},format=${format},file=${fileOn("a", name, file)}`];
  });
  const machine = spawn(qemu, [...bareOptions, "-machine", "none", "-qmp", "unix:qmp,server=on,wait=off", ...drives], {
    cwd: runFolder,
  });
  const isRunning = (): boolean => machine.exitCode === null;
  const pair = await startPair(
    { driver: "qcow2" },
    (node) => ({
      dataDir: join(dir, node),
      launcher: { locate: () => ({ cgroups: [], mark: "", pid: machine.pid, start: 0 }) },
      driver: (storage) => loadDriver(join(dir, node), storage),
      tasks: () => (node === "a" && isRunning() ? [task] : []),
    }),
    Object.fromEntries(entries.map(({ name, driver }) => [`web.0.${name}`, { driver }])),
  );
  onTestFinished(() =>
    pair
      .close()
      .then(() => void machine.kill("SIGKILL"))
      .then(() => disposeTask(task)),
  );
  const ask = (command: string, parameters = {}) => askMonitor(runFolder, command, AbortSignal.timeout(60_000), parameters);
  await vi.waitFor(() => ask("query-status"), 60_000);
  await pair.order();
  let sets = 0;
  return {
    /** Writes the number to each disk in turn. */
    write: async (number: number): Promise<void> => {
      for (const { drive } of disks)
        await ask("human-monitor-command", { "command-line": `qemu-io ${drive} "write -P ${number} 0 4k"` });
    },
    /** As the leader does. */
    copy: async (): Promise<void> => {
      const set = { id: `set ${++sets}`, size: entries.length };
      const ending = new AbortController();
      await Promise.all(entries.map(({ name }) => pair.copy({ volume: `web.0.${name}`, set }, ending.signal))).finally(() =>
        ending.abort(),
      );
    },
    stop: () => (machine.kill(), once(machine, "exit")),
    /** The numbers on the disks that a machine on b would get. The promotion is given up afterwards. */
    promoted: async (): Promise<number[]> => {
      await pair.order({ promoting: true });
      const numbers = disks.map(
        ({ name, driver }) => readFileSync(fileOn("b", name, driver === "qcow2" ? "restored.raw" : "disk.raw"))[0]!,
      );
      expect(readFileSync(fileOn("b", "firmware", "disk.vars"), "utf8")).toBe("boot entries");
      await pair.order();
      return numbers;
    },
  };
}

describe.skipIf(!has("qemu-img") || !has(qemu))("the disks of a machine", { timeout: 150_000 }, () => {
  it("are copied at one moment while it writes to them, and also when it has stopped", async () => {
    const { write, copy, promoted, stop } = await setUp();
    let number = 1;
    for (let round = 0; round < 3; round++) {
      await write(number);
      const copying = { isOver: false };
      const copied = copy().finally(() => (copying.isOver = true));
      const before = number;
      while (!copying.isOver && number < before + 80) await write(++number);
      await copied;
      const numbers = await promoted();
      expect(numbers).toEqual(numbers.toSorted((a, b) => b - a));
      expect([numbers[0]! - numbers[2]! <= 1, numbers[2]! >= before]).toEqual([true, true]);
    }
    await write(250).then(stop).then(copy);
    expect(await promoted()).toEqual([250, 250, 250]);
  });

  it("all keep their earlier copy when one has no room", async () => {
    const { write, copy, promoted } = await setUp();
    await write(1).then(copy);
    await write(2);
    const accept = vi.spyOn(ChunkStore.prototype, "accept");
    onTestFinished(() => accept.mockRestore());
    // The replica of one disk fails when those of the others have staged their listings.
    accept.mockImplementationOnce(() => new Promise((_, reject) => setTimeout(reject, 1_000, new Error("no room"))));
    await expect(copy()).rejects.toThrow("no room");
    expect(await promoted()).toEqual([1, 1, 1]);
    await copy();
    expect(await promoted()).toEqual([2, 2, 2]);
  });
});

/** The image is made as for a machine's start. QEMU opens it, and no guest boots. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { renameSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it, onTestFinished } from "vitest";
import { assignmentOf } from "../../workloads/runtime/testing/task.ts";
import { fileSystemId, noteMonitor, prepareDisks } from "../../workloads/runtime/vm/disks.ts";
import { bareOptions, qemu } from "../../workloads/runtime/vm/qemu-command.ts";
import { askMonitor } from "../../workloads/runtime/vm/qmp.ts";
import { has, linux } from "../../workloads/runtime/vm/testing/guests.ts";
import { folderDriver } from "./folder.ts";
import { imageIn, Qcow2Driver } from "./qcow2.ts";
import { asideFolder } from "./folder-content.ts";

const id = "web.0.data";
const offset = 7 * MiB;

it.skipIf(!has("qemu-img") || !has(qemu))(
  "a qcow2 volume has snapshots while its machine runs, grows, and is restored",
  { timeout: 120_000 },
  async () => {
    const dir = mkdtempSync(join(tmpdir(), "aether-qcow2-"));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const driver = new Qcow2Driver(folderDriver(dir));
    const image = imageIn(join(dir, "volumes", id));
    async function prepare(sizeBytes: number): Promise<void> {
      const assignment = assignmentOf({
        kind: "vm",
        vm: linux,
        volumes: [{ name: "data", path: "/data", sizeBytes, driver: "qcow2" }],
      });
      const task = {
        ...assignment,
        id,
        folder: dir,
        host: "",
        ports: {},
        artifacts: {},
        volumes: { data: await driver.attach(id, sizeBytes) },
      };
      await prepareDisks(task, new AbortController().signal);
      await noteMonitor(task, dir);
    }
    const expectByte = (byte: number) => execFileSync("qemu-io", ["-c", `read -P ${byte} ${offset} 512`, image]);
    const names = async () => (await driver.listSnapshots(id)).map(({ name }) => name);

    await prepare(8 * MiB);
    expect(await fileSystemId({ file: image, format: "qcow2" })).toMatch(/[1-9a-f]/);
    await driver.takeSnapshot(id, "2");
    const options = [
      "-S",
      "-machine",
      "none",
      "-qmp",
      "unix:qmp,server=on,wait=off",
      "-drive",
      `if=none,id=volume0,format=qcow2,file=${image}`,
    ];
    const machine = spawn(qemu, [...bareOptions, ...options], { cwd: dir });
    onTestFinished(() => void machine.kill("SIGKILL"));
    await expect.poll(() => existsSync(join(dir, "qmp")), { timeout: 60_000 }).toBe(true);
    const write = (byte: number) =>
      askMonitor(dir, "human-monitor-command", AbortSignal.timeout(60_000), {
        "command-line": `qemu-io volume0 "write -P ${byte} ${offset} 512"`,
      });
    await write(1);
    for (const name of ["1", "gone"]) await driver.takeSnapshot(id, name);
    await driver.deleteSnapshot(id, "gone");
    await write(2);
    const open = await driver.openSnapshot(id, "1");
    const raw = readFileSync(join(open.path, "disk.raw"));
    expect([raw.length, raw[offset], await names()]).toEqual([8 * MiB, 1, ["2", "1"]]);
    await open.close();
    machine.kill();
    await once(machine, "exit");

    await prepare(16 * MiB);
    expectByte(2);
    expect(
      statSync(join((await driver.takeSnapshot(id, "big").then(() => driver.openSnapshot(id, "big"))).path, "disk.raw")).size,
    ).toBe(16 * MiB);
    // A copy of it must not get more room than its own volume has.
    expect(statSync(join((await driver.openSnapshot(id, "1")).path, "disk.raw")).size).toBe(8 * MiB);
    await driver.rollBack(id, "2");
    expectByte(0);
    await expect(driver.replace(id, MiB, "device", () => Promise.resolve())).rejects.toThrow("no file disk.raw");
    const restore = () => driver.replace(id, MiB, "device", async ({ path }) => writeFileSync(join(path, "disk.raw"), raw));
    await restore();
    expectByte(1);
    expect(await names()).toEqual(["2", "1", "big"]);
    await driver.delete(id);
    await restore();
    expectByte(1);
  },
);

it.skipIf(!has("qemu-img"))("an image that was set aside is read as a raw disk", async () => {
  const dir = mkdtempSync(join(tmpdir(), "aether-qcow2-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const driver = new Qcow2Driver(folderDriver(dir));
  const content = "precious".padEnd(512);
  await driver.replace(id, MiB, "folder", async ({ path }) => writeFileSync(join(path, "disk.raw"), content));
  const place = join(dir, "volumes", id);
  renameSync(place, asideFolder(place, "1"));
  const opened = await driver.openAside(id, "1", (work) => work());
  expect(readFileSync(join(opened.path, "disk.raw"), "utf8")).toBe(content);
});

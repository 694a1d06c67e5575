/** A real QEMU whose guest never runs, and so releases nothing. Guests that do are in cli/src/storage/volume/attach.process.test.ts. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { PluggedDisk } from "./disks.ts";
import { bridgeDevice, plugDisk, unplugDisk } from "./hot-plug.ts";
import { bareOptions, qemu } from "./qemu-command.ts";
import { askMonitor } from "./qmp.ts";
import { has } from "./testing/guests.ts";

async function start(...devices: readonly string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "aether-plug-"));
  const machine = ["-accel", "tcg", "-machine", "q35", "-m", "16M", "-S", "-qmp", "unix:qmp,server=on,wait=off"];
  const child = spawn(qemu, [...bareOptions, ...machine, ...devices], { cwd, stdio: "ignore" });
  onTestFinished(() => void [child.kill("SIGKILL"), rmSync(cwd, { recursive: true, force: true })]);
  const ask = (command: string, parameters = {}) => askMonitor(cwd, command, AbortSignal.timeout(60_000), parameters);
  await vi.waitFor(() => ask("query-status"), 60_000);
  const file = join(cwd, "disk.raw");
  const volume = "pvc-0f8fad5b-d9cb-469f-a165-70867728950e";
  const disk = {
    drive: "plug24",
    format: "raw",
    isDevice: false,
    file,
    volume,
    sizeBytes: 4_096,
    plug: { slot: 24 },
  } as PluggedDisk;
  const prepare = vi.fn<() => Promise<void>>(async () => writeFileSync(file, Buffer.alloc(4_096)));
  return { cwd, ask, disk, prepare };
}

describe.skipIf(!has(qemu))("hot-plug", { timeout: 120_000 }, () => {
  it("a disk is plugged in once, only grows, and stays open until the guest releases it", async () => {
    const { cwd, ask, disk, prepare } = await start("-device", bridgeDevice);
    await plugDisk(cwd, disk, prepare);
    await plugDisk(cwd, disk, prepare);
    expect(prepare).toHaveBeenCalledOnce();
    expect(await ask("qom-get", { path: "plug24-device", property: "serial" })).toMatch(/^pvc-0f8_[0-9a-f]{12}$/);
    await plugDisk(cwd, { ...disk, sizeBytes: 2 ** 20 }, prepare);
    await plugDisk(cwd, disk, prepare);
    expect(statSync(disk.file).size).toBe(2 ** 20);
    for (const force of [false, true])
      await expect(unplugDisk(cwd, disk, force)).rejects.toThrow("asked to release it, and has not");
    // A reset completes the request.
    await ask("system_reset");
    await vi.waitFor(() => unplugDisk(cwd, disk, false), 60_000);
    expect(await ask("query-named-block-nodes")).toEqual([]);
  });

  it("a machine without the bridge says that it needs a restart", async () => {
    const { cwd, disk, prepare } = await start();
    await expect(plugDisk(cwd, disk, prepare)).rejects.toThrow("restart it once");
    await unplugDisk(cwd, disk, false);
  });
});

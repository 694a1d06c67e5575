/** A real QEMU without a guest. Its monitor writes to the disk. */
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Monitor } from "../../workloads/runtime/vm/monitor.ts";
import { qemu } from "../../workloads/runtime/vm/qemu-command.ts";
import { has } from "../../workloads/runtime/vm/testing/guests.ts";
import { endMirroring, mirrorDisk, sealDisks } from "./mirror.ts";

const MiB = 2 ** 20;

/** The drive has 3 MiB of a disk of 4, as after a mirror to LVM, which rounds up. */
async function start(format: "raw" | "qcow2" = "raw") {
  const runFolder = mkdtempSync(join(tmpdir(), "aether-mirror-"));
  const signal = AbortSignal.timeout(100_000);
  const diskOf = (name: string) => ({ shape: "disk", path: join(runFolder, name), bytes: 4 * MiB }) as const;
  const from = diskOf("from");
  const to = diskOf("to");
  writeFileSync(from.path, Buffer.alloc(from.bytes).fill(1, 0, 3 * MiB));
  writeFileSync(to.path, Buffer.alloc(to.bytes));
  // The image is a linked clone, whose data lies in its base. Its last block is short.
  const image = { shape: "image", runFolder, bytes: 3.5 * MiB } as const;
  if (format === "qcow2")
    execFileSync("qemu-img", ["create", "-q", "-f", "qcow2", "-F", "raw", "-b", "from", "image", `${image.bytes}`], {
      cwd: runFolder,
    });
  const drive = `if=none,id=root,format=${format},${format === "raw" ? `size=${3 * MiB},file=from` : "file=image"}`;
  const words = ["-machine", "none", "-display", "none", "-qmp", "unix:qmp,server=on,wait=off", "-drive", drive];
  const child = spawn(qemu, words, { cwd: runFolder, stdio: "ignore" });
  onTestFinished(() => void [child.kill("SIGKILL"), rmSync(runFolder, { recursive: true, force: true })]);
  const monitor = await vi.waitFor(() => Monitor.open(runFolder, "qmp", signal), 60_000);
  const mirroring = { migration: "0000aaaa", monitor, from: format === "raw" ? from : image, to, signal };
  return {
    ...mirroring,
    from,
    runFolder,
    mirroring,
    mirror: () => mirrorDisk(mirroring, { runFolder, drive: "root", bytesPerSecond: null }, () => undefined),
    write: (byte: number) => monitor.ask("human-monitor-command", { "command-line": `qemu-io root "write -P ${byte} 0 512"` }),
    status: async () => (await monitor.ask<{ status: string }>("query-status")).status,
  };
}

describe.skipIf(!has(qemu))("a disk's mirror (needs QEMU)", { timeout: 120_000 }, () => {
  it("has the writes from before the switch, and alone gets those after it", async () => {
    const { mirroring, migration, monitor, from, to, mirror, write, status } = await start();
    const compared = await mirror();
    await write(2);
    const { source, target } = await sealDisks(mirroring, compared);
    expect([target, await status(), readFileSync(to.path).equals(readFileSync(from.path))]).toEqual([source, "paused", true]);
    await endMirroring(monitor, migration, "target");
    await write(3);
    expect([readFileSync(from.path)[0], readFileSync(to.path)[0], await status()]).toEqual([2, 3, "running"]);
  });

  it("turns an open qcow2 image into a raw disk, and lets go of the image", async () => {
    const { mirroring, migration, monitor, runFolder, from, to, mirror, write, status } = await start("qcow2");
    await write(2);
    const compared = await mirror();
    const { source, target } = await sealDisks(mirroring, compared);
    expect([target, compared.unequal, readFileSync(to.path).equals(readFileSync(from.path).fill(2, 0, 512))]).toEqual([
      source,
      [],
      true,
    ]);
    await endMirroring(monitor, migration, "target");
    await write(3);
    // qemu-img refuses an image that QEMU still has open.
    execFileSync("qemu-img", ["convert", "-O", "raw", "image", "kept"], { cwd: runFolder });
    expect([readFileSync(join(runFolder, "kept"))[0], readFileSync(to.path)[0], await status()]).toEqual([2, 3, "running"]);
  });

  it("of a qcow2 image has another checksum after a flipped bit, and the machine goes on with the image", async () => {
    const { mirroring, migration, monitor, to, mirror, write, status } = await start("qcow2");
    await mirror();
    writeFileSync(to.path, Buffer.of(0), { flag: "r+" });
    const { source, target } = await sealDisks(mirroring, await mirror());
    expect(target).not.toBe(source);
    await endMirroring(monitor, migration, "source");
    await write(3);
    expect([readFileSync(to.path)[0], await status(), await monitor.ask("query-block-exports")]).toEqual([0, "running", []]);
  });

  it("has another checksum after a flipped bit, which a new agent finds, and the machine goes on with its disk", async () => {
    const { mirroring, migration, monitor, from, to, mirror, write, status } = await start();
    await mirror();
    writeFileSync(to.path, Buffer.of(0), { flag: "r+" });
    const { source, target } = await sealDisks(mirroring, await mirror());
    expect(target).not.toBe(source);
    await endMirroring(monitor, migration, "source");
    await write(3);
    expect([readFileSync(from.path)[0], readFileSync(to.path)[0], await status()]).toEqual([3, 0, "running"]);
  });
});

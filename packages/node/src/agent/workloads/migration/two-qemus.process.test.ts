/** Two real QEMUs without a guest, and what their agents do between `prepared` and `received`. */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { duplexPair, type Duplex } from "node:stream";
import { noDisksDigest } from "@aether/core/internal/migration/vm/protocol";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { listDrives, Monitor } from "../runtime/vm/monitor.ts";
import { qemu } from "../runtime/vm/qemu-command.ts";
import { seedFile } from "../runtime/vm/seed.ts";
import { has } from "../runtime/vm/testing/guests.ts";
import { Control } from "./control.ts";
import { receiveMachine } from "./receive.ts";
import { sendMachine } from "./send.ts";
import type { Purpose } from "./transport.ts";

const ignore = (): void => undefined;

async function startQemu(byte: number, ...more: readonly string[]) {
  const runFolder = mkdtempSync(join(tmpdir(), "aether-qemus-"));
  const ending = new AbortController();
  const disk = join(runFolder, "disk");
  const { signal } = ending;
  writeFileSync(disk, Buffer.alloc(3.5 * MiB, byte));
  writeFileSync(join(runFolder, seedFile), "");
  const words = ["-machine", "none", "-m", "2", "-display", "none", "-qmp", "unix:qmp,server=on,wait=off"];
  const child = spawn(qemu, [...words, "-drive", `if=none,id=root,format=raw,file=${disk}`, ...more], { cwd: runFolder });
  onTestFinished(() => void [ending.abort(), child.kill("SIGKILL"), rmSync(runFolder, { recursive: true, force: true })]);
  return { runFolder, disk, signal, monitor: await vi.waitFor(() => Monitor.open(runFolder, "qmp", signal), 60_000) };
}

const startBoth = () => Promise.all([startQemu(1), startQemu(0, "-S", "-incoming", "defer")]);

/** With checksums. The source waits for `onDial` before each connection. */
async function migrate(onDial: (purpose: Purpose, copy: string) => unknown, isMirrored = () => true, machines = startBoth()) {
  const [source, target] = await machines;
  const prepared = Promise.withResolvers<(purpose: Purpose, connection: Duplex) => void>();
  const digests = new Array<unknown>();
  const dial = async (purpose: Purpose): Promise<Duplex> => {
    const [near, far] = duplexPair();
    const take = await prepared.promise;
    await onDial(purpose, target.disk);
    take(purpose, far);
    return near;
  };
  const send = async () =>
    sendMachine({
      ...source,
      isMirrored,
      dial,
      control: new Control(await dial("control"), "a2"),
      peer: "a2",
      limits: { pauseMs: 100, bytesPerSecond: null, verify: true },
      onProgress: ignore,
      onSwitchover: ignore,
      onChecksum: (digest) => digests.push(digest),
    });
  const onPrepared = async (take: Awaited<typeof prepared.promise>) => prepared.resolve(take);
  const [{ digest }] = await Promise.all([
    receiveMachine({ ...target, isMirrored, onPrepared, peer: "a1", isVerified: true }),
    send(),
  ]);
  return { digests: [...digests, digest], isEqual: readFileSync(source.disk).equals(readFileSync(target.disk)) };
}

describe.skipIf(!has(qemu))("a transfer between two QEMUs (needs QEMU)", { timeout: 120_000 }, () => {
  it("ends with equal disks and the same checksum", async () => {
    const { digests, isEqual } = await migrate(ignore);
    expect([digests, isEqual]).toEqual([[expect.stringMatching(/^(?!0+$)[0-9a-f]{64}$/), digests[0]], true]);
  });

  it("carries the bitmaps of backups with all changes until the switch, and no others", async () => {
    const machines = startBoth();
    const [source, target] = await machines;
    const write = ({ monitor }: typeof source, offset: string) =>
      monitor.ask("human-monitor-command", { "command-line": `qemu-io root "write -q ${offset} 512"` });
    for (const name of ["aether-backup-1-root", "aether-copy-1"])
      await source.monitor.ask("block-dirty-bitmap-add", { node: "root", name, granularity: MiB });
    await write(source, "0");
    await migrate((purpose) => purpose === "memory" && write(source, "1M"), undefined, machines);
    await target.monitor.ask("cont");
    await write(target, "2M");
    const [drive] = await listDrives(target.monitor);
    expect(drive?.bitmaps).toMatchObject([{ name: "aether-backup-1-root", count: 3 * MiB, recording: true, busy: false }]);
  });

  it("takes a guest that is paused on a full disk, whose write succeeds on the target", async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-full-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    // The BIOS only halts, and each write to the source's disk fails with ENOSPC.
    writeFileSync(join(folder, "bios"), Buffer.alloc(65_536, 0xf4));
    writeFileSync(join(folder, "full"), '[inject-error]\nevent = "write_aio"\niotype = "write"\nerrno = "28"\n');
    const pc = ["-machine", "type=pc", "-nodefaults", "-bios", join(folder, "bios"), "-device", "ide-hd,drive=root,bus=ide.0"];
    const full = ["-set", `drive.root.file=blkdebug:${folder}/full:disk`];
    const machines = Promise.all([startQemu(1, ...pc, ...full), startQemu(0, ...pc, "-S", "-incoming", "defer")]);
    const [source, target] = await machines;
    // The monitor sends the IDE controller a write of sevens to the first sector, as a guest would.
    const command = ["b 0x1f6 0xe0", "b 0x1f2 1", "b 0x1f3 0", "b 0x1f4 0", "b 0x1f5 0", "b 0x1f7 0x30"];
    for (const output of [...command, ...Array.from({ length: 128 }, () => "w 0x1f0 0x07070707")])
      await source.monitor.ask("human-monitor-command", { "command-line": `o /${output}` });
    await expect.poll(() => source.monitor.ask("query-status"), { timeout: 10_000 }).toMatchObject({ status: "io-error" });
    expect((await migrate(ignore, undefined, machines)).isEqual).toBe(true);
    await target.monitor.ask("cont");
    await expect.poll(() => readFileSync(target.disk)[0], { timeout: 10_000 }).toBe(7);
    expect(await target.monitor.ask("query-status")).toMatchObject({ status: "running" });
  });

  it("says so when it has copied no disk", async () => {
    expect((await migrate(ignore, () => false)).digests).toEqual([noDisksDigest, noDisksDigest]);
  });

  it("fails when a byte of the copy has flipped", async () => {
    const flip = (purpose: Purpose, copy: string) => purpose === "checksums" && writeFileSync(copy, "x", { flag: "r+" });
    await expect(migrate(flip)).rejects.toThrow(/checksums of the copy on a2 differ .* at byte 0 of the disk root/);
  });

  it("fails when the target cannot write back what has arrived so far", async () => {
    const file = await open(import.meta.filename);
    const sync = vi.spyOn(Object.getPrototypeOf(file) as typeof file, "datasync").mockRejectedValue(new Error("EIO"));
    onTestFinished(() => file.close().then(() => sync.mockRestore()));
    await expect(migrate((purpose) => purpose === "memory" && new Promise(ignore))).rejects.toThrow("EIO");
  });
});

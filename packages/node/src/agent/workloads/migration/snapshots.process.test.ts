/** Two real QEMUs without a guest, whose disks are volumes with snapshots. The test writes to the source's disk through its monitor. */
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { duplexPair, type Duplex } from "node:stream";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { loadDriver } from "../../storage/drivers/list.ts";
import type { Task } from "../runtime/runtime.ts";
import { noteMonitor } from "../runtime/vm/disks.ts";
import { Monitor } from "../runtime/vm/monitor.ts";
import { qemu } from "../runtime/vm/qemu-command.ts";
import { seedFile } from "../runtime/vm/seed.ts";
import { has } from "../runtime/vm/testing/guests.ts";
import { Control } from "./control.ts";
import { receiveMachine } from "./receive.ts";
import { sendMachine } from "./send.ts";
import { listSnapshotVolumes } from "./snapshot-volumes.ts";
import type { Purpose } from "./transport.ts";

const id = "pc.0.root";
const ignore = (): void => undefined;
const qemuImg = (...words: readonly string[]) => execFileSync("qemu-img", words, { stdio: "pipe" });

async function startNode(name: "folder" | "qcow2", ...more: readonly string[]) {
  const runFolder = mkdtempSync(join(tmpdir(), "aether-snapshots-"));
  const ending = new AbortController();
  const { signal } = ending;
  const driver = await loadDriver(runFolder, { driver: name });
  const attached = await driver.attach(id, 0, "device");
  const format = name === "folder" ? "raw" : "qcow2";
  const file = join(attached.path, `disk.${format}`);
  qemuImg("create", "-f", format, file, `${31.5 * MiB}`);
  writeFileSync(join(runFolder, seedFile), "");
  const template = { volumes: [{ name: "root", path: "/", driver: name }] };
  const task = { workload: "pc", slot: "0", template, volumes: { root: attached } } as unknown as Task;
  await noteMonitor(task, runFolder);
  const monitors = ["qmp", "migration"].flatMap((socket) => ["-qmp", `unix:${socket},server=on,wait=off`]);
  const drive = ["-drive", `if=none,id=root,format=${format},discard=unmap,file=${file}`];
  const child = spawn(qemu, ["-machine", "none", "-m", "2", "-display", "none", ...monitors, ...drive, ...more], {
    cwd: runFolder,
  });
  onTestFinished(() => void [ending.abort(), child.kill("SIGKILL"), rmSync(runFolder, { recursive: true, force: true })]);
  const monitor = await vi.waitFor(() => Monitor.open(runFolder, "migration", signal), 60_000);
  const volumes = await listSnapshotVolumes({ runtimes: { driver: () => Promise.resolve(driver) } }, task, runFolder);
  return {
    side: { runFolder, signal, monitor, volumes, isMirrored: () => true },
    driver,
    file,
    folder: attached.path,
    write: (command: string) => monitor.ask("human-monitor-command", { "command-line": `qemu-io root "${command}"` }),
    readPresent(): Buffer {
      qemuImg("convert", "-U", "-f", format, "-O", "raw", file, join(runFolder, "present"));
      return readFileSync(join(runFolder, "present"));
    },
    async readSnapshot(snapshot: string, part = "disk.raw"): Promise<Buffer> {
      return readFileSync(join((await driver.openSnapshot(id, snapshot)).path, part));
    },
  };
}

describe.skipIf(!has(qemu))("snapshots in a live migration (needs QEMU)", { timeout: 120_000 }, () => {
  it.each(["qcow2", "folder"] as const)("those of a %s volume arrive, and so does each write meanwhile", async (name) => {
    const [source, target] = await Promise.all([startNode(name), startNode(name, "-S", "-incoming", "defer")]);
    const steps = { first: "write -P 1 0 16M", second: "write -z 2M 3M", "before-restore-0000000a": "write -P 2 31M 512k" };
    for (const [snapshot, command] of Object.entries(steps)) {
      writeFileSync(join(source.folder, "disk.tpm"), snapshot.repeat(20_000));
      await source.write(command);
      await source.driver.takeSnapshot(id, snapshot);
    }
    await source.write("write -P 3 20M 1M");

    const prepared = Promise.withResolvers<(purpose: Purpose, connection: Duplex) => void>();
    const dial = async (purpose: Purpose): Promise<Duplex> => {
      const [near, far] = duplexPair();
      (await prepared.promise)(purpose, far);
      return near;
    };
    let writes = 0;
    // One at a time: a queue of writes would hold up the migration's own commands on that monitor.
    let isWriting = false;
    const writing = setInterval(() => {
      if (isWriting) return;
      isWriting = true;
      const command = `write -P ${4 + (writes++ % 250)} ${20_480 + (writes % 7) * 300}k 4k`;
      source.write(command).then(() => (isWriting = false), ignore);
    }, 10);
    onTestFinished(() => clearInterval(writing));
    const hooks = { onProgress: ignore, onChecksum: ignore, onSwitchover: () => clearInterval(writing) };
    const limits = { pauseMs: 100, bytesPerSecond: null };
    const send = async () =>
      sendMachine({ ...source.side, ...hooks, dial, limits, peer: "a2", control: new Control(await dial("control"), "a2") });
    const onPrepared = async (take: Awaited<typeof prepared.promise>) => prepared.resolve(take);
    await Promise.all([receiveMachine({ ...target.side, onPrepared, peer: "a1", isVerified: false }), send()]);

    expect(writes).toBeGreaterThan(0);
    expect(target.readPresent().equals(source.readPresent())).toBe(true);
    expect((await target.driver.listSnapshots(id)).map((each) => each.name)).toEqual(["first", "second"]);
    for (const snapshot of ["first", "second"])
      expect((await target.readSnapshot(snapshot)).equals(await source.readSnapshot(snapshot))).toBe(true);
    // The two snapshots and the present disk share their 16 MiB.
    if (name === "qcow2") expect(statSync(target.file).size).toBeLessThan(24 * MiB);
    else expect(String(await target.readSnapshot("first", "disk.tpm"))).toBe("first".repeat(20_000));
  });
});

/** A real QEMU without a guest, whose monitor writes to the disk. `qemu-nbd` is the target. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { duplexPair, PassThrough } from "node:stream";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it, onTestFinished, vi } from "vitest";
import { Monitor } from "../runtime/vm/monitor.ts";
import { qemu } from "../runtime/vm/qemu-command.ts";
import { seedFile } from "../runtime/vm/seed.ts";
import { has } from "../runtime/vm/testing/guests.ts";
import { Control } from "./control.ts";
import { sendMachine } from "./send.ts";

it.skipIf(!has(qemu) || !has("qemu-nbd"))(
  "a verified migration lets go of a write that its target does not answer",
  async () => {
    const cwd = mkdtempSync(join(tmpdir(), "aether-held-"));
    const attempt = new AbortController();
    for (const name of ["from", "to", seedFile]) writeFileSync(join(cwd, name), Buffer.alloc(name === seedFile ? 0 : MiB, 1));
    const monitors = ["qmp", "guest"].flatMap((name) => ["-qmp", `unix:${name},server=on,wait=off`]);
    const words = ["-machine", "none", "-display", "none", ...monitors, "-drive", "if=none,id=root,format=raw,file=from"];
    const source = spawn(qemu, words, { cwd });
    const target = spawn("qemu-nbd", ["-fraw", "-xroot", "-k", join(cwd, "nbd"), "to"], { cwd });
    onTestFinished(() => {
      attempt.abort();
      for (const child of [source, target]) child.kill("SIGKILL");
      rmSync(cwd, { recursive: true, force: true });
    });
    const open = (name: string) => vi.waitFor(() => Monitor.open(cwd, name, AbortSignal.timeout(140_000)), 60_000);
    const monitor = await open("qmp");
    const guest = await open("guest");
    const dialDisk = async () => {
      const socket = connect({ path: join(cwd, "nbd"), signal: attempt.signal }).on("error", () => undefined);
      return once(socket, "connect").then(() => socket);
    };
    /** The mirror is ready, since the comparison begins. */
    const freezeTarget = async () => {
      target.kill("SIGSTOP");
      await guest.ask("human-monitor-command", { "command-line": 'qemu-io root "aio_write 0 64k"' });
      return duplexPair()[0];
    };
    const echo = new PassThrough();
    const ignore = () => undefined;
    const control = new Control(echo, "a2");
    control.send({ t: "ready", drives: ["root"], takesSnapshots: true });
    const sending = sendMachine({
      monitor,
      control,
      runFolder: cwd,
      peer: "a2",
      signal: attempt.signal,
      limits: { pauseMs: 100, bytesPerSecond: 256 * 1024, verify: true },
      isMirrored: () => true,
      dial: (purpose) => (purpose === "disk" ? vi.waitFor(dialDisk, 60_000) : freezeTarget()),
      onProgress: ignore,
      onSwitchover: ignore,
      onChecksum: ignore,
    });
    await expect(sending).rejects.toThrow("a2 has taken no write for 10 s");
    const countWrites = async () =>
      (await guest.ask<{ stats: { wr_operations: number } }[]>("query-blockstats"))[0]?.stats.wr_operations;
    expect(await countWrites()).toBe(0);
    attempt.abort();
    await expect.poll(countWrites, { timeout: 30_000 }).toBe(1);
  },
  120_000,
);

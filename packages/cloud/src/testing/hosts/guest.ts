/** A machine of the lab with a kernel and a disk of its own, in QEMU. Needs qemu-system-x86 and busybox-static; it ends with the lab. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { systemClock } from "../../contract/clock.ts";
import { pollUntil } from "../../contract/polling.ts";
import { labCache } from "./debian-root.ts";
import type { HostsLab } from "./lab.ts";

export interface Guest {
  readonly address: string;
  /** As root, over ssh. */
  run(script: string): Promise<string>;
  /** Resolves when it takes logins. */
  powerOn(): Promise<void>;
  /** What its kernel has not written to its disk is lost. */
  powerOff(): Promise<void>;
}

const program = join(import.meta.dirname, "guest.sh");
const address = "192.0.2.99";
const boot = { everyMs: 1_000, withinMs: 300_000 };
const exec = promisify(execFile);

/** It is off. */
export async function buildGuest(lab: HostsLab): Promise<Guest> {
  await exec("sh", [program, "build", labCache], { cwd: lab.folder, env: { ...process.env, ...lab.env } });
  const run = async (script: string) => (await exec(join(lab.bin, "ssh"), ["-o", "ConnectTimeout=20", address, script])).stdout;
  return {
    address,
    run,
    powerOn: async () => {
      await lab.sh(`sh ${quoted(program)} on`);
      const isUp = await pollUntil(systemClock, boot, new AbortController().signal, () => run(":").catch(() => null));
      if (isUp === null) throw new Error(`the guest did not boot:\n${await lab.sh("cat guest/console")}`);
    },
    powerOff: async () => void (await lab.sh(`sh ${quoted(program)} off`)),
  };
}

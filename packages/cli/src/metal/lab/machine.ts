/** A lab machine inside the lab's process: its power, its boot order and its cables. */
import { spawn, type ChildProcess } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, renameSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";
import type { Box, Lab } from "./lab-file.ts";
import { firmware, machineCommand } from "./qemu-command.ts";
import type { Port, EthernetSwitch } from "./switch.ts";

const diskGiB = { "hdd.img": 4, "ssd.img": 8 };
const consoleBytesMax = 4 << 20;

export class Machine {
  readonly box: Box;
  readonly ports: readonly Port[];
  /** Whether it boots the generic image instead of its disks. This holds for the next boot only. */
  bootsFromMedium = false;
  /** Unix milliseconds. */
  poweredOn: number | null = null;
  /** QEMU's last words, if it has failed. */
  fault: string | null = null;
  readonly #folder: string;
  readonly #lab: Lab;
  readonly #switch: EthernetSwitch;
  #qemu: { readonly process: ChildProcess; readonly ended: Promise<void>; restarts: boolean } | null = null;

  constructor(box: Box, lab: Lab, labFolder: string, ethernet: EthernetSwitch) {
    this.box = box;
    this.#folder = join(labFolder, box.name);
    this.#lab = lab;
    this.#switch = ethernet;
    this.ports = box.macs.map((_, at) => ({
      name: `${box.name}/${at + 1}`,
      vlan: lab.vlan,
      isUp: true,
      forwarded: 0,
      dropped: 0,
    }));
    mkdirSync(this.#folder, { recursive: true });
    // This file is made last, so it says that the disks exist already and must be kept.
    if (existsSync(join(this.#folder, "firmware-variables"))) return;
    for (const [file, size] of Object.entries(diskGiB)) {
      writeFileSync(join(this.#folder, file), "");
      truncateSync(join(this.#folder, file), size * 2 ** 30);
    }
    copyFileSync(firmware.variables, join(this.#folder, "firmware-variables"));
  }

  get isOn(): boolean {
    return this.#qemu !== null;
  }

  on(): void {
    if (this.isOn) return;
    this.poweredOn = Date.now();
    this.#boot();
  }

  /** Cuts the power. With `restarts` it comes back at once. */
  async cut(restarts = false): Promise<void> {
    const qemu = this.#qemu;
    if (qemu === null) return;
    qemu.restarts = restarts;
    qemu.process.kill("SIGKILL");
    await qemu.ended;
  }

  setLink(nic: number, isUp: boolean): void {
    const port = this.ports[nic];
    if (port !== undefined) port.isUp = isUp;
    this.#sendToQemu("set_link", { name: `card${nic}`, up: isUp });
  }

  #boot(): void {
    const log = join(this.#folder, "console.log");
    if ((statSync(log, { throwIfNoEntry: false })?.size ?? 0) > consoleBytesMax) renameSync(log, `${log}.1`);
    const [program = "", ...words] = machineCommand(this.box, this.#lab, this.bootsFromMedium);
    const child = spawn(program, words, {
      cwd: this.#folder,
      stdio: ["pipe", "pipe", "pipe", ...this.ports.map(() => "pipe" as const)],
    });
    // The members must not starve beside six emulators.
    if (child.pid !== undefined) setPriority(child.pid, Math.min(19, getPriority() + 5));
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const qemu = { process: child, ended, restarts: false };
    this.#qemu = qemu;
    this.bootsFromMedium = false;
    this.fault = null;
    let errors = "";
    child.on("error", (error) => (errors = error.message));
    child.stdin?.on("error", () => undefined);
    child.stderr?.on("data", (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(-500)));
    // QEMU runs with -no-reboot, so that each boot can have its own boot order. A reboot of the guest ends it, and it is started again here.
    if (child.stdout !== null)
      createInterface({ input: child.stdout }).on("line", (event) => {
        if (!child.killed && event.includes('"SHUTDOWN"') && event.includes('"guest-reset"')) qemu.restarts = true;
      });
    child.on("close", (code, signal) => {
      this.#qemu = null;
      if (code !== 0 && !child.killed) this.fault = errors.trim() || `QEMU ended with ${code ?? signal}`;
      if (qemu.restarts) this.#boot();
      resolve();
    });
    // QMP takes no other command before this one.
    this.#sendToQemu("qmp_capabilities");
    for (const [at, port] of this.ports.entries()) {
      this.#switch.plug(port, child.stdio[3 + at] as Duplex);
      if (!port.isUp) this.setLink(at, false);
    }
  }

  /** Sends a command to QEMU over QMP, its JSON control protocol. */
  #sendToQemu(execute: string, parameters = {}): void {
    this.#qemu?.process.stdin?.write(`${JSON.stringify({ execute, arguments: parameters })}\n`);
  }
}

/** Tests KVM by running a tiny guest. /dev/kvm can exist and still run no ordinary guest, above all inside another virtual machine. */
import { access, constants, mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { bootId } from "../processes.ts";
import { failureMessage, runTool, type ToolError } from "../tool.ts";
import { bareOptions, qemu } from "./qemu-command.ts";

/**
 * At the reset vector: `mov ecx, 2^27; again: dec ecx; jnz again; mov al, 21; out 0xf4, al; hlt`. A processor needs a tenth of a
 * second; a KVM that interprets the instructions does not finish in time. QEMU then exits with 2 × 21 + 1.
 */
const firmwareCode = "66b900000008664975fcb015e6f4f4";
const firmwareExitCode = 43;
const timeoutMs = 4_000;

/** Remembered until the next boot. */
export async function kvmWorks(dataDir: string): Promise<boolean> {
  if ((await failureMessage(access("/dev/kvm", constants.R_OK | constants.W_OK))) !== null) return false;
  const file = join(dataDir, "kvm-probe");
  const [boot, known] = textIn(file).split(" ");
  if (boot === bootId()) return known === "true";
  const works = await runsGuest("kvm", timeoutMs);
  await writeFile(file, `${bootId()} ${works}`).catch(() => undefined);
  return works;
}

export async function runsGuest(accelerator: string, timeout: number): Promise<boolean> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "aether-kvm-"));
  await writeFile(join(folder.path, "firmware"), Buffer.alloc(0x1_00_00).fill(firmwareCode, 0xff_f0, "hex"));
  const machine = ["-accel", accelerator, "-cpu", "max", "-machine", "q35", "-m", "16", "-no-reboot", "-bios", "firmware"];
  return await runTool(qemu, [...bareOptions, ...machine, "-device", "isa-debug-exit,iobase=0xf4"], {
    cwd: folder.path,
    timeout,
  }).then(
    () => false,
    (error: unknown) => (error as ToolError).exitCode === firmwareExitCode,
  );
}

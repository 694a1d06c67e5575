/** Tests KVM by running a tiny guest. /dev/kvm can exist and still run no ordinary guest, above all inside another virtual machine. */
import { access, constants, mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { bootId } from "../processes.ts";
import { failureMessage, runTool, type ToolError } from "../tool.ts";
import { bareOptions, qemu } from "./qemu-command.ts";

/**
 * The guest times a short loop. A processor needs a few cycles for each turn, and a KVM that interprets the instructions needs thousands.
 * The limit is 128. A busy host may interrupt the guest, so it has eight tries. QEMU exits with twice the value that is written, plus 1.
 */
const firmwareCode = [
  "b308", // mov bl, 8
  "0f31 6689c6", // try: rdtsc; mov esi, eax
  "66b900400000", // mov ecx, 2^14
  "6649 75fc", // turn: dec ecx; jnz turn
  "0f31 6629f0", // rdtsc; sub eax, esi
  "663d00002000", // cmp eax, 2^21
  "b015 7206", // mov al, 21; jb end
  "b016 fecb 75dc", // mov al, 22; dec bl; jnz try
  "e6f4 f4", // end: out 0xf4, al; hlt
];
const codeAt = 0xff_c0;
/** A processor begins here, where there is room only for a jump to the code. */
const resetVectorAt = 0xff_f0;
const jumpToCode = "ebce";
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
  const firmware = Buffer.alloc(0x1_00_00);
  firmware.write(firmwareCode.join("").replaceAll(" ", ""), codeAt, "hex");
  firmware.write(jumpToCode, resetVectorAt, "hex");
  await writeFile(join(folder.path, "firmware"), firmware);
  const machine = ["-accel", accelerator, "-cpu", "max", "-machine", "q35", "-m", "16", "-no-reboot", "-bios", "firmware"];
  return await runTool(qemu, [...bareOptions, ...machine, "-device", "isa-debug-exit,iobase=0xf4"], {
    cwd: folder.path,
    timeout,
  }).then(
    () => false,
    (error: unknown) => (error as ToolError).exitCode === firmwareExitCode,
  );
}

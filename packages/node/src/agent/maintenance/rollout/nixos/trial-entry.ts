/**
 * One boot of a system, by an entry of systemd-boot that is not the default (Boot Loader Specification). The system profile and NixOS's own
 * entries stay as they are, so every reset brings the old system.
 * Three things reboot a trial that is not confirmed, one after the other: the agent's own timer; the backstop, for a system whose agent
 * never starts; and softdog, the kernel's software watchdog, for a system that hangs.
 */
import { existsSync } from "node:fs";
import { copyFile, mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ifMissing, syncFile, writeDurably } from "@aether/system/internal/durable-file";
import { trialSecondsMax } from "../../../../host/boot/generations.ts";
import { softdogParameter, stopTrialWatchdogs } from "../../../../host/boot/trial-watchdogs.ts";
import type { DriverHost, OrderFor } from "../driver.ts";
import { programOf, runShort } from "./programs.ts";

/** The part of NixOS's boot.json (RFC 125) that a boot entry needs. */
export interface BootSpec {
  readonly kernel: string;
  readonly initrd?: string;
  readonly initrdSecrets?: string;
  readonly init: string;
  readonly kernelParams: readonly string[];
}

const entryName = "aether-trial.conf";
/** Below the boot partition. NixOS deletes foreign files in its own folder. */
const trialFolder = "EFI/aether/trial";
/** In systemd's search path, and unlike /etc/systemd/system it can be written on NixOS. */
const unitFolder = "etc/systemd/system.attached";
const unit = "aether-trial";
/** The backstop is a systemd timer that forces a reboot. It fires this much later than the agent's own timer, which shuts down cleanly. */
const backstopLaterMs = 15_000;
/** softdog waits for both timers, and still within its longest timeout. */
const softdogLaterMs = 2 * backstopLaterMs;
export const trialMsMax = trialSecondsMax * 1_000 - softdogLaterMs;

/**
 * The kernel parameters that make a failed trial reboot. Without them, NixOS's first stage waits at a prompt when it fails, and Linux halts
 * after a panic. softdog runs from the moment that it is loaded, and nobody feeds it. It ends in a panic, so that pstore keeps the kernel's
 * last messages, among which are those of the first stage.
 */
export const wayBackParameters = (confirmWithinMs: number): readonly string[] => [
  "panic=10",
  "boot.panic_on_fail",
  "nmi_watchdog=panic",
  softdogParameter,
  "modules_load=softdog",
  ...["soft_active_on_boot=1", "soft_panic=1", "nowayout=0"].map((setting) => `softdog.${setting}`),
  `softdog.soft_margin=${Math.ceil((confirmWithinMs + softdogLaterMs) / 1_000)}`,
  `systemd.wants=${unit}.timer`,
];

export async function readBootSpec(system: string): Promise<BootSpec | null> {
  const document = parseJson(await readFile(join(system, "boot.json"), "utf8").catch(ifMissing("")));
  const spec = isRecord(document) ? document["org.nixos.bootspec.v1"] : undefined;
  return isRecord(spec) ? (spec as unknown as BootSpec) : null;
}

export async function requireBootSpec(system: string): Promise<BootSpec> {
  const spec = await readBootSpec(system);
  if (spec === null) throw new Error(`${system} has no boot.json; use NixOS 23.05 or later, or activation = "switch"`);
  return spec;
}

/** Rejects unless the host boots by systemd-boot. */
export async function findBootFolder(host: DriverHost): Promise<string> {
  const bootctl = programOf(host, "bootctl");
  try {
    await runShort(host, "find systemd-boot", bootctl, "is-installed");
    return await runShort(host, "find the boot partition", bootctl, "--print-boot-path");
  } catch (cause) {
    throw new Error(`${errorText(cause)}; a trial boot needs systemd-boot, and activation = "switch" does not`, { cause });
  }
}

/** Makes the next boot, and no other, start `system`. The one-shot variable is set last, when all that it names is on the disk. */
export async function armTrialBoot(
  host: DriverHost,
  system: string,
  { rollback, confirmWithinMs }: OrderFor<"nixos">,
): Promise<void> {
  const { kernel, initrd, initrdSecrets, init, kernelParams } = await requireBootSpec(system);
  const boot = await findBootFolder(host);
  const files = { linux: kernel, ...(initrd !== undefined && { initrd }) };
  await mkdir(join(boot, trialFolder), { recursive: true });
  for (const [key, from] of Object.entries(files)) {
    const to = join(boot, trialFolder, key);
    await rm(to, { force: true });
    await copyFile(from, to);
    if (key === "initrd" && initrdSecrets !== undefined) await runShort(host, "add the initrd's secrets", initrdSecrets, to);
    await syncFile(to);
  }
  if (rollback) await writeBackstop(host, confirmWithinMs + backstopLaterMs);
  const wayBack = rollback ? wayBackParameters(confirmWithinMs) : [];
  const lines = [
    "title NixOS (Aether's trial)",
    ...Object.keys(files).map((key) => `${key} /${trialFolder}/${key}`),
    `options ${[`init=${init}`, ...kernelParams, ...wayBack].join(" ")}`,
  ];
  await writeDurably(join(boot, "loader/entries", entryName), `${lines.join("\n")}\n`);
  await runShort(host, "set the next boot", programOf(host, "bootctl"), "set-oneshot", entryName);
}

/** Removes the boot entry and its files. The backstop timer of a running trial stays armed. */
export async function removeTrialBoot(host: DriverHost): Promise<void> {
  const boot = await findBootFolder(host);
  const entry = join(boot, "loader/entries", entryName);
  if (existsSync(entry)) await runShort(host, "take back the next boot", programOf(host, "bootctl"), "set-oneshot", "");
  await rm(entry, { force: true });
  await rm(join(boot, trialFolder), { recursive: true, force: true });
}

/** Stops the trial's watchdogs and its backstop timer, and deletes the timer's units. */
export async function removeBackstop(host: DriverHost): Promise<void> {
  await stopTrialWatchdogs(host.root);
  const timer = join(host.root, unitFolder, `${unit}.timer`);
  // Stop the timer first: one whose service has vanished would count as a failed unit. If it cannot be stopped it does no harm, because the
  // service runs only while its own file exists.
  if (existsSync(timer))
    await runShort(host, "stop the timer", programOf(host, "systemctl"), "stop", `${unit}.timer`).catch(() => "");
  for (const file of [join(host.root, unitFolder, `${unit}.service`), timer]) await rm(file, { force: true });
}

/** Reboots a trial whose agent never starts, also from the emergency shell. It runs no program of the new system. */
async function writeBackstop({ root }: DriverHost, afterMs: number): Promise<void> {
  const service = join(root, unitFolder, `${unit}.service`);
  const timer = join(root, unitFolder, `${unit}.timer`);
  const head = "[Unit]\nDescription=End of Aether's trial boot\nDefaultDependencies=no\nIgnoreOnIsolate=yes\n";
  await mkdir(dirname(service), { recursive: true });
  await writeDurably(service, `${head}ConditionPathExists=${service}\nSuccessAction=reboot-force\n`);
  await writeDurably(timer, `${head}\n[Timer]\nOnBootSec=${afterMs}ms\nAccuracySec=1s\n`);
}

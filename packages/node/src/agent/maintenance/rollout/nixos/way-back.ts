/** What a NixOS system must have, so that its trial can end by itself. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createGunzip, createZstdDecompress } from "node:zlib";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { listFolder, readIfThere } from "@aether/system/internal/durable-file";
import type { DriverHost } from "../driver.ts";
import { programOf, runShort } from "./programs.ts";

/**
 * A switch may stop the agent's unit, and systemd then kills all in it by default: the switch, its timer and the workloads. The way back
 * stops the unit as the new system has it, so with `system` that one is read. Without it systemd is asked.
 */
export async function requireKillMode(host: DriverHost, system?: string): Promise<void> {
  const cgroups = (await readIfThere(join(host.root, "proc/self/cgroup"))) ?? "";
  const unit = /:\/system\.slice\/(?:[^/\n]+\.slice\/)*([^/\n]+\.service)(?:\/|$)/m.exec(cgroups)?.[1];
  if (unit === undefined) return;
  const mode =
    system === undefined
      ? await runShort(host, `read ${unit}`, programOf(host, "systemctl"), "show", "--property=KillMode", "--value", unit)
      : await readKillMode(join(system, "etc/systemd/system", unit));
  if (mode === null || mode === "process" || mode === "none") return;
  throw new Error(
    `${unit} has KillMode=${mode} in the ${system === undefined ? "running" : "new"} system, so a switch could kill the workloads and ` +
      'its own way back; set serviceConfig.KillMode = "process", and roll that out with activation = "reboot"',
  );
}

/** Null: the system has no such unit. The old one then stops it, and the timer lives. */
async function readKillMode(unit: string): Promise<string | null> {
  const dropIns = (await listFolder(`${unit}.d`)).filter((name) => name.endsWith(".conf")).toSorted();
  const texts = await Promise.all([unit, ...dropIns.map((name) => join(`${unit}.d`, name))].map((file) => readIfThere(file)));
  if (texts.every((text) => text === null)) return null;
  return [...texts.join("\n").matchAll(/^[ \t]*KillMode[ \t]*=[ \t]*(\S*)/gm)].at(-1)?.[1] || "control-group";
}

/** NixOS refuses a switch between systems whose switch inhibitors differ, such as the kind of D-Bus (nixos/modules/system/activation). */
export async function requireSwitchable(running: string, next: string): Promise<void> {
  const read = async (system: string) => parseJson((await readIfThere(join(system, "switch-inhibitors"))) ?? "");
  const before = await read(running);
  const after = await read(next);
  if (!isRecord(before) || !isRecord(after)) return;
  const changed = Object.keys(before).filter((name) => name in after && before[name] !== after[name]);
  if (changed.length > 0)
    throw new Error(
      `NixOS cannot change ${changed.join(", ")} without a reboot; roll this system out with activation = "reboot"`,
    );
}

/** Until systemd runs, only softdog ends a boot that hangs. */
export async function requireSoftdog(initrd: string | undefined): Promise<void> {
  if (initrd === undefined || (await hasSoftdog(await readFile(initrd)))) return;
  throw new Error(
    'the initrd has no softdog, so nothing would end a trial boot that hangs; add "softdog" to boot.initrd.kernelModules and keep ' +
      "the compressor zstd or gzip, or set rollback = false",
  );
}

/** A file's name in a cpio archive. modules.order lists all modules, but ends its lines otherwise. */
// oxlint-disable-next-line no-control-regex
const softdogFile = /\/softdog\.ko(?:\.\w{2,3})?\0/;

/** Plain archives, such as microcode, come before the compressed one (the kernel's buffer-format.rst). */
async function hasSoftdog(initrd: Buffer): Promise<boolean> {
  let at = 0;
  while (initrd.toString("latin1", at, at + 4) === "0707") {
    const trailer = initrd.indexOf("TRAILER!!!", at);
    at = trailer === -1 ? initrd.length : trailer + "TRAILER!!!".length;
    while (initrd[at] === 0) at++;
  }
  if (softdogFile.test(initrd.toString("latin1", 0, at))) return true;
  const unpacked = (initrd[at] === 0x1f ? createGunzip : createZstdDecompress)().end(initrd.subarray(at));
  let text = "";
  try {
    for await (const piece of unpacked) {
      text = text.slice(-32) + (piece as Buffer).toString("latin1");
      if (softdogFile.test(text)) return true;
    }
  } catch {
    // Another compressor.
  }
  return false;
}

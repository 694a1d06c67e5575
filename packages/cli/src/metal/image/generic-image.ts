/** Writes the generic image, the boot medium with the installer. */
import { existsSync, readFileSync } from "node:fs";
import { chmod, mkdtempDisposable, readFile, rename, stat, truncate, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { agentProgramName } from "@aether/node/internal/base/process/agent-program";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { cached } from "../../base/tools/cache.ts";
import { debianNeeds } from "./debian.ts";
import { installerInit } from "./init-scripts.ts";
import { packInitramfs } from "./initramfs.ts";
import { agentUnit, type Parts } from "./parts.ts";
import { runProgram, type Needs } from "../../base/tools/programs.ts";
import { makeUki } from "./uki.ts";

export interface ImageNetwork {
  readonly bond?: { readonly mode: string } | undefined;
  readonly vlan?: number | undefined;
  /** With its prefix length. */
  readonly address?: string | undefined;
  readonly gateway?: string | undefined;
}

export interface ImageSettings {
  readonly addresses: readonly string[];
  readonly token: string;
  readonly network?: ImageNetwork;
  readonly lldpSeconds?: number;
}

/** `iso` boots from a CD and from a disk; `efi` is the bare program. */
export type ImageFormat = "iso" | "efi";

export const imageNeeds = (format: ImageFormat): Needs =>
  format === "efi" ? debianNeeds : { ...debianNeeds, mformat: "mtools", xorriso: "xorriso" };

const installerName = "aether-installer.js";

/** The cached part of the initramfs, which is the same for every cluster. */
export async function baseInitramfs({ debian, tools, kernel, aether, identity }: Parts): Promise<string> {
  const folder = await cached(debian.cache, "initramfs", identity, async (temporary) => {
    const disks = ["sfdisk", "mke2fs", "resize2fs", "e2fsck", "mkfs.vfat"].map(
      (name) => [`usr/sbin/${name}`, tools.pathOf(name)] as const,
    );
    const programs = { ...Object.fromEntries(disks), "usr/bin/socat": tools.pathOf("socat"), "opt/aether/bin/node": aether.node };
    const entries = {
      ...(await tools.userland(programs)),
      ...(await kernel.entries("installer")),
      "etc/mke2fs.conf": { bytes: tools.read("etc/mke2fs.conf") },
      "etc/passwd": { bytes: "root:x:0:0::/root:/bin/sh\n" },
    };
    await writeFile(join(temporary, "initramfs"), await packInitramfs(entries));
  });
  return join(folder, "initramfs");
}

/** Writes `file`, whole or not at all, for its owner alone: it holds the token. Gives its size. `more`: further archives of the initramfs. */
export async function writeImage(
  parts: Parts,
  settings: ImageSettings,
  file: string,
  format: ImageFormat,
  more: readonly string[] = [],
): Promise<number> {
  const { tools, kernel, commandLine } = parts;
  const own = await packInitramfs({
    init: { bytes: installerInit(kernel.flavour.settleSeconds), executable: true },
    "etc/aether/installer.json": { bytes: `${JSON.stringify({ format: 1, ...settings })}\n` },
    "opt/aether/package.json": { bytes: '{ "type": "module" }\n' },
    "opt/aether/aether-agent.service": { bytes: agentUnit },
    [`opt/aether/${installerName}`]: { bytes: besideDaemon(parts, installerName) },
    [`opt/aether/${agentProgramName}`]: { bytes: besideDaemon(parts, agentProgramName) },
  });
  const archives = await Promise.all([await baseInitramfs(parts), ...more].map((path) => readFile(path)));
  const initramfs = Buffer.concat([...archives, own]);
  const uki = makeUki({ stub: tools.efiStub, kernel: kernel.image, commandLine, initramfs });
  await using temporary = await mkdtempDisposable(join(dirname(file), ".aether-image-"));
  await writeFile(join(temporary.path, "efi"), uki);
  if (format === "iso") await makeMedium(temporary.path, uki.length);
  await chmod(join(temporary.path, format), 0o600);
  await rename(join(temporary.path, format), file);
  return (await stat(file)).size;
}

function besideDaemon({ aether }: Parts, name: string): Buffer {
  const path = join(dirname(aether.daemon), name);
  if (!existsSync(path)) throw new Failure(exit.failed, `${path} is missing`, "install Aether again: a part of it is gone");
  return readFileSync(path);
}

/**
 * One FAT file system is both the El Torito boot image of a CD and the EFI system partition of a disk. El Torito cannot state a size above
 * 32 MiB: xorriso then writes 0, which UEFI reads as "to the end of the medium" (UEFI 2.10, section 13.3.2.1).
 */
async function makeMedium(cwd: string, ukiBytes: number): Promise<void> {
  await writeFile(join(cwd, "fat"), "");
  await truncate(join(cwd, "fat"), (Math.ceil((ukiBytes * 1.02) / 2 ** 20) + 2) * 2 ** 20);
  const steps = [
    "mformat -i fat -F -c 1 -v AETHER-INST ::",
    "mmd -i fat ::EFI ::EFI/BOOT",
    "mcopy -i fat efi ::EFI/BOOT/BOOTX64.EFI",
    "xorriso -no_rc -as mkisofs -quiet -o iso -V AETHER -append_partition 2 0xef fat -partition_offset 16 -partition_cyl_align all" +
      " -e --interval:appended_partition_2:all:: -no-emul-boot",
  ];
  for (const step of steps) await runProgram(step.split(" "), { cwd });
}

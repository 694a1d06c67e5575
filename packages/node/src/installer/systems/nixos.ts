/** The driver for NixOS. Its commands follow nixos-install(8) and nixos-enter(8); it has not been tried on a machine. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { mib, planLayout } from "../disk/layout.ts";
import { InstallFault } from "../fault.ts";
import { formatData } from "./data-partitions.ts";
import type { SystemDriver, Target } from "./driver.ts";
import { plant, systemFiles } from "./identity.ts";

interface Flake {
  readonly flake: string;
  readonly attribute: string;
}

export const nixosCommands = {
  format: (device: string): readonly string[] => ["mke2fs", "-q", "-F", "-t", "ext4", "-L", "nixos", device],
  /** Nix holds what it fetches against the flake's lock file. */
  install: (root: string, { flake, attribute }: Flake): readonly string[] => [
    "nixos-install",
    "--root",
    root,
    "--flake",
    `${flake}#${attribute}`,
    "--no-write-lock-file",
    "--no-channel-copy",
    "--no-root-passwd",
    "--no-bootloader",
  ],
  bootLoader: (root: string): readonly string[] => [
    "env",
    "NIXOS_INSTALL_BOOTLOADER=1",
    "nixos-enter",
    "--root",
    root,
    "--",
    "/nix/var/nix/profiles/system/bin/switch-to-configuration",
    "boot",
  ],
};

export async function nixos(target: Target, flake: Flake): Promise<SystemDriver> {
  const { box, plan, disk } = target;
  await box.run(["sh", "-c", "command -v nixos-install && command -v nixos-enter"]).catch(() => {
    throw new InstallFault("this image has no nixos-install", "see NixOS in docs/guides/metal/machine-systems.md");
  });
  const layout = planLayout(plan.diskPolicy.layout, disk, target.espUuid);
  const { esp, root, data } = layout;
  const volume = { disk: disk.name, partition: root };
  return {
    esp,
    espLabel: "AETHER-ESP",
    espBytesUsed: 128 * mib,
    partitions: [esp, root, ...data],
    async write() {
      await box.withDevice(volume, (device) => box.run(nixosCommands.format(device)));
      await formatData(target, layout);
      await box.mounted(volume, "ext4", "rw", (folder) => box.run(nixosCommands.install(folder, flake)));
    },
    configure: (identity) => box.mounted(volume, "ext4", "rw", (folder) => plant(folder, systemFiles(plan, identity))),
    makeBootable: () =>
      box.mounted(volume, "ext4", "rw", (folder) =>
        box.withDevice({ disk: disk.name, partition: esp }, async (device) => {
          const boot = join(folder, "boot");
          await mkdir(boot, { recursive: true });
          await box.run(["mount", "-t", "vfat", device, boot]);
          try {
            await box.run(nixosCommands.bootLoader(folder));
          } finally {
            await box.run(["umount", boot]);
          }
          return esp;
        }),
      ),
  };
}

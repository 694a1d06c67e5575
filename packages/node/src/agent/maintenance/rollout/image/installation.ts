/** How this machine was installed and booted, or why the image driver cannot manage it. */
import { join } from "node:path";
import { machineFilePath } from "@aether/core/internal/metal/install-protocol/calls";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { InstalledFile } from "../../../../host/boot/esp.ts";
import { findParameters, type FoundParameters } from "../../../../host/boot/generations.ts";
import type { Volume } from "../../../../host/boot/host.ts";
import { findDisks } from "../../../../host/hardware/disks.ts";
import type { Partition } from "../../../../host/hardware/gpt.ts";

export interface Installation {
  /** The digest of the system that the installer wrote. */
  readonly system: string;
  readonly builtAt?: string | undefined;
  readonly booted: FoundParameters;
  readonly esp: Volume & { readonly sectorBytes: number };
  readonly partition: Volume;
}

export async function findInstallation(root: string, disksOf = findDisks): Promise<Installation> {
  const text = await readIfThere(join(root, machineFilePath));
  if (text === null)
    throw new Error('Aether did not install this machine, so it takes no image; for Debian or Ubuntu use driver = "packages"');
  const { system, esp, builtAt } = JSON.parse(text) as InstalledFile;
  if (system.includes("#")) throw new Error('this machine was installed with NixOS, so it takes no image; use driver = "nixos"');
  const booted = findParameters((await readIfThere(join(root, "proc/cmdline"))) ?? "");
  if (booted === null)
    throw new Error(
      'this machine runs a cloud-init image, which has its own boot loader and cannot try another image; use driver = "packages", or reinstall it',
    );
  const disks = await disksOf(root);
  const find = (what: string, isIt: (partition: Partition) => boolean) => {
    for (const { name, sectorBytes, contents } of disks) {
      const partition = contents?.partitions.find(isIt);
      if (partition !== undefined) return { disk: name, partition, sectorBytes };
    }
    throw new Error(`no disk has the ${what}`);
  };
  return {
    system,
    builtAt,
    booted,
    esp: find(`EFI system partition ${esp}`, ({ uuid }) => uuid === esp),
    partition: find(`root partition ${booted.root}`, ({ name }) => name === booted.root),
  };
}

/** Lets an installed system start the installer once, without a BMC or a medium: docs/internals/metal.md. */
import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { machineFilePath } from "@aether/core/internal/metal/install-protocol/calls";
import { findDisks } from "../../host/hardware/disks.ts";
import { pinOf } from "../link/keys.ts";
import type { AgentIdentity } from "../ports.ts";
import { thisHost, type Host } from "../../host/boot/host.ts";
import { BootVariables } from "../../host/boot/efi-variables.ts";
import { entryNames, espFiles, replaceFile, type InstalledFile, type InstallerAccess } from "../../host/boot/esp.ts";

type Cluster = Pick<AgentIdentity, "addresses"> & Partial<Pick<AgentIdentity, "clusterId" | "ca">>;

/**
 * Makes the next boot start the installer's copy on the ESP. It does not reboot, and may be repeated. Rejects, with a reason for a person,
 * on a system that the installer did not write. The caller must make sure that this process may change the machine.
 */
export async function bootInstallerNext({ addresses, clusterId, ca = "" }: Cluster, host: Host = thisHost): Promise<void> {
  // While the CA is being replaced there are two, and either may be the one in use.
  const isOneCa = ca.split("-----BEGIN ").length === 2;
  const access: InstallerAccess = {
    addresses,
    ...(clusterId && { clusterId }),
    ...(isOneCa && { pin: pinOf(new X509Certificate(ca)) }),
  };
  const text = await readFile(join(host.root, machineFilePath), "utf8").catch(() => null);
  if (text === null) throw new Error("Aether did not install this system, so it has no copy of the installer");
  const { esp } = JSON.parse(text) as InstalledFile;
  for (const { name, sectorBytes, contents } of await findDisks(host.root)) {
    const partition = contents?.partitions.find(({ uuid }) => uuid === esp);
    if (partition === undefined) continue;
    await host.mounted({ disk: name, partition }, "vfat", "rw", async (folder) => {
      if (!existsSync(join(folder, espFiles.installer)))
        throw new Error("the EFI system partition holds no copy of the installer");
      await replaceFile(folder, espFiles.settings, JSON.stringify(access));
    });
    const variables = new BootVariables(host.root);
    const entry = { description: entryNames.installer, partition, sectorBytes, file: espFiles.installer };
    return variables.bootNext(await variables.save(entry));
  }
  throw new Error(`no disk has the EFI system partition ${esp}`);
}

/** Where a machine keeps UEFI's variables and its TPM's state. Agents load this file, so it imports nothing of Effect. */
import type { Template } from "./spec.ts";
import { abilitiesOf, isImage, isMirrored, isPooled } from "./drivers.ts";

type Volume = Template["volumes"][number];
type Machine = Pick<Template, "vm" | "volumes">;

/**
 * The files, in the folder of the root disk. Variables without enrolled keys would switch Secure Boot off, so each mode has its own.
 * The agent refuses a tenant's volume in which a `disk.*` is a link.
 */
export const firmwareFiles = { variables: "disk.vars", secureVariables: "disk.secure-vars", tpm: "disk.tpm" } as const;

/** The `path` of the volume that holds the files where the root volume cannot. The guest does not see it as a disk. */
export const firmwarePath = "firmware";

/** The root volume, if the files are needed and it cannot hold them: it is a device, or its snapshots hold only the image. */
export function rootWithoutFiles({ vm, volumes }: Machine): Volume | undefined {
  if ((vm?.firmware ?? vm?.tpm) === undefined) return undefined;
  return volumes.find(({ path, driver }) => path === "/" && (isPooled(driver) || isImage(driver)));
}

/**
 * The volume that a file's spec gets besides its own, if any. It is replicated with the root volume, except on ZFS, whose copies are of one
 * volume.
 */
export function firmwareVolumes(machine: Machine): readonly Volume[] {
  if (machine.volumes.some(({ path }) => path === firmwarePath)) return [];
  const root = rootWithoutFiles(machine);
  if (root === undefined || isMirrored(root.driver)) return [];
  const { from, replication } = root;
  if (replication !== undefined && abilitiesOf(root.driver).replicatesBy === "snapshots") return [];
  return [
    {
      name: "firmware",
      path: firmwarePath,
      sizeBytes: 4 * 2 ** 20,
      driver: "folder",
      ...(replication && { replication }),
      ...(from !== undefined && { from }),
    },
  ];
}

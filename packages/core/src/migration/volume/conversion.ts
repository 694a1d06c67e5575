/** The rules for a migration that converts a disk from or to qcow2, or takes snapshots along. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { convertsInFolder, type VolumeMove } from "./protocol.ts";
import { firmwarePath, rootWithoutFiles } from "../../workloads/spec/firmware.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isShared, withStorage, type Storage } from "../../workloads/spec/storage.ts";
import { isImage } from "../../workloads/spec/drivers.ts";

/** `spec` is that of the instance which wants the volume, if any does. */
export function validateConversion(volumeName: string, spec: WorkloadSpec | undefined, to: Storage): Rejection | null {
  if (!isImage(to.driver) || spec?.template.vm?.engine === "qemu") return null;
  // Nothing else shows that the volume holds only a disk, and an image has no room for other files.
  if (spec === undefined) return reject("conflict", `no machine has ${volumeName}`, "attach it to its machine, and stop that");
  return reject("conflict", "only a virtual machine under QEMU can use qcow2", "name another driver");
}

/**
 * UEFI's variables and the TPM's state never move between a root disk's folder and a volume of their own. A machine that has such a volume
 * keeps it beside any local driver, but it would tie a shared disk to one node. A machine that gained one would boot with an empty TPM.
 */
export function validateFirmware(
  volumeName: string,
  { template }: WorkloadSpec,
  entry: Template["volumes"][number],
  to: Storage,
): Rejection | null {
  if (template.vm === undefined || entry.path !== "/") return null;
  const hasFirmwareVolume = template.volumes.some(({ path }) => path === firmwarePath);
  const needsFirmwareVolume = rootWithoutFiles({ ...template, volumes: [withStorage(entry, to)] }) !== undefined;
  const isPossible = hasFirmwareVolume ? !isShared(to.driver) : !needsFirmwareVolume;
  if (isPossible) return null;
  const restore = `aether volume restore NEW_VOLUME --from-volume ${volumeName}`;
  return reject(
    "conflict",
    `${volumeName} is a root disk, and ${to.driver} keeps UEFI's variables and the TPM elsewhere than this machine`,
    hasFirmwareVolume
      ? `name folder, qcow2, zfs or lvm; or restore its backup into a new machine on ${to.driver}, which has new variables and a new TPM: ${restore}`
      : `name folder, shared or nfs; or restore its backup into a new machine on qcow2: ${restore}`,
  );
}

/** Why `node` cannot take the content of this volume from `source`, or null. The two may be the same. */
export function whyNotReceiver(move: VolumeMove, source: string, node: string): string | null {
  // The folder's own snapshots and backups would include the image that the source keeps in it.
  if (node === source && convertsInFolder(move) && isImage(move.from.driver))
    return "the raw disk would lie in the folder of the image; name another node, or another --location";
  return null;
}

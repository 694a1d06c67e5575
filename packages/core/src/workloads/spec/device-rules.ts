/** What a machine's firmware and devices must keep to. Paths are fields of the template. */
import type { Fault } from "../../config/toml/file.ts";
import { firmwarePath, rootWithoutFiles } from "./firmware.ts";
import type { Template } from "./spec.ts";
import { isMirrored, isPlainFolder } from "./drivers.ts";

/** The fields that need QEMU's q35, with their keys in the file. */
const deviceKeys = {
  firmware: "firmware",
  secureBoot: "secure_boot",
  tpm: "tpm",
  tpmKey: "tpm_key",
  cdrom: "cdrom",
  diskBus: "disk_bus",
  nicModel: "nic_model",
  display: "display",
  mac: "mac",
  cpuModel: "cpu_model",
  clock: "clock",
  nics: "[[nics]]",
} as const;

export function* deviceFaults(template: Template): Iterable<Fault> {
  const { vm, volumes } = template;
  const root = rootWithoutFiles(template);
  const kept = volumes.find(({ path }) => path === firmwarePath);
  if (root !== undefined && kept === undefined)
    yield {
      path: ["volumes", volumes.indexOf(root), "driver"],
      message: `on ${root.driver}, UEFI's variables and the TPM take a further volume, which this machine cannot have`,
      hint: noRoomHint(root),
    };
  if (vm !== undefined && kept !== undefined && !isPlainFolder(kept.driver))
    yield {
      path: ["volumes", volumes.indexOf(kept), "driver"],
      message: "the firmware's volume is a folder",
      hint: "leave the driver out",
    };
  for (const [at, { path, image }] of volumes.entries()) {
    if (image === undefined || (vm !== undefined && path === "")) continue;
    const hint = path === "/" ? "write the root disk's image above the first section" : "leave out path or image";
    yield { path: ["volumes", at, "image"], message: "only a machine's volume without a path has an image", hint };
  }
  if (vm === undefined) return;
  const [field, key] = Object.entries(deviceKeys).find(([each]) => each in vm) ?? [];
  if (field !== undefined && vm.engine === "firecracker")
    yield { path: ["vm", field], message: `firecracker has no choice of ${key}`, hint: 'write engine = "qemu"' };
  else if (field !== undefined && vm.machine === "microvm")
    yield { path: ["vm", field], message: `a microvm has no choice of ${key}`, hint: 'write machine = "q35"' };
  else if (vm.tpm === true && vm.tpmKey === undefined)
    yield {
      path: ["vm", "tpm"],
      message: "a TPM needs a key, or its secrets would be readable on disk and in backups",
      hint: 'add tpm_key = "${secrets:NAME/tpm}", and set that secret to 32 or more random characters',
    };
  if (vm.tpm === undefined && vm.tpmKey !== undefined)
    yield { path: ["vm", "tpmKey"], message: "the machine has no TPM", hint: "add tpm = true, or leave tpm_key out" };
  if (vm.secureBoot === true && vm.firmware !== "uefi")
    yield { path: ["vm", "secureBoot"], message: "Secure Boot needs UEFI", hint: 'write firmware = "uefi"' };
  // OVMF starts a kernel that QEMU hands over even when its signature is not valid.
  if (vm.secureBoot === true && vm.kernel !== undefined)
    yield { path: ["vm", "secureBoot"], message: "Secure Boot does not check a kernel of the file", hint: "boot from the image" };
}

/** The remedy for each reason for which `firmwareVolumes` adds no volume. */
const noRoomHint = ({ driver }: Template["volumes"][number]): string =>
  isMirrored(driver) ? "boot it by BIOS, or use shared storage" : 'to replicate the root disk, write driver = "qcow2"';

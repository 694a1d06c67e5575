/** The machines that `on_drain = "auto"` lets a drain stop, by their keys (docs/guides/workloads/migration.md). */
import type { Template } from "../../workloads/spec/spec.ts";
import { abilitiesOf, isMirrored } from "../../workloads/spec/drivers.ts";

/** `template` includes the attached disks. */
export const isBasicMachine = (template: Template): boolean =>
  hasBasicHardware(template) && template.volumes.every(isBasicVolume) && hasBasicSettings(template);

function hasBasicHardware({ vm, image }: Template): boolean {
  const devices = [vm?.firmware, vm?.secureBoot, vm?.tpm, vm?.cdrom, vm?.diskBus, vm?.nicModel, vm?.display, vm?.network];
  return (image ?? vm?.initrd) !== undefined && devices.every((device) => device === undefined);
}

function isBasicVolume({ driver, path, volume, replication }: Template["volumes"][number]): boolean {
  if (isMirrored(driver) || volume !== undefined || path === "") return false;
  return replication === undefined || abilitiesOf(driver).replicatesBy !== "qemu";
}

function hasBasicSettings(template: Template): boolean {
  const { init, unpack, references, readiness, health, whenCutOff, waitFor, hostAliases, ports, environment } = template;
  const settings = [init, unpack, references, readiness, health?.headers, whenCutOff, waitFor, hostAliases];
  return (
    settings.every((setting) => setting === undefined) &&
    ports.every(({ service }) => service === undefined) &&
    !Object.keys(environment).some((name) => /[.-]/.test(name))
  );
}

/** Tells a reboot from a copy of the disk, by the hardware on which the data folder was first used (docs/internals/fencing.md). */
import { join } from "node:path";
import type { MachineIdentity } from "@aether/core/internal/metal/hardware/inventory";
import { machineFile, type AgentFolder } from "./folder.ts";
import type { AgentPorts } from "./ports.ts";
import { reasonOf } from "./workloads/tasks/record.ts";

/**
 * Resolves true if the data folder was first used on another machine, and never rejects. Only a person can know that the first machine is off,
 * and says so by deleting machine.json.
 */
export async function checkMachine(
  folder: Pick<AgentFolder, "path" | "read" | "save">,
  own: MachineIdentity,
  log: AgentPorts["log"],
): Promise<boolean> {
  const first = await folder.read<MachineIdentity>(machineFile).catch(() => "damaged" as const);
  if (first === "damaged" || (first !== null && isSame(first, own) === false)) {
    const cause = first === "damaged" ? "may come" : "comes";
    const next = `if that is off for good, delete ${join(folder.path, machineFile)} and restart the agent`;
    log.warn("other-machine", { why: `the data folder ${cause} from another machine; ${next}` });
    return true;
  }
  // Store the current MACs, since NICs may be replaced one by one. A fact that cannot be read now keeps its stored value.
  const next =
    first === null
      ? own
      : { uuid: own.uuid ?? first.uuid, serial: own.serial ?? first.serial, macs: own.macs.length > 0 ? own.macs : first.macs };
  if (JSON.stringify(next) !== JSON.stringify(first))
    await folder.save(machineFile, next).catch((error: unknown) => log.warn("machine-not-saved", { why: reasonOf(error) }));
  return false;
}

/** Compares by the strongest fact that both have; undefined if they share none. Only root can read the UUID and the serial number. */
function isSame(a: MachineIdentity, b: MachineIdentity): boolean | undefined {
  for (const fact of ["uuid", "serial"] as const) if (a[fact] !== null && b[fact] !== null) return a[fact] === b[fact];
  return a.macs.length === 0 || b.macs.length === 0 ? undefined : a.macs.some((mac) => b.macs.includes(mac));
}

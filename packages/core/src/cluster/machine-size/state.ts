/** What the vendor's catalogue says of each size that the cluster has or may order. The leader records it, so that rules can read it. */
import type { Table, World } from "../../kernel/world.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import type { MachineSize } from "./events.ts";

export const machineSizes: Table<MachineSize> = { name: "machine-size" };

/** Undefined for a node without a cloud's machine, and until the leader has asked the vendor. */
export function machineSizeOf(world: World, node: string): MachineSize | undefined {
  const machine = world.get(cloudInstances, node)?.row;
  return machine && world.get(machineSizes, machine.size)?.row;
}

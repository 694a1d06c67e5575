/** The noun `machine-size`. A backup leaves it out: the leader asks the vendor again. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing } from "../../kernel/command.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { RecordMachineSize } from "./commands.ts";
import { MachineSizeRecorded, type MachineSize } from "./events.ts";
import { machineSizes } from "./state.ts";

const factsOf = ({ cpus, memoryMiB, disksMax, diskKind }: MachineSize): MachineSize => ({ cpus, memoryMiB, disksMax, diskKind });

const record = RecordMachineSize.decidedBy((world, command) => {
  const facts = factsOf(command);
  const isKnown = isSameJson(world.get(machineSizes, command.id)?.row ?? null, facts);
  return isKnown ? nothing : { events: [MachineSizeRecorded.of(command.id, facts)] };
});

export const machineSize = defineNoun({
  ...machineSizes,
  events: [MachineSizeRecorded],
  commands: [record],
  evolve: (_row: MachineSize | undefined, event: typeof MachineSizeRecorded.Type) => factsOf(event),
});

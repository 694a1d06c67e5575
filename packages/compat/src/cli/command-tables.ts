/** Tables of which some commands have gone to a higher domain. */
import { applyCommands } from "@aether/cli/internal/cluster/apply/commands";
import { nodeCommands } from "@aether/cli/internal/cluster/node/commands";
import * as fleetFile from "@aether/cli/internal/metal/fleet-file/commands";
import * as machine from "@aether/cli/internal/metal/machine/commands";

export const fleetFileCommands = [...applyCommands.filter(({ path }) => path[0] === "apply"), ...fleetFile.fleetFileCommands];
export const machineCommands = [...machine.machineCommands, ...machine.commandsByMachine(nodeCommands)];

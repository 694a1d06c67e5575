import type { Domain } from "../base/terminal/command.ts";
import { fleetFileGroups, fleetFileCommands } from "./fleet-file/commands.ts";
import { hostKeyCommands } from "./host-key/commands.ts";
import { imageGroups, imageCommands } from "./image/commands.ts";
import { labGroup, labCommands } from "./lab/commands.ts";
import { machineGroups, machineCommands } from "./machine/commands.ts";

export const metal: Domain = {
  heading: "Metal",
  groups: [...machineGroups, ...fleetFileGroups, ...imageGroups, labGroup],
  commands: [...machineCommands, ...hostKeyCommands, ...fleetFileCommands, ...imageCommands, ...labCommands],
  completion: { kinds: ["machine", "fleet-object"], load: () => import("./completion.ts") },
};

import type { Domain } from "../base/terminal/command.ts";
import { forwardCommand } from "./forward/commands.ts";
import { networkCommands, networkGroups } from "./private/commands.ts";

export const network: Domain = { heading: "Network", groups: networkGroups, commands: [...networkCommands, forwardCommand] };

import type { Domain } from "../base/terminal/command.ts";
import { forwardCommand } from "./forward/commands.ts";

export const network: Domain = { heading: "Network", groups: [], commands: [forwardCommand] };

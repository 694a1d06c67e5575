import type { Domain } from "../base/terminal/command.ts";
import { rebootCommands } from "./reboot/commands.ts";

export const maintenance: Domain = {
  heading: "Maintenance",
  groups: [{ path: ["reboot"], summary: "Start, follow and cancel rolling reboots" }],
  commands: [...rebootCommands],
};

import type { Domain } from "../base/terminal/command.ts";
import { profileCommands, profileGroups } from "./profile/commands.ts";
import { statusCommands } from "./status/commands.ts";

export const sites: Domain = {
  heading: "Sites",
  groups: [{ path: ["site"], summary: "Observe and change edge sites, and see them as one fleet" }, ...profileGroups],
  commands: [...statusCommands, ...profileCommands],
};

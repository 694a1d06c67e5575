import type { Domain } from "../base/terminal/command.ts";
import { profileCommands, profileGroups } from "./profile/commands.ts";

export const sites: Domain = {
  heading: "Sites",
  groups: [{ path: ["site"], summary: "Observe and change edge sites, and see them as one fleet" }, ...profileGroups],
  commands: [...profileCommands],
};

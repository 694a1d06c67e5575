import type { Domain } from "../base/terminal/command.ts";
import { bondCommands, bondGroup } from "./bond-flip/commands.ts";
import { fleetCommands } from "./fleet/commands.ts";
import { profileCommands, profileGroups } from "./profile/commands.ts";
import { statusCommands } from "./status/commands.ts";
import { replicateCommand } from "./replication-upgrade/commands.ts";

export const sites: Domain = {
  heading: "Sites",
  groups: [{ path: ["site"], summary: "Observe and change edge sites, and see them as one fleet" }, bondGroup, ...profileGroups],
  commands: [...statusCommands, ...bondCommands, replicateCommand, ...fleetCommands, ...profileCommands],
};

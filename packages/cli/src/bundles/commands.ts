import type { Domain } from "../base/terminal/command.ts";
import { archiveCommands } from "./archive/commands.ts";
import { buildCommand } from "./build/commands.ts";
import { depotCommands } from "./depot/commands.ts";
import { rke2Commands, rke2Group } from "./rke2/commands.ts";

export const bundles: Domain = {
  heading: "Role bundles",
  groups: [{ path: ["bundle"], summary: "Files that turn a bare host into its role, with no internet" }, rke2Group],
  commands: [buildCommand, ...archiveCommands, ...depotCommands, ...rke2Commands],
};

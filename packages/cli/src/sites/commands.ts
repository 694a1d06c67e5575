import type { Domain } from "../base/terminal/command.ts";

export const sites: Domain = { heading: "Sites", groups: [], commands: [] };

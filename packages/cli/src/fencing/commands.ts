import type { Domain } from "../base/terminal/command.ts";
import { chassisCommands } from "./chassis/commands.ts";
import { fenceCommands } from "./fence/commands.ts";

export const fencing: Domain = {
  heading: "Fencing",
  groups: [
    { path: ["fence"], summary: "Prove that a dead node's work has ended" },
    { path: ["machine", "chassis"], summary: "Blade enclosures: power and VLANs by slot" },
    { path: ["machine", "chassis", "vlan"], summary: "The VLANs that slots carry" },
  ],
  commands: [...fenceCommands, ...chassisCommands],
};

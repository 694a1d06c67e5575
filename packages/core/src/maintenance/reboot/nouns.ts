/** The nouns `reboot` and `node-reboot` (docs/internals/maintenance.md). */
import type { Controller } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { AdvanceReboot } from "./commands.ts";
import { rebootFailed } from "./conditions.ts";
import { nodeRebootRules, rebootRules } from "./decide.ts";
import { nodeRebootEvents, rebootEvents } from "./events.ts";
import { rebootRoutes } from "./routes.ts";
import { evolveNodeReboot, evolveReboot, nodeReboots, reboots } from "./state.ts";
import { planSteps } from "./steps.ts";
import { nodeRebootView } from "./view.ts";

const controller: Controller = {
  name: "reboots",
  reconcile: (world, { due }, now) =>
    [
      ...world.by(reboots, "is", "open").filter((one) => planSteps(world, one, now).length > 0),
      ...due.filter(({ noun }) => noun === reboots.name),
    ].map(({ id }) => AdvanceReboot.of(id, {})),
};

export const reboot = defineNoun({
  ...reboots,
  events: rebootEvents,
  commands: rebootRules,
  evolve: evolveReboot,
  controller,
  routes: [rebootRoutes],
  conditions: [rebootFailed],
});

export const nodeReboot = defineNoun({
  ...nodeReboots,
  events: nodeRebootEvents,
  commands: nodeRebootRules,
  evolve: evolveNodeReboot,
  view: nodeRebootView,
});

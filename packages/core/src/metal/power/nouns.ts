/** The noun `power` of `fencing`, with what it does for machines. It is registered here, because `fencing` may not use the rules of machines. */
import type { Noun } from "../../kernel/noun.ts";
import { power as ofNodes } from "../../fencing/power/power.ts";
import { virtualMediaController } from "./controller.ts";
import { machinePowerRoutes } from "./routes.ts";

export const power = {
  ...ofNodes,
  controller: virtualMediaController,
  routes: [...(ofNodes.routes ?? []), machinePowerRoutes],
} as Noun;

import { planAether } from "./components/aether.ts";
import { planDepot } from "./components/depot.ts";
import { planFiles } from "./components/files.ts";
import type { Planners } from "./launcher/converge.ts";

/** One line for each kind of component. */
export const planners: Planners = {
  files: planFiles,
  aether: planAether,
  depot: planDepot,
};

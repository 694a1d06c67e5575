/** The nouns `reboot` and `node-reboot` (docs/internals/maintenance/reboots.md). */
import { agents } from "../../cluster/agent/state.ts";
import { disruptions } from "../../cluster/disruption/state.ts";
import { services } from "../../delivery/application/state.ts";
import type { Controller } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { members } from "../../cluster/member/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { targets } from "../operation/state.ts";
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
  // Needs no wake-up for `machine`: it only decides whether the end of a node's turn also ends its drain.
  // Needs no wake-up for `operation`: the nodes that an operation keeps busy are in `operation-target`.
  // Needs no wake-up for `fencing`, `upgrade`, `fence`, `power`: a node that they hold back fails, and does not wait.
  // Needs no wake-up for `explainHeldDrain()`: it only words what a drain waits for.
  // Late for `class`, `cluster`, `node-role`, `node-system`, `operator`, `pool`, `signers`: the runner of operations reads them for
  // approvals, for upgrades, and to tell which daemons a node must run.
  watches: [
    reboots.name,
    nodeReboots.name,
    agents.name,
    members.name,
    placements.name,
    workloads.name,
    disruptions.name,
    targets.name,
    volumes.name,
    services.name,
  ],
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

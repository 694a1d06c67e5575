/** The nouns `machine` and `inventory` (docs/internals/metal.md). */
import { agents } from "../../cluster/agent/state.ts";
import type { MachineView } from "../install-protocol/installed.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { NounView } from "../../kernel/view.ts";
import { attemptRules } from "./attempts.ts";
import { claimRoutes } from "./claim-routes.ts";
import { claimRules } from "./claims.ts";
import { ReportMachine } from "./commands.ts";
import { machineConditions } from "./conditions.ts";
import { machineController } from "./controller.ts";
import { enrollmentRules } from "./announce.ts";
import { machineEvents } from "./events.ts";
import { evolveMachine } from "./evolve.ts";
import { hardwareTestRules } from "./hardware-test-rules.ts";
import { evolveInventory, inventories, inventoryEvents } from "./inventories.ts";
import { machineBackup } from "./restore.ts";
import { machineRoutes } from "./routes.ts";
import { machines, type MachineRow } from "./state.ts";
import { verbRules } from "./verbs.ts";
import { machinesInView } from "./view-key.ts";

const view: NounView<MachineRow, MachineView> = {
  key: machinesInView,
  to: { index: "node" },
  // Another host may have the node's name, and must not be rebooted.
  render: ({ assignment, agentKey, system, inspection, reboot }, _level, world): MachineView | undefined =>
    agentKey !== null && world.get(agents, assignment?.node ?? "")?.row.key === agentKey
      ? { system, inspection, order: reboot && { order: "boot-installer", ...reboot } }
      : undefined,
  receipt: ReportMachine.type,
};

export const machine = defineNoun({
  ...machines,
  events: machineEvents,
  commands: [...enrollmentRules, ...attemptRules, ...verbRules, ...claimRules, ...hardwareTestRules],
  evolve: evolveMachine,
  controller: machineController,
  routes: [machineRoutes, claimRoutes],
  view,
  backup: machineBackup,
  conditions: machineConditions,
});

export const inventory = defineNoun({ ...inventories, events: inventoryEvents, commands: [], evolve: evolveInventory });

/** The nouns `rollout`, `node-system` and `node-pin` (docs/internals/maintenance.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { nodeSystemRules, nodeSystemView } from "./assignment.ts";
import { rolloutBlocked, systemDrift } from "./conditions.ts";
import { rolloutController } from "./controller.ts";
import { rolloutRules } from "./decide.ts";
import { nodeSystemEvents, pinEvents, rolloutEvents, type Pin, type PinEvent } from "./events.ts";
import { pinBackup, pinRules } from "./pins.ts";
import { rolloutRoutes } from "./routes.ts";
import { evolveNodeSystem, evolveRollout, nodeSystems, pins, rollouts } from "./state.ts";

/** It is in no backup: a restore must not repeat a person's request for a rollout. */
const rollout = defineNoun({
  ...rollouts,
  events: rolloutEvents,
  commands: rolloutRules,
  evolve: evolveRollout,
  controller: rolloutController,
  routes: [rolloutRoutes],
  conditions: [rolloutBlocked, systemDrift],
});

const nodeSystem = defineNoun({
  ...nodeSystems,
  events: nodeSystemEvents,
  commands: nodeSystemRules,
  evolve: evolveNodeSystem,
  view: nodeSystemView,
});

const nodePin = defineNoun({
  ...pins,
  events: pinEvents,
  commands: pinRules,
  evolve: (_row: Pin | undefined, event: PinEvent) => (event.type === "NodePinned" ? event.pin : undefined),
  backup: { ...pinBackup, nodeOf: (id) => id },
});

export const rolloutNouns = [rollout, nodeSystem, nodePin];

/** The noun `volume-migration`. It is in no backup: a restore moves no data. */
import { agents } from "../../cluster/agent/state.ts";
import { clusters } from "../../cluster/cluster/state.ts";
import { generations } from "../../cluster/generation/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import type { Condition } from "../../kernel/condition.ts";
import { changedIds, type Controller } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ReviewVolumeMigration } from "./commands.ts";
import { volumeMigrationEvents } from "./events.ts";
import { evolveVolumeMigration, volumeMigrations, type VolumeMigrationRow } from "./state.ts";
import { volumeMigrationView } from "./view.ts";
import { volumes } from "../../storage/volume/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { operations, targets } from "../../maintenance/operation/state.ts";
import { reviewMove, volumeMigrationRules } from "./decide.ts";
import { volumeMigrationRoutes } from "./routes.ts";

const read = [volumeMigrations, operations, targets, placements, workloads, volumes, agents, fences, generations, clusters];

const controller: Controller = {
  name: "volume-migrations",
  // Late for `class`, `migration`, `node`, `node-role`, `node-system`, `pool`, `vm-snapshot`, `volume-backup`: they tell whether an
  // undecided migration is still possible, and which snapshots its commit concerns.
  // Late for `app-service`, `deployment`: the releases that an application heads for say which services share its volumes.
  watches: read.map(({ name }) => name),
  reconcile(world, wakeup, now) {
    if (world.count(volumeMigrations) === 0) return [];
    const ids = [
      ...Array.from(wakeup.sweep ? world.all(volumeMigrations) : world.by(volumeMigrations, "is", "unreleased"), ({ id }) => id),
      ...changedIds(wakeup, volumeMigrations.name),
      ...changedIds(wakeup, operations.name),
    ];
    return [...new Set(ids)].toSorted().flatMap((id) => {
      const row = world.get(volumeMigrations, id)?.row;
      return row !== undefined && reviewMove(world, id, row, now).length > 0 ? ReviewVolumeMigration.of(id, {}) : [];
    });
  },
};

const volumeUnverified: Condition<VolumeMigrationRow> = {
  name: "volume-unverified",
  about: "a volume has migrated, and the full verification afterwards has failed; the source keeps its copy",
  severity: "critical",
  forMs: 0,
  check({ phase, why, volumes: [volume], source }) {
    if (phase !== "disputed") return null;
    return {
      summary: `${volume?.id} has migrated, but ${why}; ${source.node} keeps its copy`,
      next: { when: "to see where that is", command: `aether volume show ${volume?.id}` },
      needsPerson: true,
    };
  },
};

export const volumeMigrationNoun = defineNoun({
  ...volumeMigrations,
  events: volumeMigrationEvents,
  commands: volumeMigrationRules,
  evolve: evolveVolumeMigration,
  view: volumeMigrationView,
  controller,
  routes: [volumeMigrationRoutes],
  conditions: [volumeUnverified],
});

/** The noun `migration`. It is in no backup: a restore moves no machine. */
import { agents } from "../../cluster/agent/state.ts";
import { clusters } from "../../cluster/cluster/state.ts";
import { generations } from "../../cluster/generation/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import { changedIds, type Controller } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { volumes } from "../../storage/volume/state.ts";
import { ReviewMigration } from "./commands.ts";
import { migrationEvents } from "./events.ts";
import { evolveMigration, migrations } from "./state.ts";
import { migrationView } from "./view.ts";
import { placements } from "../../workloads/placement/state.ts";
import { pools } from "../../workloads/pool/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { operations, targets } from "../../maintenance/operation/state.ts";
import { migrationRules, reviewMigration } from "./decide.ts";
import { migrationRoutes } from "./routes.ts";

const read = [migrations, operations, targets, placements, workloads, volumes, agents, fences, pools, generations, clusters];

const controller: Controller = {
  name: "migrations",
  // Late for `class`, `node`, `node-role`, `node-system`, `vm-snapshot`, `volume-backup`: they describe the nodes as candidates, and the
  // snapshots that make a machine immovable.
  // Needs no wake-up for `network-address`: a commit takes the address along, and does not wait for one.
  watches: read.map(({ name }) => name),
  reconcile(world, wakeup) {
    if (world.count(migrations) === 0) return [];
    const ids = [
      ...Array.from(wakeup.sweep ? world.all(migrations) : world.by(migrations, "is", "unreleased"), ({ id }) => id),
      ...changedIds(wakeup, migrations.name),
      ...changedIds(wakeup, operations.name),
    ];
    return [...new Set(ids)].toSorted().flatMap((id) => {
      const stored = world.get(migrations, id);
      return stored !== undefined && reviewMigration(world, stored).length > 0 ? ReviewMigration.of(id, {}) : [];
    });
  },
};

export const migration = defineNoun({
  ...migrations,
  events: migrationEvents,
  commands: migrationRules,
  evolve: evolveMigration,
  view: migrationView,
  controller,
  routes: [migrationRoutes],
});

/** The noun `volume-migration`. It is in no backup: a restore moves no data. */
import type { Condition } from "../../kernel/condition.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { agents } from "../../cluster/agent/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { MoveDrainedVolumes, ReviewVolumeMigration } from "./commands.ts";
import { decideDrainStep } from "./drain.ts";
import { volumeMigrationEvents } from "./events.ts";
import { evolveVolumeMigration, volumeMigrations, type VolumeMigrationRow } from "./state.ts";
import { volumeMigrationView } from "./view.ts";
import { reviewMove, volumeMigrationRules } from "./decide.ts";
import { volumeMigrationRoutes } from "./routes.ts";

const controller: Controller = {
  name: "volume-migrations",
  reconcile: (world, wakeup, now) => [
    ...reviewEach(world, wakeup, [volumeMigrations], (id) => {
      const row = world.get(volumeMigrations, id)?.row;
      return row !== undefined && reviewMove(world, id, row, now).length > 0 ? [ReviewVolumeMigration.of(id, {})] : [];
    }),
    ...world
      .by(agents, "has", "volume-moves")
      .filter(({ id }) => decideDrainStep(world, id, now).length > 0)
      .map(({ id }) => MoveDrainedVolumes.of(id, {})),
  ],
};

const volumeUnverified: Condition<VolumeMigrationRow> = {
  name: "volume-unverified",
  about: "a volume has migrated, and the full verification afterwards has failed; the source keeps its copy",
  severity: "critical",
  forMs: 0,
  effect: "data",
  check({ phase, why, volumes: [volume], source }, _id, world) {
    if (phase !== "disputed" || volume === undefined) return null;
    const name = nameOfVolume(world, volume.id);
    return {
      summary: `${name} has migrated, but ${why}; ${source.node} keeps its copy`,
      next: { when: "to see where that is", command: `aether volume show ${name}` },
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

/** The noun `artifact`. */
import { dueIds, reviewEach } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ExpireArtifact } from "./commands.ts";
import { artifactRules } from "./decide.ts";
import { artifactEvents } from "./events.ts";
import { artifactBackup } from "./restore.ts";
import { artifactRoutes } from "./routes.ts";
import { artifacts, evolveArtifact, isInUse } from "./state.ts";

export const artifact = defineNoun({
  ...artifacts,
  events: artifactEvents,
  commands: artifactRules,
  evolve: evolveArtifact,
  backup: artifactBackup,
  routes: [artifactRoutes],
  controller: {
    name: "artifact-expiry",
    reconcile(world, wakeup) {
      const expired = new Set(dueIds(wakeup, artifacts.name));
      return reviewEach(world, wakeup, [artifacts], (id) =>
        expired.has(id) && !isInUse(world, id) ? [ExpireArtifact.of(id, {})] : [],
      );
    },
  },
});

/** The noun `artifact`. */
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
    // Late for `agent`, `app-service`, `cluster`, `deployment`, `machine`, `node-pin`, `node-system`, `profile`, `rollout`, `vm-snapshot`,
    // `volume`, `workload`: they tell whether an expired artifact is still in use.
    watches: [artifacts.name],
    // An expired artifact that is still in use stays due, so a later sweep finds it.
    reconcile: (world, { due }) => due.flatMap(({ id }) => (isInUse(world, id) ? [] : [ExpireArtifact.of(id, {})])),
  },
});

/** The noun `secret-version`. It is in no backup: a restored cluster takes the first version that it sees. */
import { dueIds } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ReconcileSecretVersion } from "./commands.ts";
import { secretVersionRules } from "./decide.ts";
import { secretVersionEvents } from "./events.ts";
import { evolveSecretVersion, secretVersions } from "./state.ts";

export const secretVersion = defineNoun({
  ...secretVersions,
  events: secretVersionEvents,
  commands: secretVersionRules,
  evolve: evolveSecretVersion,
  controller: {
    name: "secret-versions",
    reconcile: (_world, wakeup) => dueIds(wakeup, secretVersions.name).map((id) => ReconcileSecretVersion.of(id, {})),
  },
});

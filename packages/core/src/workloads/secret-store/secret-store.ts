import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { secretStoreRules } from "./decide.ts";
import { SecretStore, secretStoreEvents, SecretStoreRemoved, SecretStoreSet } from "./events.ts";
import { secretStoreRoutes } from "./routes.ts";
import { evolveSecretStore, secretStores } from "./state.ts";

export const secretStore = defineNoun({
  ...secretStores,
  events: secretStoreEvents,
  commands: secretStoreRules,
  evolve: evolveSecretStore,
  routes: [secretStoreRoutes],
  backup: declaredBackup(
    "secret-stores",
    SecretStore,
    (id, store) => SecretStoreSet.of(id, { store }),
    (id) => [SecretStoreRemoved.of(id, {})],
  ),
});

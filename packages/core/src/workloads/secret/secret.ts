import { defineNoun, type Noun } from "../../kernel/noun.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { secretBackup } from "./backup.ts";
import { secretController, secretRules, type ListKeepers } from "./decide.ts";
import { secretEvents } from "./events.ts";
import { explainKeptUser } from "./kept-users.ts";
import { secretRoutes } from "./routes.ts";
import { evolveSecret, secrets } from "./state.ts";

/** The grants and the keepers are passed in, because they come from nouns that build on this one. */
export const secretNoun = (grants: readonly SecretGrant[], listKeepers: ListKeepers): Noun =>
  defineNoun({
    ...secrets,
    events: secretEvents,
    commands: secretRules(grants, listKeepers),
    evolve: evolveSecret,
    controller: secretController(grants),
    routes: [secretRoutes],
    backup: { ...secretBackup, explainNeeded: (...asked) => explainKeptUser(grants, ...asked) },
  });

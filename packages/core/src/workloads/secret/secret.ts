import { defineNoun, type Noun } from "../../kernel/noun.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { secretBackup } from "./backup.ts";
import { secretController, secretRules } from "./decide.ts";
import { secretEvents } from "./events.ts";
import { explainKeptUser } from "./kept-users.ts";
import { secretRoutes } from "./routes.ts";
import { evolveSecret, secrets } from "./state.ts";

/** The grants are passed in, because they come from nouns that build on this one. */
export const secretNoun = (grants: readonly SecretGrant[]): Noun =>
  defineNoun({
    ...secrets,
    events: secretEvents,
    commands: secretRules(grants),
    evolve: evolveSecret,
    controller: secretController(grants),
    routes: [secretRoutes],
    backup: { ...secretBackup, explainNeeded: (...asked) => explainKeptUser(grants, ...asked) },
  });

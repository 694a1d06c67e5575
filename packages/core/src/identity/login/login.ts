/** The nouns `oidc` and `login`. They are in no backup: a restore must not bring back a grant or a login. */
import { dueIds } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ForgetLogins } from "./commands.ts";
import { loginRules, oidcRules } from "./decide.ts";
import { loginEvents, oidcEvents } from "./events.ts";
import { oidcProviders } from "./provider.ts";
import { loginRoutes, oidcRoutes } from "./routes.ts";
import { evolveLogin, logins } from "./state.ts";

export const oidc = defineNoun({
  ...oidcProviders,
  events: oidcEvents,
  commands: oidcRules,
  evolve: (_row, event) => (event.type === "OidcProviderSet" ? event.provider : undefined),
  routes: [oidcRoutes],
});

export const login = defineNoun({
  ...logins,
  events: loginEvents,
  commands: loginRules,
  evolve: evolveLogin,
  routes: [loginRoutes],
  controller: {
    name: "logins",
    reconcile: (_world, wakeup) => dueIds(wakeup, logins.name).map((id) => ForgetLogins.of(id, {})),
  },
});

/** The noun `agent-token`. It is in no backup, so a restore cannot make a token valid again. */
import { defineNoun } from "../../kernel/noun.ts";
import { ForgetAgentToken } from "./commands.ts";
import { tokenRules } from "./decide.ts";
import { tokenEvents } from "./events.ts";
import { tokenRoutes } from "./routes.ts";
import { evolveToken, tokens } from "./state.ts";

export const agentToken = defineNoun({
  ...tokens,
  events: tokenEvents,
  commands: tokenRules,
  evolve: evolveToken,
  routes: [tokenRoutes],
  controller: {
    name: "agent-tokens",
    watches: [tokens.name],
    reconcile: (_world, { due }) => due.map(({ id }) => ForgetAgentToken.of(id, {})),
  },
});

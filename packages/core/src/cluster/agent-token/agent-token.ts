/** The noun `agent-token`. It is in no backup, so a restore cannot make a token valid again. */
import { dueIds } from "../../kernel/controller.ts";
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
    reconcile: (_world, wakeup) => dueIds(wakeup, tokens.name).map((id) => ForgetAgentToken.of(id, {})),
  },
});

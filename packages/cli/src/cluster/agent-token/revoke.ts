import { parseToken, tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { secretHash } from "@aether/node/internal/agent/link/keys";
import { clientOf, once } from "../../base/context/api.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";

/** `aether agent token revoke TOKEN`. A mistyped token is neither sent nor printed. */
export const run: Run = async (call, shell) => {
  const token = parseToken(call.arg("token"));
  const id = token === null ? call.arg("token").trim().toLowerCase() : tokenIdOf(secretHash(token.secret));
  if (!/^[0-9a-f]{12}$/.test(id))
    throw usage("that is neither a token nor the id of one", "aether agent token list shows the ids");
  const { index, changed } = await withAgents(call, shell, ({ api }) => clientOf(api).agentTokens.revoke(id, once()));
  const words = changed ? `revoked token ${id}; agents that joined with it stay` : `token ${id} was revoked already`;
  printResult(call, shell, { id, index, changed }, words);
  return exit.done;
};

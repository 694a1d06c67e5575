import { randomUUID } from "node:crypto";
import { apiPaths } from "@aether/core/api/client-paths";
import { isCloud, type Provider } from "@aether/core/kernel/grammar";
import type { Api, ClusterAnswer, NodeAnswer, Written } from "../context/api.ts";
import { membersBehind } from "../members/behind.ts";
import { nodeNamed } from "../members/node-name.ts";
import type { Run } from "../shell/command.ts";
import { confirmByName } from "../shell/confirm.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { withAgents } from "./with-agents.ts";

/** `aether node revoke NODE`: done when the entry is committed; says which members were not seen to apply it. */
export const run: Run = (call, shell) =>
  withAgents(call, shell, async (connection) => {
    const name = await nodeNamed(connection.api, call.arg("node"));
    if (await losesMachine(connection.api, name))
      await confirmByName(shell, `revoking ${name} deletes its cloud machine and disk`, name, call.switched("yes"));
    const options = { body: { reason: call.text("reason") }, idempotencyKey: randomUUID() };
    const { index, changed } = await connection.api.call<Written>("POST", apiPaths.agents.revoke(name), options);
    const pending = await membersBehind(connection, shell.home, index);
    const what = changed ? `revoked the agent of ${name} at index ${index}` : `the agent of ${name} was revoked already`;
    const where = pending.length === 0 ? "every member refuses its key" : `not confirmed by ${pending.join(", ")}`;
    printResult(call, shell, { name, index, changed, pending }, `${what}; ${where}`);
    if (pending.length > 0) shell.err("note: a member that is down or cut off learns of it when it catches up\n");
    return exit.done;
  });

async function losesMachine(api: Api, name: string): Promise<boolean> {
  const { agent } = await api.call<NodeAnswer>("GET", apiPaths.nodes.get(name));
  if (agent?.managed !== true || agent.revoked) return false;
  return isCloud((await api.call<ClusterAnswer>("GET", apiPaths.cluster.get)).provider as Provider);
}

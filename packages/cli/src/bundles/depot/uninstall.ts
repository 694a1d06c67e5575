import type { RoleRemovalAnswer } from "@aether/core/internal/bundles/role-removal/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { poll } from "../../base/context/poll.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { formatRemoval, unlessMissing } from "./removal-text.ts";

/** `aether bundle uninstall NODE`. */
export const run: Run = async (call, shell) => {
  const node = call.arg("node");
  const uninstall = async ({ api }: Connection): Promise<void> => {
    const role = call.text("role") ?? (await findRole(api, node));
    const warning = `this stops the services of the role ${role} on ${node}, and removes its files; packages, accounts and data stay`;
    await confirm(shell, printable(warning), call.switched("yes"));
    const { roleRemovals } = clientOf(api);
    await roleRemovals.request(node, once({ body: { role } }));
    const removal = call.switched("detach") ? await roleRemovals.get(node) : await awaitRemoval(api, node, shell);
    printResult(call, shell, removal, formatRemoval(removal));
    if (removal.state !== "failed") return;
    const hint = `remove the cause; its agent tries again by itself. To keep the role: aether node label ${node} role-bundle=${role}`;
    throw new Failure(exit.failed, `${node} has not removed its role`, printable(hint));
  };
  await withConnection(call, shell, uninstall);
  return exit.done;
};

/** What the host has goes before what the node is given. A removal that was ordered earlier has taken the node's role away. */
async function findRole(api: Api, node: string): Promise<string> {
  const given = await unlessMissing(clientOf(api).nodeRoles.get(node));
  const role = given?.installed?.role ?? given?.role ?? (await unlessMissing(clientOf(api).roleRemovals.get(node)))?.role;
  if (role !== undefined) return role;
  throw usage(`the cluster knows no role of node ${printable(node)}`, "name the role that its host has: --role ROLE");
}

async function awaitRemoval(api: Api, node: string, shell: Shell): Promise<RoleRemovalAnswer> {
  const progress = follow(shell);
  try {
    for await (const { now } of poll(shell, () => clientOf(api).roleRemovals.get(node))) {
      if (now.state !== "removing") return now;
      progress.inform(printable(now.why === "" ? `removing ${now.role}` : `waiting for the agent of ${node}`));
    }
    throw new Failure(exit.notReady, `${node} has not removed its role yet`, `see: aether bundle status ${node}`);
  } finally {
    progress.end();
  }
}

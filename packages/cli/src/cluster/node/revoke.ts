import { consentTo } from "@aether/core/internal/cluster/consent/commands";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { mayLive } from "@aether/core/internal/cluster/cloud-instance/transitions";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { membersBehind } from "../../base/members/lagging.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import { confirmDiskLoss } from "../../storage/volume/disk-stakes.ts";

/** `aether node revoke NODE`: done when the entry is committed; says which members were not seen to apply it. */
export const run: Run = (call, shell) =>
  withAgents(call, shell, async (connection) => {
    const name = await nodeNamed(connection.api, call.arg("node"));
    const givenUp = await confirmRevocation(connection.api, shell, name, call.switched("yes"), confirmedVolumes(call));
    const { index, changed } = await clientOf(connection.api).agents.revoke(
      name,
      once({ body: { reason: call.text("reason"), ...consentTo(givenUp) } }),
    );
    const pending = await membersBehind(connection, shell.home, index);
    const what = changed ? `revoked the agent of ${name} at index ${index}` : `the agent of ${name} was revoked already`;
    const where = pending.length === 0 ? "every member refuses its key" : `not confirmed by ${pending.join(", ")}`;
    printResult(call, shell, { name, index, changed, pending }, `${what}; ${where}`);
    if (pending.length > 0) shell.err("note: a member that is down or cut off learns of it when it catches up\n");
    return exit.done;
  });

/**
 * A cloud machine's disk is deleted, so each of its volumes
 * needs consent too; any other host keeps its data. Resolves with the volumes that are given up.
 */
export async function confirmRevocation(
  api: Api,
  shell: Shell,
  name: string,
  yes: boolean,
  confirmed: readonly string[] = [],
): Promise<readonly string[]> {
  const { agent } = await clientOf(api).nodes.get(name);
  if (agent == null || agent.revoked) return [];
  const { items } = await allItems(api, volumesRoute, {});
  const held = items.filter(
    ({ node, replication, driver, disk, deleting }) =>
      [node, replication?.node].includes(name) && !isShared(driver) && disk === undefined && !deleting,
  );
  const data = held[0] === undefined ? "" : `the data of ${held[0].id}${held.length > 1 ? ` and ${held.length - 1} more` : ""}`;
  if (agent.managed && (await hasMachine(api, name))) {
    await confirmByName(shell, `revoking ${name} deletes its cloud machine and disk${data && `, with ${data}`}`, name, yes);
    return confirmDiskLoss(api, shell, name, confirmed);
  }
  if (data !== "") await confirmByName(shell, `revoking ${name} takes ${data} out of the cluster`, name, yes);
  else await confirmByName(shell, `revoking ${name} cannot be undone: its host needs a new token`, name, yes);
  // The member asks for the root disks that are no volumes, which the agent deletes.
  return confirmed;
}

async function hasMachine(api: Api, name: string): Promise<boolean> {
  const { instances } = await clientOf(api).instances.list();
  return instances.some(({ node, agent, state }) => node === name && agent !== undefined && mayLive(state));
}

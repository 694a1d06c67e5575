/** The preflight of the volumes that `aether node replace` moves: it asks the hosts for rsync before anything has changed. */
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { nodeOf } from "@aether/cloud/internal/hosts/installations";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import type { MovePlanShown } from "@aether/core/internal/migration/volume/routes";
import type { Api } from "../../base/context/api.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

/**
 * Fails if the node's host lacks rsync, or the hosts of all other nodes do. A node that cannot be asked counts as having it: the migration's
 * auction asks its agent.
 */
export async function requireRsync(
  api: Api,
  instances: HostInstances,
  node: string,
  moves: readonly MovePlanShown[],
): Promise<void> {
  const volumes = moves.filter(needsRsync).flatMap((move) => move.volumes.map(({ id }) => id));
  if (volumes.length === 0) return;
  const lacking = await findHostsWithoutRsync(instances);
  const others = (await readActiveAgents(api)).map(({ name }) => name).filter((name) => name !== node);
  const hasNoTarget = others.every((name) => lacking.has(name));
  const hosts = [node, ...(hasNoTarget ? others : [])].flatMap((name) => lacking.get(name) ?? []);
  if (hosts.length === 0) return;
  throw new Failure(
    exit.rejected,
    `${volumes.join(", ")} cannot move, because rsync is not installed on ${hosts.join(", ")}; nothing was changed`,
    "run there: sudo apt-get install rsync (or dnf install rsync); then run this again",
  );
}

/** A machine's disks go with its live migration, or block by block. */
const needsRsync = ({ mode, volumes }: MovePlanShown): boolean =>
  mode !== "live" && volumes.some(({ isMachine, from }) => !isMachine || isImage(from.driver));

/** The hosts' names, by the names of their nodes. */
async function findHostsWithoutRsync(instances: HostInstances): Promise<ReadonlyMap<string, string>> {
  const records = (await onHosts(() => instances.records())).filter(({ abandoned }) => abandoned !== true);
  const script = "command -v rsync >/dev/null || echo rsync=no";
  const lacking = new Map<string, string>();
  const asking = records.map(async (record) => {
    const host = instances.hostNamed(record.host);
    if (host.login === null) return;
    const answer = await instances.options.logins.run(host, "look for rsync", script).catch(asAnswer);
    if (typeof answer === "string" && answer.includes("rsync=no")) lacking.set(nodeOf(record), host.name);
  });
  await Promise.all(asking);
  return lacking;
}

import { agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { roleOf } from "../node-role/state.ts";
import { ReconcileRke2Node, RemoveRke2Cluster, SetRke2Cluster } from "./commands.ts";
import { Rke2ClusterRemoved, Rke2ClusterSet, Rke2FirstServerChosen, type Rke2Selection } from "./events.ts";
import { hasLabels, reconcileMembership } from "./membership.ts";
import { rke2Clusters, rolesOf } from "./state.ts";
import { rke2SecretPaths } from "./view-key.ts";

const clustersMax = 1_000;

export const rke2ClusterRules = [
  SetRke2Cluster.decidedBy((world, { id, selection, first }) => {
    const row = world.get(rke2Clusters, id)?.row;
    if (row === undefined && world.count(rke2Clusters) >= clustersMax)
      return reject("too_large", `there are ${clustersMax} RKE2 clusters already`, "remove some first");
    const chosen = first === undefined ? [] : chooseFirst(world, id, selection, first);
    if ("rejected" in chosen) return chosen;
    const events = [...(isSameJson(row?.selection, selection) ? [] : [Rke2ClusterSet.of(id, { selection })]), ...chosen];
    return validateSelection(world, id, selection) ?? validateTokens(world, id) ?? { events };
  }),
  RemoveRke2Cluster.decidedBy((world, { id, force }) => {
    const row = world.get(rke2Clusters, id)?.row;
    if (row === undefined) return reject("not_found", `there is no RKE2 cluster ${id}`, "aether bundle rke2 list shows them");
    if (row.first === null || force) return { events: [Rke2ClusterRemoved.of(id, {})] };
    const message = `${row.first.node} is the first server of ${id}, and a new declaration would choose another`;
    return reject("conflict", message, "stop RKE2 on its servers, and then add --force");
  }),
];

export const rke2NodeRules = [ReconcileRke2Node.decidedBy((world, { id }) => ({ events: reconcileMembership(world, id) }))];

function chooseFirst(world: World, id: string, selection: Rke2Selection, node: string): readonly DomainEvent[] | Rejection {
  const chosen = world.get(rke2Clusters, id)?.row.first ?? null;
  const agent = world.get(agents, node)?.row;
  if (chosen !== null) {
    if (chosen.key === agent?.key) return [];
    const message = `the first server of ${id} is the host that joined as ${chosen.node}: a second one would start a second cluster`;
    return reject("conflict", message, `if all its servers are lost: aether bundle rke2 remove ${id} --force`);
  }
  if (agent !== undefined && agent.key !== null && roleOf(world, node) === selection.serverRole && hasLabels(selection, agent))
    return [Rke2FirstServerChosen.of(id, { first: { node, key: agent.key } })];
  return reject("conflict", `${node} is no node with the role ${selection.serverRole} and these labels`, "see: aether node list");
}

/** No node may fit two parts. Two clusters can share a role only where a label tells their nodes apart. */
export function validateSelection(world: World, id: string, selection: Rke2Selection): Rejection | null {
  const roles = rolesOf(selection);
  if (new Set(roles).size < roles.length)
    return reject("invalid", "a role is named twice", "servers and agents need different roles");
  const isApart = ({ labels }: Rke2Selection): boolean =>
    Object.entries(labels).some(([key, value]) => Object.hasOwn(selection.labels, key) && selection.labels[key] !== value);
  for (const role of roles) {
    const [other] = world
      .by(rke2Clusters, "role", role)
      .flatMap((one) => (one.id === id || isApart(one.row.selection) ? [] : one.id))
      .toSorted();
    if (other !== undefined)
      return reject(
        "conflict",
        `a node with the role ${role} could also belong to ${other}`,
        "give both a --label with different values",
      );
  }
  return null;
}

/** The command line makes the tokens when it is told `not_found`. A cluster that has begun needs its old ones. */
function validateTokens(world: World, id: string): Rejection | null {
  const isMissing = (path: string): boolean => sealedAt(world, path) === undefined && storeFor(world, path) === undefined;
  const missing = Object.values(rke2SecretPaths(id)).find(isMissing);
  if (missing === undefined) return null;
  const reason = (world.get(rke2Clusters, id)?.row.first ?? null) === null ? "not_found" : "conflict";
  return reject(reason, `there is no secret ${missing}`, `store the token: aether secret set ${missing} -`);
}

/** Which node gets which part in which RKE2 cluster. Roles and labels come from operators, so no node can choose its own part. */
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import { isOpenLabel } from "../../identity/admin/host-access.ts";
import { isMemberNode } from "../../identity/admin/openings.ts";
import { signerPolicyOf } from "../../identity/signature/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { roleBundles } from "../catalogue/state.ts";
import { nodeRoles, roleOf } from "../node-role/state.ts";
import { Rke2FirstServerChosen, Rke2NodeAdmitted, Rke2NodeDismissed, type Rke2Node, type Rke2Selection } from "./events.ts";
import { rke2Clusters, rke2Nodes } from "./state.ts";

/** RKE2's servers take new nodes at this port. */
const supervisorPort = 9345;

/** The events that give a node the part that it should have. None when it has it. */
export function reconcileMembership(world: World, node: string): readonly DomainEvent[] {
  const row = world.get(rke2Nodes, node)?.row;
  const wanted = wantedMembership(world, node);
  if (wanted === undefined) return row === undefined ? [] : [Rke2NodeDismissed.of(node, {})];
  const isChosenNow =
    (wanted.mode === "first-server" || wanted.serves !== null) && world.get(rke2Clusters, wanted.cluster)?.row.first === null;
  return [
    ...(isChosenNow ? [Rke2FirstServerChosen.of(wanted.cluster, { first: { node, key: wanted.key } })] : []),
    ...(isSameJson(row, wanted) ? [] : [Rke2NodeAdmitted.of(node, { node: wanted })]),
  ];
}

export const hasLabels = ({ labels }: Rke2Selection, { profile }: AgentRow): boolean =>
  Object.entries(labels).every(([key, value]) => profile.labels[key] === value);

function wantedMembership(world: World, node: string): Rke2Node | undefined {
  const agent = world.get(agents, node)?.row;
  const role = roleOf(world, node);
  if (agent === undefined || agent.key === null || role === undefined) return undefined;
  // Whoever controls a Kubernetes has root on its nodes, and a member's disk has the cluster secret. Only an admin can set this label.
  if (signerPolicyOf(world) !== null && isMemberNode(world, node) && !isOpenLabel(agent.profile.labels)) return undefined;
  const found = world.by(rke2Clusters, "role", role).find(({ row }) => hasLabels(row.selection, agent));
  if (found === undefined) return undefined;
  const { id: cluster, row: declared } = found;
  const key = agent.key;
  const server = registrationUrl(world, cluster, declared.selection, node);
  if (role !== declared.selection.serverRole) return { cluster, mode: "agent", server, key, serves: null };
  // Once another server runs, the first one joins like any other: with a wiped disk it must not start a second cluster.
  const isFirst =
    server === null && (declared.first === null ? mayBeFirst(world, declared.selection, node) : declared.first.key === key);
  return { cluster, mode: isFirst ? "first-server" : "server", server, key, serves: servingUrl(world, node, agent) };
}

/** The choice is for good. So it falls on a node that serves already, or else on one that has begun to install its role. */
function mayBeFirst(world: World, selection: Rke2Selection, node: string): boolean {
  const serving = world.by(nodeRoles, "role", selection.serverRole).filter(({ id }) => {
    const agent = world.get(agents, id)?.row;
    return agent !== undefined && hasLabels(selection, agent) && servingUrl(world, id, agent) !== null;
  });
  if (serving.length > 0) return serving.some(({ id }) => id === node);
  const { bundle = null, report = null } = world.get(nodeRoles, node)?.row ?? {};
  return bundle !== null && report !== null && report.state !== "failed";
}

/** Null until another node is an installed server. A node keeps its server while that one stays, so that its files do not change. */
function registrationUrl(world: World, cluster: string, { url }: Rke2Selection, node: string): string | null {
  const others = world.by(rke2Nodes, "serving", cluster).flatMap(({ id, row }) => (id === node ? [] : (row.serves ?? [])));
  if (others.length === 0) return null;
  const before = world.get(rke2Nodes, node)?.row.server;
  return url ?? others.find((other) => other === before) ?? others.toSorted()[0] ?? null;
}

function servingUrl(world: World, node: string, agent: AgentRow): string | null {
  const role = world.get(nodeRoles, node)?.row;
  const row = world.get(rke2Nodes, node)?.row;
  const installed = role?.incarnation === agent.incarnation ? role.report?.installed?.id : undefined;
  const hasRke2 = installed !== undefined && world.get(roleBundles, installed)?.row.components.includes("rke2") === true;
  // A server goes on serving when its role bundle leaves the catalogue.
  const hasServed = row !== undefined && row.serves !== null && row.key === agent.key;
  const host = agent.report?.state.host ?? agent.address;
  if (!(hasRke2 || hasServed) || host === null) return null;
  return `https://${host.includes(":") ? `[${host}]` : host}:${supervisorPort}`;
}

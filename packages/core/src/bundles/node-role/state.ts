/** A row for each node that has a role (docs/internals/bundles.md). */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isMemberNode } from "../../identity/admin/openings.ts";
import { foreignEvent } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import { nodeSystems } from "../../maintenance/rollout/state.ts";
import { hostDeployments, nodeClasses } from "../../metal/objects/state.ts";
import { isBlobOf } from "../catalogue/state.ts";
import { roleLabel } from "../../metal/role/names.ts";
import { type NodeRoleEvent, type RoleReport, type RoleStep } from "./events.ts";

export interface NodeRoleRow {
  readonly role: string;
  /** The bundle that it is to install if it has none. Null: the depot has none of its role, or the node is a member. */
  readonly bundle: string | null;
  /** Of its agent. A reinstalled machine begins with a new row. */
  readonly incarnation: number;
  readonly report: RoleReport | null;
  /** The attempt at an installation that the steps belong to. */
  readonly run: string;
  readonly steps: readonly RoleStep[];
  readonly stamp: Stamp | null;
}

export const nodeRoles: Table<NodeRoleRow, "role" | "installed"> = {
  name: "node-role",
  indexes: { role: ({ role }) => [role], installed: ({ report }) => (report?.installed ? [report.installed.id] : []) },
};

export function evolveNodeRole(row: NodeRoleRow | undefined, event: NodeRoleEvent): NodeRoleRow | undefined {
  if (event.type === "NodeRoleAssigned") {
    const { role, bundle, incarnation } = event;
    const kept = row?.incarnation === incarnation ? row : { report: null, run: "", steps: [], stamp: null };
    return { ...kept, role, bundle, incarnation };
  }
  if (row === undefined) throw new Error(`${event.type} of node ${event.id}, which has no role`);
  switch (event.type) {
    case "NodeRoleStepped": {
      const { step, text, run, stamp } = event;
      return { ...row, run, steps: [...(row.run === run ? row.steps : []), { step, text }], stamp };
    }
    case "NodeRoleReported":
      return { ...row, report: event.report, stamp: event.stamp };
    case "NodeRoleReleased":
      return undefined;
    default:
      throw foreignEvent("node-role", event);
  }
}

/** The role that a node is given: by its label, or else by its class. It reads the tables `agents` and `nodeClasses`. */
export function roleOf(world: World, node: string): string | undefined {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agentLifecycle(agent) !== "active" || agent.observeOnly) return undefined;
  const role = agent.profile.labels[roleLabel] ?? world.get(nodeClasses, agent.profile.class)?.row.roleBundle;
  return role === "" ? undefined : role;
}

/**
 * Whether the node has yet to install its role, which may restart Docker or change the kernel under its workloads. It asks `roleOf`,
 * because an auction may come before the node's row. A member installs nothing outside a rollout, so it waits for nothing.
 */
export function lacksRole(world: World, node: string): boolean {
  const role = roleOf(world, node);
  if (role === undefined || isMemberNode(world, node)) return false;
  const row = world.get(nodeRoles, node)?.row;
  return row?.report?.installed?.role !== role || row.incarnation !== world.get(agents, node)?.row.incarnation;
}

/** The role whose blobs and password an agent may read: its own, or without one the role that its host deployment brings. */
export function readableRoleOf(world: World, node: string): string | undefined {
  const system = world.get(hostDeployments, world.get(nodeSystems, node)?.row.deployment ?? "")?.row.system;
  return roleOf(world, node) ?? (system?.driver === "bundle" ? system.role : undefined);
}

export function mayReadRoleBlob(world: World, node: string, digest: string): boolean {
  const role = readableRoleOf(world, node);
  return role !== undefined && isBlobOf(world, role, digest);
}

/** A node as a backup brings it back: whether it should carry work. Whether it exists, and as which member, is not restored. */
import type { Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { drainObstacle, isOperationDrain } from "./borrowed-drain.ts";
import { atRisk } from "./decide.ts";
import { NodeDrainCancelled, NodeDrainStarted, reasonCharsMax } from "./events.ts";
import { members, type NodeRow } from "./state.ts";
import type { Duty } from "./transitions.ts";

/** What an operator wants of a node that stays. */
type DesiredDuty = "on-duty" | "drained";

const desiredDutyOf: Readonly<Record<Duty, DesiredDuty | "gone">> = {
  joining: "on-duty",
  "on-duty": "on-duty",
  draining: "drained",
  decommissioned: "drained",
  "shutting-down": "gone",
};

export const wantedOfNode = ({ duty, reason }: NodeRow): unknown =>
  desiredDutyOf[duty] === "on-duty" ? { duty: "on-duty" } : { duty: desiredDutyOf[duty], reason };

export const observedOfNode = ({ name, member, address, duty, contact, left, retired }: NodeRow): unknown => ({
  name,
  member,
  address,
  duty,
  contact,
  left,
  retired,
});

/** Joins the two parts of a backup into the row. The desired state of a node on duty has no reason. */
export const nodeRowOf = (wanted: unknown, observed: unknown): NodeRow => {
  const { reason = "" } = wanted as { readonly reason?: string };
  return { ...(observed as Omit<NodeRow, "reason">), reason };
};

/**
 * For each node whose drain the restore begins, a quorum must hold without it and without the other drained ones. Nodes that the restore
 * puts back on duty count.
 */
export function checkNodes(before: World, after: World, changed: ReadonlySet<string>): Rejection | null {
  for (const id of [...changed].toSorted()) {
    const was = before.get(members, id)?.row;
    const is = after.get(members, id)?.row;
    if (was?.duty !== "on-duty" || is?.duty !== "draining") continue;
    const refused = atRisk(after, is, "restore its drain");
    if (refused !== null) return refused;
  }
  return null;
}

export function restoreNode(
  id: string,
  now: NodeRow | undefined,
  wanted: unknown,
  world?: World,
): readonly DomainEvent[] | string {
  if (wanted === undefined) return "nodes are not removed by a restore: aether node shutdown NODE does it";
  const { duty, reason = "" } = (wanted ?? {}) as { readonly duty?: unknown; readonly reason?: unknown };
  if (duty === "gone") return [];
  if (duty !== "on-duty" && duty !== "drained") return "the backup does not say whether it should be on duty";
  if (now === undefined) return "there is no such node now: aether cluster scale --members N brings up new ones";
  if (desiredDutyOf[now.duty] === "gone") return "it is shutting down, and does not come back";
  const isOnDuty = duty === "on-duty" || isOperationDrain(String(reason));
  if (desiredDutyOf[now.duty] === "drained")
    return drainObstacle(world, id, isOnDuty) ?? (isOnDuty ? [NodeDrainCancelled.of(id, {})] : []);
  if (isOnDuty) return [];
  if (now.duty === "joining") return "it is still joining: drain it when it is on duty";
  if (typeof reason !== "string" || reason.length > reasonCharsMax) return "the backup's reason for its drain is none";
  return [NodeDrainStarted.of(id, { reason })];
}

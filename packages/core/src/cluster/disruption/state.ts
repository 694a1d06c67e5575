/**
 * The budget for disruptions of members: one row, which whatever takes a member down on purpose must hold
 * (docs/internals/maintenance.md).
 */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import { DisruptionBegun, type DisruptionEvent, type Purpose } from "./events.ts";
import { hasBudget } from "../../old-data/disruption-budget.ts";

export type Disruption = Omit<typeof DisruptionBegun.Type, "type" | "v" | "id">;
/** `index`: of the entry that began it. */
export type DisruptionRow = Disruption & { readonly index: number };

export const budgetId = "members";
export const disruptions: Table<DisruptionRow> = { name: "disruption", due: ({ until }) => until };

export const disruptionOf = (world: World): DisruptionRow | undefined => world.get(disruptions, budgetId)?.row;

export function evolveDisruption(_row: DisruptionRow | undefined, event: DisruptionEvent, { index }: EventContext) {
  if (event.type === "DisruptionEnded") return undefined;
  const { type: _type, v: _v, id: _id, ...disruption } = event;
  return { ...disruption, index };
}

/** The event that takes the budget. None in the upgrade of a cluster that has no budget yet. */
export const takeBudget = (world: World, disruption: Disruption): readonly DomainEvent[] =>
  hasBudget(world) ? [DisruptionBegun.of(budgetId, disruption)] : [];

const doing: Readonly<Record<Purpose, string>> = {
  restart: "restarting",
  upgrade: "upgrading",
  reboot: "rebooting",
  power: "switching the power of",
  fence: "cancelling the fence of",
  replace: "replacing",
  rotation: "rotating the cluster secret on",
  operation: "running an operation on",
};

export const describeDisruption = ({ by, purpose, node }: Disruption): string =>
  `${by} is ${doing[purpose]} ${node === null ? "all members" : `member ${node}`}`;

/** Commands wait and ask again when the reason is `quorum_at_risk`. */
export const budgetRefusal = (row: Disruption): Rejection =>
  reject(
    "quorum_at_risk",
    describeDisruption(row),
    "one member at a time: try again when aether cluster status no longer shows it",
  );

/** The disruption that keeps this member from being taken down. Its own does not: a member that hangs in its restart can be reset. */
export function disruptionBeside(world: World, node: string | null): DisruptionRow | undefined {
  const row = disruptionOf(world);
  return row?.node === node ? undefined : row;
}

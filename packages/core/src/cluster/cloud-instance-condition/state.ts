/** One row, whose id is the cluster's name: the conditions that keep the leader from managing cloud machines, and the load balancer's targets. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { Area, ConditionEvent } from "./events.ts";

export interface CloudInstanceCondition {
  readonly area: Area;
  readonly tag: string;
  readonly code: string;
  readonly requestId: string;
  readonly message: string;
  /** The index and the time of the entry that recorded it. */
  readonly index: number;
  readonly at: number;
}

export interface Target {
  readonly node: string;
  readonly instance: string;
}

export interface Targets {
  readonly balancer: string;
  /** Sorted by node. */
  readonly targets: readonly Target[];
  /** The index and the time of the entry that asked for these targets. */
  readonly index: number;
  readonly at: number;
  /** The receipt; null while there is none. */
  readonly done: { readonly added: number; readonly removed: number; readonly at: number } | null;
}

export interface ConditionsRow {
  /** At most one of each area. */
  readonly troubles: readonly CloudInstanceCondition[];
  readonly targets: Targets | null;
}

/** The name `fleet` and the key `troubles` are stored, and so cannot change. */
export const cloudInstanceConditions: Table<ConditionsRow> = { name: "fleet" };

const empty: ConditionsRow = { troubles: [], targets: null };

/** The row of a world; empty where nothing ever happened. */
export function conditionsOf(world: World): ConditionsRow {
  for (const { row } of world.all(cloudInstanceConditions)) return row;
  return empty;
}

/** Throws on an event that is not of this noun. */
export function evolveConditions(
  before: ConditionsRow | undefined,
  event: ConditionEvent,
  { index, at }: EventContext,
): ConditionsRow {
  const row = before ?? empty;
  switch (event.type) {
    case "InstanceConditionRaised": {
      const { area, tag, code, requestId, message } = event;
      const others = row.troubles.filter((one) => one.area !== area);
      return { ...row, troubles: [...others, { area, tag, code, requestId, message, index, at }] };
    }
    case "InstanceConditionResolved":
      return { ...row, troubles: row.troubles.filter((one) => one.area !== event.area) };
    case "TargetsWanted": {
      const { balancer, targets } = event;
      return { ...row, targets: { balancer, targets, index, at, done: null } };
    }
    case "TargetsReconciled": {
      if (row.targets === null) throw new Error(`${event.type} of ${event.id}, which has no targets`);
      const { added, removed } = event;
      return { ...row, targets: { ...row.targets, done: { added, removed, at } } };
    }
    default:
      throw foreignEvent("fleet", event);
  }
}

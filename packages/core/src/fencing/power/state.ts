/** The newest request to switch a node. */
import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import type { FenceLevel, PowerFenceLevel } from "../../cluster/fence-levels/levels.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { Action, BootOrder, PowerEvent } from "./events.ts";

export const powerStates = ["requested", "ordered", "done", "failed"] as const;

export interface PowerRow {
  readonly action: Action;
  readonly boot?: BootOrder;
  readonly state: (typeof powerStates)[number];
  readonly since: number;
  readonly requested: { readonly index: number; readonly at: number; readonly by: string };
  readonly incarnation: number | null;
  readonly level: FenceLevel["type"] | null;
  readonly evidence: string;
  /** An order may have gone out, and the node's contact does not show its end yet. */
  readonly settling: boolean;
  /** See trial.ts. `until`: set when the order has settled; a boot that is reported later has another cause. */
  readonly trial?: { readonly device: string; readonly boot: string; readonly until?: number };
}

const keptMs = 86_400_000;
/** A node's heartbeat settles the order, and the report of its new boot may come a little later. */
const reportMs = 15_000;

export const isPending = ({ state }: PowerRow): boolean => state === "requested" || state === "ordered";

export const powers: Table<PowerRow, "is" | "down" | "booting" | "has"> = {
  name: "power",
  indexes: {
    is: (row) => {
      if (isPending(row)) return ["pending"];
      return row.settling ? ["settling"] : [];
    },
    down: (row, id) => ((isPending(row) || row.settling) && row.action !== "on" ? [id] : []),
    booting: (row, id) => ((isPending(row) || row.settling) && row.action !== "off" ? [id] : []),
    has: (row) => (row.trial === undefined ? [] : ["trial"]),
  },
  due: (row) => (isPending(row) ? null : row.since + keptMs),
};

export const powerFenceLevels = (world: World, node: string): readonly PowerFenceLevel[] =>
  effectiveFenceLevels(world, node).filter((level) => level.type !== "lease");

export function evolvePower(
  row: PowerRow | undefined,
  event: PowerEvent,
  { index, at, actor }: EventContext,
): PowerRow | undefined {
  if (event.type === "PowerRequested") {
    const { action, incarnation } = event;
    return {
      action,
      state: "requested",
      since: at,
      requested: { index, at, by: actor.name },
      incarnation,
      level: null,
      evidence: "",
      settling: row?.settling ?? false,
    };
  }
  if (row === undefined) throw new Error(`${event.type} of power ${event.id}, which does not exist`);
  switch (event.type) {
    case "PowerBootChosen":
      return { ...row, boot: event.boot };
    case "PowerOrdered":
      return { ...row, state: "ordered", settling: true, since: at, level: event.level, evidence: event.evidence };
    case "PowerTrialStarted":
      return { ...row, trial: { device: event.device, boot: event.boot } };
    case "PowerObserved":
      return { ...row, state: "done", since: at, level: event.level, evidence: event.evidence };
    case "PowerFailed":
      return { ...row, state: "failed", since: at, evidence: event.evidence };
    case "PowerSettled":
      return { ...row, settling: false, ...(row.trial && { trial: { ...row.trial, until: at + reportMs } }) };
    case "PowerForgotten":
      return undefined;
    default:
      throw foreignEvent("power", event);
  }
}

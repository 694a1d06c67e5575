/** A database's standby. It counts only while the volume's replica names it, so whatever drops that replica voids it in the same entry. */
import { agents } from "../../cluster/agent/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Epoch, Stamp } from "../../kernel/view.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { Volume } from "../volume/state.ts";
import type { StandbyEvent, Terms } from "./events.ts";
import type { StandbyReport, StandbyState } from "./order.ts";

export interface StandbyRow extends Terms {
  /** The entry that began this copy. */
  readonly begun: Epoch;
  readonly state: StandbyState;
  readonly round: Epoch;
  /** When the round began. */
  readonly since: number;
  readonly reports: Readonly<Partial<Record<Role, { readonly stamp: Stamp; readonly state: StandbyReport }>>>;
  readonly switchover: { readonly index: number; readonly phase: "preparing" | "stopping"; readonly until: number } | null;
  /** Why the last switchover was given up. */
  readonly switchoverFault: string | null;
}
export type Standby = Stored<StandbyRow>;
export type Role = "primary" | "standby";

/** A server that does not run prepares nothing, and must not hold up a drain. */
const prepareMs = 60_000;
const stopMs = 120_000;

export const standbys: Table<StandbyRow, "view" | "node" | "tenant"> = {
  name: "standby",
  indexes: {
    view: ({ primary, standby }) => [primary.node, standby.node],
    node: ({ standby }) => [standby.node],
    tenant: ({ instance }) => (instance.tenant === null ? [] : [instance.tenant]),
  },
  // The volume's row counts the disk space of the data.
  sums: { node: ({ instance }) => instance.reservation, tenant: ({ instance }) => instance.reservation },
  due: ({ switchover }) => switchover?.until ?? null,
};

export function standbyOf(world: World, { id, row }: Pick<Volume, "id" | "row">): StandbyRow | undefined {
  if (row.replica?.standbySince === undefined || row.wanted !== "kept") return undefined;
  const standby = world.get(standbys, id)?.row;
  // The row counts only while the replica names it. So a restore that drops the replica voids the standby in the same entry.
  return standby?.begun.index === row.replica.standbySince && standby.primary.node === row.node ? standby : undefined;
}

/** Whether its standby has every acknowledged commit. A recovery may have lost the release of one that was confirmed before it. */
export function hasPromotableStandby(world: World, volume: Pick<Volume, "id" | "row">): boolean {
  const standby = standbyOf(world, volume);
  return standby?.state === "promotable" && !isInherited(world, standby.round.index);
}

/** Those that this very host runs. */
export const listStandbysOn = (world: World, node: string): readonly Standby[] =>
  world.by(standbys, "node", node).filter(({ row }) => row.standby.incarnation === world.get(agents, node)?.row.incarnation);

/** The node's answer to the present round. */
export function answerOf({ reports, round }: StandbyRow, role: Role): StandbyReport | undefined {
  const state = reports[role]?.state;
  return state?.round.index === round.index && state.round.generation === round.generation ? state : undefined;
}

/** The primary's comes first, because a standby fails for whatever hinders its primary. */
export const faultOf = (standby: StandbyRow): string | null =>
  answerOf(standby, "primary")?.fault ?? answerOf(standby, "standby")?.fault ?? null;

export function evolveStandby(
  row: StandbyRow | undefined,
  event: StandbyEvent,
  { index, at }: EventContext,
): StandbyRow | undefined {
  if (event.type === "StandbyBegun") {
    const round = { generation: event.generation, index };
    const fresh = { reports: {}, switchover: null, switchoverFault: null };
    return { ...termsOf(event), ...fresh, begun: round, state: "following", round, since: at };
  }
  if (row === undefined) throw new Error(`${event.type} of standby ${event.id}, which does not exist`);
  switch (event.type) {
    case "StandbyTermsChanged":
      return { ...row, ...termsOf(event) };
    case "StandbyReported":
      return { ...row, reports: { ...row.reports, [event.by]: { stamp: event.stamp, state: event.state } } };
    case "StandbyAwaited":
      return { ...row, state: "awaited", round: { generation: event.generation, index }, since: at };
    case "StandbyConfirmed":
      return { ...row, state: "promotable" };
    case "StandbyReleased":
      return { ...row, state: "following", round: { generation: event.generation, index }, since: at };
    case "StandbySwitchoverOrdered":
      return { ...row, switchover: { index, phase: "preparing", until: at + prepareMs }, switchoverFault: null };
    case "StandbySwitchoverBegun":
      return { ...row, switchover: row.switchover && { ...row.switchover, phase: "stopping", until: at + stopMs } };
    case "StandbySwitchoverEnded":
      return { ...row, switchover: null, switchoverFault: event.why };
    case "StandbyEnded":
      return undefined;
    default:
      throw foreignEvent("standby", event);
  }
}

const termsOf = ({ primary, standby, database, instance }: Terms): Terms => ({ primary, standby, database, instance });

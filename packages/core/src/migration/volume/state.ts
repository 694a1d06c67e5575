/**
 * A volume's migration, from the choice of its target until the source has deleted its copy
 * (docs/internals/storage.md). Its rules are in `maintenance/volume-migration`.
 */
import { agents } from "../../cluster/agent/state.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Epoch, Stamp } from "../../kernel/view.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { noReservation, plus, roomSums, type Reservation } from "../../workloads/bid/protocol.ts";
import { spareHolders } from "../vm/state.ts";
import { roomFor } from "../../workloads/spec/storage.ts";
import type { Receipt, VolumeMigrationBegun, VolumeMigrationEvent } from "./events.ts";
import { isUndecided, moveRoles, volumeMigrationNoun, type MovePhase, type MoveRole } from "./protocol.ts";

type Begun = Omit<typeof VolumeMigrationBegun.Type, "type" | "v" | "id">;

export interface VolumeMigrationRow extends Omit<Begun, MoveRole>, Readonly<Record<MoveRole, MoveParty>> {
  readonly begun: { readonly index: number; readonly at: number };
  readonly phase: MovePhase;
  /** When the phase began. */
  readonly since: number;
  /** Why it was aborted or disputed. */
  readonly why: string;
  /** When the instance was told to stop, or the mirror to switch. */
  readonly stoppedAt: number | null;
  readonly commit: { readonly epoch: Epoch; readonly digest: string; readonly at: number } | null;
}
export type VolumeMigration = Stored<VolumeMigrationRow>;

export type MoveParty = Begun[MoveRole] & {
  readonly report: (Receipt & { readonly stamp: Stamp }) | null;
  /** The node holds nothing of it any more. */
  readonly isReleased: boolean;
};

/** The side whose copy the volumes are not bound to: the target, and after the commit the source. */
export const spareRole = ({ commit }: VolumeMigrationRow): MoveRole => (commit === null ? "target" : "source");
export const keptUntil = ({ phase, since, keepMs }: VolumeMigrationRow): number | null =>
  phase === "verified" ? since + keepMs : null;

const sparesOf = (row: VolumeMigrationRow): readonly string[] =>
  row[spareRole(row)].isReleased ? [] : [row[spareRole(row)].node];
export const holdingRoles = (row: VolumeMigrationRow): readonly MoveRole[] => moveRoles.filter((role) => !row[role].isReleased);

/** `node` and `volume` list it while there is a spare copy. `view` has the nodes that have not released it. */
export const volumeMigrations: Table<VolumeMigrationRow, "view" | "node" | "volume" | "is"> = {
  name: volumeMigrationNoun,
  indexes: {
    view: (row) => [...new Set(holdingRoles(row).map((role) => row[role].node))],
    node: sparesOf,
    volume: (row) => sparesOf(row).flatMap(() => row.volumes.map(({ id }) => id)),
    is: (row) => [
      ...(holdingRoles(row).length > 0 ? ["unreleased"] : []),
      ...(row.commit === null || row.phase === "disputed" ? [] : row.volumes.map(({ id }) => `moved/${id}`)),
    ],
  },
  sums: {
    node({ commit, instance, volumes }) {
      const rooms = volumes.map(({ from, to, sizeBytes }) => roomFor(commit === null ? to : from, sizeBytes));
      const all = rooms.reduce<Reservation>((sum, room) => plus(sum, room), plus(noReservation, commit === null ? instance : {}));
      return { cpuMillis: all.cpuMillis, memoryBytes: all.memoryBytes, ...roomSums(all) };
    },
  },
  due: keptUntil,
};

/** The migration of the volume that is neither committed nor aborted. */
export const openMoveOf = (world: World, volume: string): VolumeMigration | undefined =>
  world.by(volumeMigrations, "volume", volume).find(({ row }) => isUndecided(row.phase));

/** The nodes that make, or keep, a spare copy of the volume. Another copy must not be put there. */
export const spareCopyHolders = (world: World, volume: string): readonly string[] =>
  world.by(volumeMigrations, "volume", volume).flatMap(({ row }) => sparesOf(row));

/** The same for migrations of both kinds, a volume's and a machine's. */
export const allCopyHolders = (world: World, volume: string): readonly string[] => [
  ...spareHolders(world, "volume", volume),
  ...spareCopyHolders(world, volume),
];

/** The roles of this very host, also after it has released the migration. */
export function rolesOf(world: World, row: VolumeMigrationRow, node: string): readonly MoveRole[] {
  const incarnation = world.get(agents, node)?.row.incarnation;
  return moveRoles.filter((role) => row[role].node === node && row[role].incarnation === incarnation);
}

/** The target's node, if `node` is the source of this migration and that is undecided. */
export function volumeMigrationPeer(world: World, node: string, id: string): string | undefined {
  const row = world.get(volumeMigrations, id)?.row;
  return row !== undefined && isUndecided(row.phase) && rolesOf(world, row, node).includes("source")
    ? row.target.node
    : undefined;
}

export function evolveVolumeMigration(
  row: VolumeMigrationRow | undefined,
  event: VolumeMigrationEvent,
  { index, at }: EventContext,
): VolumeMigrationRow | undefined {
  if (event.type === "VolumeMigrationBegun") {
    const { type: _type, v: _v, id: _id, source, target, ...begun } = event;
    const silent = { report: null, isReleased: false };
    const parties = { source: { ...source, ...silent }, target: { ...target, ...silent } };
    return { ...begun, ...parties, begun: { index, at }, phase: "copying", since: at, why: "", stoppedAt: null, commit: null };
  }
  if (row === undefined) throw new Error(`${event.type} of volume migration ${event.id}, which does not exist`);
  const enter = (phase: MovePhase): VolumeMigrationRow => ({ ...row, phase, since: at });
  switch (event.type) {
    case "VolumeMigrationReported": {
      const { role, stamp, state } = event;
      return { ...row, [role]: { ...row[role], report: { ...state, stamp }, isReleased: state.state === "released" } };
    }
    case "VolumeMigrationStopOrdered":
      return { ...enter("stopping"), stoppedAt: at };
    case "VolumeMigrationSealOrdered":
      return { ...enter("sealing"), stoppedAt: row.stoppedAt ?? at };
    case "VolumeMigrationCommitted":
      return { ...enter("committed"), commit: { epoch: { generation: event.generation, index }, digest: event.digest, at } };
    case "VolumeMigrationVerified":
      return enter("verified");
    case "VolumeMigrationDisputed":
      return { ...enter("disputed"), why: event.why };
    case "VolumeMigrationDiscardOrdered":
      return enter("discarding");
    case "VolumeMigrationAborted":
      return { ...enter("aborted"), why: event.why };
    case "VolumeMigrationNodeLeft":
      return { ...row, [event.role]: { ...row[event.role], isReleased: true } };
    case "VolumeMigrationForgotten":
      return undefined;
    default:
      throw foreignEvent(volumeMigrationNoun, event);
  }
}

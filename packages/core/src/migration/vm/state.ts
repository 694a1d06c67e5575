/**
 * A live migration, from the choice of its target on: what two nodes have agreed to, and what each still holds for it
 * (docs/internals/workloads.md). Its rules are in `maintenance/migration`.
 */
import { agents } from "../../cluster/agent/state.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { roomSums } from "../../workloads/bid/protocol.ts";
import { placements, type Placement, instanceOf } from "../../workloads/placement/state.ts";
import type { MigrationBegun, MigrationEvent, Receipt, Role } from "./events.ts";
import { migrationNoun, type MigrationPhase } from "./protocol.ts";

type Begun = Omit<typeof MigrationBegun.Type, "type" | "v" | "id">;

export interface MigrationRow extends Omit<Begun, Role>, Readonly<Record<Role, Party>> {
  readonly begun: { readonly index: number; readonly at: number };
  readonly phase: MigrationPhase;
  /** Why it was aborted. */
  readonly why: string;
}
export type Migration = Stored<MigrationRow>;

export type Party = Begun[Role] & {
  /** Each field is that of the newest receipt which had it. */
  readonly report: (Receipt & { readonly stamp: Stamp }) | null;
  /** The node holds nothing of it any more. */
  readonly isReleased: boolean;
};

export const roles = ["source", "target"] as const;
export const isOpen = ({ phase }: Pick<MigrationRow, "phase">): boolean => phase === "preparing" || phase === "transferring";

/** See `MigrationView.keepsCopy`. */
export const keepsCopy = ({ phase, volumes, target }: MigrationRow): boolean =>
  phase === "committed" && volumes.length > 0 && !target.isReleased;

/** The checksum of the disks, if both nodes have reported the same. */
export const agreedDigest = ({ source, target }: MigrationRow): string | null =>
  source.report?.digest === target.report?.digest ? (source.report?.digest ?? null) : null;

/** The node that holds a guest and disks for which no placement counts: the target, and after the commit the source. */
function sparesOf(row: MigrationRow): readonly string[] {
  const spare = row.phase === "committed" ? row.source : row.target;
  return spare.isReleased ? [] : [spare.node];
}

const viewersOf = (row: MigrationRow): readonly string[] => roles.flatMap((role) => (row[role].isReleased ? [] : row[role].node));

/** `node`, `port`, `instance` and `volume` list it while it holds a reservation. `view` has the nodes that have not released it. */
export const migrations: Table<MigrationRow, "view" | "node" | "port" | "instance" | "volume" | "is"> = {
  name: migrationNoun,
  indexes: {
    view: viewersOf,
    node: sparesOf,
    port: (row) => sparesOf(row).flatMap((node) => (row.placement.ports ?? []).map((port) => `${node}:${port}`)),
    instance: (row) => sparesOf(row).map(() => instanceOf(row.source.placement)),
    volume: (row) => sparesOf(row).flatMap(() => row.volumes.map(({ id }) => id)),
    is: (row) => (viewersOf(row).length > 0 ? ["unreleased"] : []),
  },
  sums: {
    node: ({ placement: { reservation }, volumeBytes, volumePools = {} }) => ({
      ...reservation,
      ...roomSums({ diskBytes: reservation.diskBytes + volumeBytes, pooled: volumePools }),
    }),
  },
};

/** The nodes that make, or still have to delete, a migration's copy of the instance or volume. Another copy must not be put there. */
export const spareHolders = (world: World, index: "instance" | "volume", id: string): readonly string[] =>
  world.by(migrations, index, id).flatMap(({ row }) => sparesOf(row));

/** The role of this very host, also after it has released the migration. */
export function roleOf(world: World, row: MigrationRow, node: string): Role | undefined {
  const incarnation = world.get(agents, node)?.row.incarnation;
  return roles.find((role) => row[role].node === node && row[role].incarnation === incarnation);
}

/** The target's node, if `node` is the source of this migration and that is open. */
export function migrationPeer(world: World, node: string, id: string): string | undefined {
  const row = world.get(migrations, id)?.row;
  return row !== undefined && isOpen(row) && roleOf(world, row, node) === "source" ? row.target.node : undefined;
}

/** The source placements of the open migrations to this host. It may read their artifacts and secrets. */
export const incomingAt = (world: World, node: string): readonly Placement[] =>
  world
    .by(migrations, "node", node)
    .flatMap(({ row }) =>
      isOpen(row) && roleOf(world, row, node) === "target" ? (world.get(placements, row.source.placement) ?? []) : [],
    );

export function evolveMigration(
  row: MigrationRow | undefined,
  event: MigrationEvent,
  { index, at }: EventContext,
): MigrationRow | undefined {
  if (event.type === "MigrationBegun") {
    const { type: _type, v: _v, id: _id, source, target, ...begun } = event;
    const silent = { report: null, isReleased: false };
    const parties = { source: { ...source, ...silent }, target: { ...target, ...silent } };
    return { ...begun, ...parties, begun: { index, at }, phase: "preparing", why: "" };
  }
  if (row === undefined) throw new Error(`${event.type} of migration ${event.id}, which does not exist`);
  switch (event.type) {
    case "MigrationReported": {
      const { role, stamp, state } = event;
      const party = row[event.role];
      const report = { ...party.report, why: "", ...state, stamp };
      // A node that releases an open migration has given it up. It must still be told the decision.
      return { ...row, [role]: { ...party, report, isReleased: state.state === "released" && !isOpen(row) } };
    }
    case "MigrationTransferOrdered":
      return { ...row, phase: "transferring" };
    case "MigrationCommitted":
      return { ...row, phase: "committed" };
    case "MigrationAborted":
      return { ...row, phase: "aborted", why: event.why };
    case "MigrationNodeLeft":
      return { ...row, [event.role]: { ...row[event.role], isReleased: true } };
    case "MigrationForgotten":
      return undefined;
    default:
      throw foreignEvent(migrationNoun, event);
  }
}

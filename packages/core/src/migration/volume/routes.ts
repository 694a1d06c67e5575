import * as Schema from "effect/Schema";
import { reject, type Rejection } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { consentTo } from "../../cluster/consent/commands.ts";
import { DiscardVolumeSource, MigrateVolume, MoveRequest } from "./commands.ts";
import { Move, Progress } from "./events.ts";
import { keepsImage, moveModes, movePhases } from "./protocol.ts";
import { keptUntil, volumeMigrations } from "./state.ts";
import { showLeftBehind } from "../../scheduling/mobility/left-behind.ts";
import { leftBehindFields } from "../../workloads/workload/shapes.ts";
import { maySeeOperation } from "../../maintenance/operation/state.ts";
import { holdRefusal } from "../../maintenance/operation/wave-plan.ts";
import { tenantMoveRefusal } from "./choose.ts";
import { DrainMove, listDrainMoves } from "./drain.ts";
import { findUsers, planMove } from "./plan.ts";
import { isApplicationVolume } from "../../workloads/placement/volume-users.ts";
import { findRequestedSet } from "../disk/request.ts";
import { storageOf } from "../../workloads/spec/storage.ts";
import { instanceOf } from "../../workloads/placement/state.ts";
import type { DiskSet } from "../../scheduling/disks/disk-set.ts";
import { namesField } from "../../workloads/names/resolve.ts";

const Text = Schema.String;
const CountOrNull = Schema.NullOr(Count);

const PlanShown = named(
  "VolumeMigrationPlan",
  Schema.Struct({
    /** `live`: the machine's live migration takes the volumes along. `disk`: their cloud disk moves, and nothing is copied. */
    mode: Schema.Literals([...moveModes, "disk"]),
    from: Text,
    /** Null: the best bidder. */
    to: Schema.NullOr(Text),
    volumes: Schema.Array(Move),
    /** The instance that uses them now. */
    instance: Schema.NullOr(Text),
    /** If one is an application's volume, or their disk moves: all instances that use them now. `instance` is then the first of these. */
    users: Schema.optionalKey(Schema.Array(Text)),
    /** By id, for the volumes and instances: the name, where that differs. */
    names: Schema.optionalKey(Schema.Record(Text, Text)),
    ...leftBehindFields,
  }),
);
export type MovePlanShown = typeof PlanShown.Type;

const MoveShown = named(
  "VolumeMigration",
  Schema.Struct({
    id: Text,
    mode: Schema.Literals(moveModes),
    from: Text,
    to: Text,
    volumes: Schema.Array(Move),
    phase: Schema.Literals(movePhases),
    /** Why it was aborted or disputed. */
    why: Text,
    begunAt: Count,
    progress: Schema.NullOr(Progress),
    /** The SHA-256 that both sides have computed. */
    digest: Schema.NullOr(Text),
    /** From the order to stop the instance until the commit. */
    switchMs: CountOrNull,
    /** When the source deletes its copy. Null until the full verification has passed. */
    keptUntil: CountOrNull,
  }),
);
export type MoveShown = typeof MoveShown.Type;

const params = { id: Text };
const queried = Schema.optionalKey(Text);

export const volumeMigrationRoutes = routeGroup("volumeMigrations", "Volumes that move to another node or driver.", {
  plan: route({
    method: "GET",
    path: "/v1/volumes/{id}/migration-plan",
    roles: readers,
    tenants: "own",
    summary: "What a migration of the volume would do, or why it is refused. No node is asked for room",
    params,
    query: { ...consistency, to: queried, driver: queried, location: queried, options: queried, cold: queried },
    success: PlanShown,
    read(world, { params: { id }, query: { to, driver, location, options, cold }, caller, now }) {
      const storage = driver === undefined ? undefined : { driver, location, options };
      const fields = JSON.parse(JSON.stringify({ volume: id, to, storage, cold: cold === "true" })) as MoveRequest;
      const request = MigrateVolume.parse(MigrateVolume.unparsed("00000000", fields));
      if ("rejected" in request) return request;
      return tenantMoveRefusal(world, request, { actor: caller, at: now }) ?? showPlan(world, request);
    },
  }),
  start: route({
    method: "PUT",
    path: "/v1/volume-migrations/{id}",
    roles: ["operator"],
    tenants: "own",
    summary: "Start the operation that migrates a volume; the id is 8 hex digits of the caller's choice",
    description: "`/v1/operations/{id}` shows and cancels it. For a plan with the mode `live`, see `/v1/migrations/{id}`.",
    params,
    payload: MoveRequest,
    success: Written,
    command: (_world, request) => MigrateVolume.unparsed(request.params.id, request.payload),
  }),
  get: route({
    method: "GET",
    path: "/v1/volume-migrations/{id}",
    roles: readers,
    tenants: "own",
    summary: "The nodes, the progress and the checksum of a volume's migration whose target is chosen",
    params,
    query: consistency,
    success: MoveShown,
    read(world, { params: { id }, caller }) {
      const row = maySeeOperation(world, caller, id) ? world.get(volumeMigrations, id)?.row : undefined;
      if (row === undefined) return reject("not_found", `no migration ${id} has a target`, `see: aether operation show ${id}`);
      const { mode, source, target, volumes, phase, why, commit } = row;
      return {
        id,
        mode,
        from: source.node,
        to: target.node,
        volumes,
        phase,
        why,
        begunAt: row.begun.at,
        progress: source.report?.progress ?? null,
        digest: commit?.digest ?? null,
        switchMs: commit && commit.at - (row.stoppedAt ?? commit.at),
        keptUntil: keptUntil(row),
      };
    },
  }),
  ofDrain: route({
    method: "GET",
    path: "/v1/nodes/{name}/volume-moves",
    roles: readers,
    summary: "What the drain of the node has yet to do with its volumes, and which of them it leaves there",
    params: { name: Text },
    query: consistency,
    success: named("DrainMoves", Schema.Struct({ moves: Schema.Array(DrainMove) })),
    read: (world, { params: { name }, now }) => ({ moves: listDrainMoves(world, name, now) }),
  }),
  discardSource: route({
    method: "DELETE",
    path: "/v1/volume-migrations/{id}/source",
    roles: ["operator"],
    summary: "Delete the copy that the source of a migration has kept",
    description:
      "If several volumes have moved, `confirmVolumes` must have the id of each whose copy may be the last good one, separated by commas.",
    params,
    query: { confirmVolumes: Schema.optionalKey(Text) },
    success: Written,
    command: (_world, request) =>
      DiscardVolumeSource.unparsed(request.params.id, { ...consentTo(request.query.confirmVolumes?.split(",") ?? []) }),
  }),
});

function showPlan(world: World, request: MoveRequest): MovePlanShown | Rejection {
  const disks = findRequestedSet(world, request);
  const plan = disks === undefined ? showCopyPlan(world, request) : showDiskPlan(world, disks, request);
  if ("rejected" in plan) return plan;
  const users = plan.users ?? [plan.instance ?? []].flat();
  const volumeIds = plan.volumes.map(({ id }) => id);
  return { ...plan, ...namesField(world, users, volumeIds) };
}

function showCopyPlan(world: World, request: MoveRequest): MovePlanShown | Rejection {
  const plan = planMove(world, request);
  if ("rejected" in plan) return plan;
  const { mode, from, to, volumes, instance, user } = plan;
  const ids = plan.volumes.map(({ id }) => id);
  const held = holdRefusal(world, { things: [...ids.map((id) => `volume/${id}`), `instance/${instance}`] });
  if (held !== null) return held;
  const leftBehind = showLeftBehind(
    world,
    volumes.filter((move) => !keepsImage(move)),
  );
  const shown = { mode, from, to, volumes, instance: user === undefined ? null : instance, ...leftBehind };
  if (!ids.some((id) => isApplicationVolume(world, id))) return shown;
  const users = [...new Set(findUsers(world, volumes).map(({ row }) => `${row.workload}.${row.slot}`))].toSorted();
  return { ...shown, instance: users[0] ?? null, users };
}

function showDiskPlan(world: World, { first, volumes, placements }: DiskSet, { to }: MoveRequest): MovePlanShown | Rejection {
  const held = holdRefusal(world, { things: volumes.map(({ id }) => `volume/${id}`) });
  if (held !== null) return held;
  const moves = volumes.map(({ id, row }) => {
    const { sizeBytes, tenant } = row;
    return { id, from: storageOf(row), to: storageOf(row), sizeBytes, tenant, isMachine: false };
  });
  const users = placements.map(({ id }) => instanceOf(id)).toSorted();
  return { mode: "disk", from: first.row.node ?? "", to: to ?? null, volumes: moves, instance: users[0] ?? null, users };
}

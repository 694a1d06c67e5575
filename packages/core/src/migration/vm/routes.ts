import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { MigrateInstance, migrateFields } from "./commands.ts";
import { Limits, Progress, Route } from "./events.ts";
import { migrationPhases, noDisksDigest } from "./protocol.ts";
import { agreedDigest, migrations } from "./state.ts";
import { instanceOf } from "../../workloads/placement/state.ts";
import { maySeeOperation } from "../../maintenance/operation/state.ts";

const Text = Schema.String;

const MigrationShown = named(
  "Migration",
  Schema.Struct({
    id: Text,
    instance: Text,
    from: Text,
    to: Text,
    phase: Schema.Literals(migrationPhases),
    /** Why it was aborted. */
    why: Text,
    /** The target's. It exists from the commit on. */
    placement: Text,
    begunAt: Count,
    limits: Limits,
    progress: Schema.NullOr(Progress),
    route: Schema.NullOr(Route),
    /** With `limits.verify`: the SHA-256 of the disks that both nodes have computed. Null if no disk was copied. */
    digest: Schema.NullOr(Text),
    /** How long the guest stood still. */
    pauseMs: Schema.NullOr(Count),
  }),
);
export type MigrationShown = typeof MigrationShown.Type;

const params = { id: Text };

export const migrationRoutes = routeGroup("migrations", "Virtual machines that move while they run.", {
  start: route({
    method: "PUT",
    path: "/v1/migrations/{id}",
    roles: ["operator"],
    tenants: "own",
    summary: "Start the operation that migrates an instance; the id is 8 hex digits of the caller's choice",
    description: "`/v1/operations/{id}` shows and cancels it.",
    params,
    payload: Schema.Struct(migrateFields),
    success: Written,
    command: (_world, request) => MigrateInstance.unparsed(request.params.id, request.payload),
  }),
  get: route({
    method: "GET",
    path: "/v1/migrations/{id}",
    roles: readers,
    tenants: "own",
    summary: "The nodes, the progress and the pause of a migration whose target is chosen",
    params,
    query: consistency,
    success: MigrationShown,
    read(world, { params: { id }, caller }) {
      const row = maySeeOperation(world, caller, id) ? world.get(migrations, id)?.row : undefined;
      if (row === undefined) return reject("not_found", `no migration ${id} has a target`, `see: aether operation show ${id}`);
      const { source, target, phase, why, limits } = row;
      const digest = agreedDigest(row);
      return {
        id,
        instance: instanceOf(source.placement),
        from: source.node,
        to: target.node,
        phase,
        why,
        placement: target.placement,
        begunAt: row.begun.at,
        limits,
        progress: source.report?.progress ?? null,
        route: source.report?.route ?? target.report?.route ?? null,
        digest: digest === noDisksDigest ? null : digest,
        pauseMs: target.report?.pauseMs ?? source.report?.pauseMs ?? null,
      };
    },
  }),
});

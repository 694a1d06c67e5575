import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { consistency, Count, listQuery, named, nextPage } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { DatabaseShown } from "./shapes.ts";
import { showDatabase } from "./show.ts";
import { databases } from "./state.ts";

const read = { method: "GET", roles: readers, tenants: "own" } as const;

const maySee = (world: World, caller: Pick<Identity, "name">, id: string): boolean =>
  sees(caller, world.get(volumes, id)?.row.tenant);

export const databaseRoutes = routeGroup("databases", "The databases that nodes have recognised in volumes.", {
  list: route({
    ...read,
    path: "/v1/databases",
    summary: "The databases, and the times to which each can return",
    query: listQuery,
    success: named("Databases", Schema.Struct({ index: Count, databases: Schema.Array(DatabaseShown), ...nextPage })),
    list: {
      name: "databases",
      tables: [databases],
      show: (rows, id, { caller, now }, world): DatabaseShown | undefined => {
        const database = rows.get(databases, id);
        return database !== undefined && maySee(world, caller, id) ? showDatabase(world, database, now) : undefined;
      },
    },
  }),
  get: route({
    ...read,
    path: "/v1/databases/{id}",
    summary: "The database in one volume",
    params: { id: Schema.String },
    query: consistency,
    success: DatabaseShown,
    read: (world, { params: { id }, caller, now }) => {
      const database = world.get(databases, id);
      if (database !== undefined && maySee(world, caller, id)) return showDatabase(world, database, now);
      return reject("not_found", `no database is known in volume ${nameOfVolume(world, id)}`, "see: aether database list");
    },
  }),
});

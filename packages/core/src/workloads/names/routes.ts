/** The route by which clients turn the names that people type into the ids of all other routes. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { resolveName } from "./resolve.ts";
import { nameKinds, namesPerRequestMax } from "./words.ts";

const Match = Schema.Struct({ id: Schema.String, fullName: Schema.String });
const Resolved = Schema.Struct({ name: Schema.String, matches: Schema.Array(Match) });

export const nameRoutes = routeGroup("names", "From the names that people write, such as shop/db, to ids.", {
  resolve: route({
    method: "GET",
    path: "/v1/names",
    roles: readers,
    tenants: "own",
    summary: "The ids that names such as `db`, `shop/db` or `shop/db.0.data` stand for",
    description: "`names` is a list with commas. A name with several matches is ambiguous. `kind` is `workload` by default.",
    query: { ...consistency, names: Schema.String, kind: Schema.optionalKey(Schema.Literals(nameKinds)) },
    success: named("ResolvedNames", Schema.Struct({ index: Count, names: Schema.Array(Resolved) })),
    read: (world, { query: { names, kind = "workload" }, caller, index }) => {
      const words = names.split(",");
      if (words.length > namesPerRequestMax)
        return reject("too_large", `one request resolves at most ${namesPerRequestMax} names`, "send several requests");
      return { index, names: words.map((name) => ({ name, matches: resolveName(world, caller, name, kind) })) };
    },
  }),
});

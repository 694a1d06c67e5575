/** The client's operations, typed by the schemas of the routes. The installed package has the same written out: .ci/package/client-types.ts. */
import type * as Schema from "effect/Schema";
import type { Route } from "../kernel/route.ts";
import type { ClientRoutes, PathArguments } from "./client-paths.ts";
import type { DeclaredGroups } from "./client-routes.ts";

type OperationOf<Line, Declared> =
  Declared extends Route<infer _P, infer Q, infer B, infer A>
    ? { path: PathArguments<Line>; query: Schema.Struct.Type<Q>; body: B; answer: A }
    : never;

type OperationsOf<Lines, Declared> = {
  [K in keyof Lines & keyof Declared as Lines[K] extends `STREAM ${string}` ? never : K]: OperationOf<Lines[K], Declared[K]>;
};

export type Operations = { [G in keyof ClientRoutes]: OperationsOf<ClientRoutes[G], DeclaredGroups[G]["routes"]> };

export type Entry = Operations["log"]["auction"]["answer"];
export type { Reason } from "../kernel/command.ts";

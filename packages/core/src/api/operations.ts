/** The client's operations, typed by the schemas of the routes. The installed package has the same written out: packaging/client-types.ts. */
import type * as Schema from "effect/Schema";
import type { DomainEvent } from "../kernel/event.ts";
import type { Fields, Route } from "../kernel/route.ts";
import type { ClientRoutes, PathArguments } from "./client-paths.ts";
import type { DeclaredGroups } from "./client-routes.ts";
import type { EntryAnswer, HistoryAnswer } from "./log-routes.ts";

/** A route that declares no query would be inferred to take any fields, so it gets `object`. */
type QueryOf<Q extends Fields> = string extends keyof Q ? object : Schema.Struct.Type<Q>;

/** An entry's schema types its events as unknown. Clients get them as domain events. */
type WithEvents<E> = Omit<E, "events"> & { readonly events: readonly DomainEvent[] };
type AnswerOf<A> = [A] extends [typeof HistoryAnswer.Type]
  ? Omit<A, "entries"> & { readonly entries: readonly WithEvents<Entry>[] }
  : A;

type OperationOf<Line, Declared> =
  Declared extends Route<infer _P, infer Q, infer B, infer A>
    ? { path: PathArguments<Line>; query: QueryOf<Q>; body: B; answer: AnswerOf<A> }
    : never;

type OperationsOf<Lines, Declared> = {
  [K in keyof Lines & keyof Declared as Lines[K] extends `STREAM ${string}` ? never : K]: OperationOf<Lines[K], Declared[K]>;
};

export type Operations = { [G in keyof ClientRoutes]: OperationsOf<ClientRoutes[G], DeclaredGroups[G]["routes"]> };

export type Entry = typeof EntryAnswer.Type;

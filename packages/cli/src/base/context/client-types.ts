/** The types of `@aether/cli/client`: see docs/reference/client.md. */
import type { Entry, Operations } from "@aether/core/internal/api/operations";
import type { Reason } from "@aether/core/internal/kernel/command";

export interface RequestOptions {
  /** The write is refused as `stale` unless the thing has this version. */
  readonly ifVersion?: number;
  /** The same key gets the first answer again, so the write may be repeated at another member. */
  readonly idempotencyKey?: string;
  /** Default 10 s. */
  readonly timeoutMs?: number;
}

/** `T`, in which every optional field also accepts an explicit `undefined`. */
type Loose<T> = unknown extends T
  ? T
  : T extends Uint8Array
    ? T
    : { readonly [K in keyof T]: Loose<T[K]> | (object extends Pick<T, K> ? undefined : never) };

type Options<Query, Body> = RequestOptions &
  (object extends Query ? { readonly query?: Loose<Query> } : { readonly query: Loose<Query> }) &
  (undefined extends Body ? { readonly body?: Body } : { readonly body: Loose<Body> });

type Last<O> = RequestOptions extends O ? [options?: O] : [options: O];

type Call<O> = O extends { path: infer Path extends string[]; query: infer Query; body: infer Body; answer: infer A }
  ? (...request: [...Path, ...Last<Options<Query, Body>>]) => Promise<A>
  : never;

/** `GROUP.KEY(…parameters of the path, options)` for each operation of the OpenAPI document that answers with JSON. */
export type Calls = { readonly [G in keyof Operations]: { readonly [K in keyof Operations[G]]: Call<Operations[G][K]> } };

/** `Answer<"nodes", "list">`. */
export type Answer<G extends keyof Operations, K extends keyof Operations[G]> = Operations[G][K] extends { answer: infer A }
  ? A
  : never;

export interface EventsOptions {
  /** The index of the first entry. */
  readonly from: number;
  /** Only the entries about one thing, such as "node/n2". */
  readonly for?: string;
  /** Wait for new entries. */
  readonly follow?: boolean;
}

export interface Client extends Calls {
  /** Gives each entry of the log once, in order, also across broken connections. `false` from `onEntry` ends the reading. */
  events(options: EventsOptions, onEntry: (entry: Entry) => unknown): Promise<void>;
  /** Ends the connections, and what is under way. */
  close(): void;
}

export type ConnectOptions =
  /** A context of the `aether` command; by default the one that the command would use. */
  | { readonly context?: string; readonly endpoints?: readonly string[] }
  /** The path of a file that `aether operator add` wrote. */
  | { readonly accessFile: string; readonly endpoints?: readonly string[] }
  /** PEM texts. */
  | { readonly ca: string; readonly certificate: string; readonly key: string; readonly endpoints: readonly string[] };

export interface AetherError extends Error {
  /** Null when the fault is on this computer, such as a missing file. */
  readonly reason: Reason | null;
  /** What to do next. */
  readonly hint: string;
}

export type Connect = (options?: ConnectOptions) => Promise<Client>;
export type IsAetherError = (error: unknown) => error is AetherError;

/** Reads page after page of a list. `read` passes `after` on in its query. */
export type Pages = <Page extends { readonly next?: string }>(
  read: (after: string | undefined) => Promise<Page>,
) => AsyncGenerator<Page>;

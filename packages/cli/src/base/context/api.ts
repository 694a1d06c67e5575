/** The cluster's HTTP API, and the typed calls over it that the commands use and `@aether/cli/client` offers. */
import { randomUUID } from "node:crypto";
import { clientRoutes } from "@aether/core/internal/api/client-routes";
import { fillPath } from "@aether/core/internal/kernel/route";
import type * as shapes from "@aether/core/internal/kernel/route-shapes";
import type { LinesCall } from "@aether/node/internal/cluster/client/feed-reader";
import type { Answer, Calls, RequestOptions } from "./client-types.ts";

export interface CallOptions extends RequestOptions {
  readonly body?: unknown;
}

export interface LinesOptions extends Omit<LinesCall, "onLine"> {
  /** Each line once, ascending. False ends the reading; a promise holds back the next line. */
  readonly onLine: (line: EntryAnswer) => boolean | Promise<boolean>;
}

/**
 * One cluster, over one or several of its members. Every method throws a Failure: a refusal of the server with its reason's exit
 * code, "not ready" when no endpoint answers.
 */
export interface Api {
  call<A>(method: "GET" | "PUT" | "POST" | "DELETE", path: string, options?: CallOptions): Promise<A>;
  /** An answer that may be large, as it comes; rejects with an Error when it breaks off. */
  bytes(path: string, options?: Pick<CallOptions, "timeoutMs">): Promise<AsyncIterable<Uint8Array>>;
  /** Resolves when the server has ended the answer or onLine had enough. */
  lines(options: LinesOptions): Promise<void>;
  close(): void;
}

type Query = Readonly<Record<string, string | number | undefined>>;
type Method = Parameters<Api["call"]>[0];

export function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).flatMap(([key, value]): [string, string][] =>
    value === undefined ? [] : [[key, String(value)]],
  );
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given).toString()}`;
}

/** With a new idempotency key: one request, however often the connection breaks and whichever member is asked again. */
export const once = <const O extends object = object>(options?: O) => ({ ...(options as O), idempotencyKey: randomUUID() });

function bindCall(api: Pick<Api, "call">, line: string) {
  const [method, template] = line.split(" ") as [Method, string];
  return (...request: unknown[]) => {
    const path = fillPath(template, () => encodeURIComponent(String(request.shift())));
    const { query = {}, ...options } = (request[0] ?? {}) as CallOptions & { readonly query?: Query };
    return api.call(method, withQuery(path, query), options);
  };
}

/** Binding all routes takes longer than a request on loopback, and a plan makes thousands. */
const clients = new WeakMap<Pick<Api, "call">, Calls>();

/** An answer has the type that this release gives it, and is not checked: members of the previous release leave newer fields out. */
export function clientOf(api: Pick<Api, "call">): Calls {
  return clients.getOrInsertComputed(api, () => bindCalls(api));
}

function bindCalls(api: Pick<Api, "call">): Calls {
  const groups = Object.entries(clientRoutes).map(([group, lines]) => {
    const calls = Object.entries<string>(lines).filter(([, line]) => !line.startsWith("STREAM"));
    return [group, Object.fromEntries(calls.map(([key, line]) => [key, bindCall(api, line)]))];
  });
  return Object.fromEntries(groups) as Calls;
}

export type MemberAnswer = Answer<"health", "member">;
export type ClusterAnswer = Answer<"cluster", "get">;
export type NodeAnswer = NodesAnswer["nodes"][number];
export type NodesAnswer = Answer<"nodes", "list">;
export type SettingAnswer = Answer<"settings", "get">;
export type SettingsAnswer = Answer<"settings", "list">;
export type CloudInstancesAnswer = Answer<"instances", "list">;
export type CloudInstanceAnswer = CloudInstancesAnswer["instances"][number];
export type OperatorAnswer = OperatorsAnswer["operators"][number];
export type OperatorsAnswer = Answer<"operators", "list">;
export type Written = (typeof shapes.Written)["Type"];
export type SettingWritten = Answer<"settings", "put">;
export type AuditAnswer = Answer<"log", "audit">;

export type BackupsAnswer = Answer<"backups", "list">;
export type BackupAnswer = Answer<"backups", "show">;
export type BackupTaken = Answer<"backups", "trigger">;
export type BackupPlan = Answer<"backups", "diff">;
export type RestorePlan = Answer<"backups", "plan">;
export type RestoreAnswer = Answer<"backups", "restore">;
export type VerifyAnswer = Answer<"backups", "verify">;

/** Entries with their events as events: type, v, id, and the fields of the type. */
export type EntryAnswer = HistoryAnswer["entries"][number];
export type HistoryAnswer = Answer<"log", "history">;

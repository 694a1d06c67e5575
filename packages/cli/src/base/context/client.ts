/** The typed calls over an {@link Api}: what the commands use, and what `@aether/cli/client` offers. */
import { randomUUID } from "node:crypto";
import { clientRoutes } from "@aether/core/internal/api/client-routes";
import { fillPath } from "@aether/core/internal/kernel/route";
import type { Api, CallOptions } from "./api.ts";
import type { Calls } from "./client-types.ts";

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

/** An answer has the type that this release gives it, and is not checked: members of older releases leave newer fields out. */
export function clientOf(api: Pick<Api, "call">): Calls {
  const groups = Object.entries(clientRoutes).map(([group, lines]) => {
    const calls = Object.entries<string>(lines).filter(([, line]) => !line.startsWith("STREAM"));
    return [group, Object.fromEntries(calls.map(([key, line]) => [key, bindCall(api, line)]))];
  });
  return Object.fromEntries(groups) as Calls;
}

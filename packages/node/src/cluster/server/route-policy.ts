/** Role × route, default deny. The table is the routes' own declarations. */
import { allRoutes } from "@aether/core/internal/api/routes";
import type { Role } from "@aether/core/internal/kernel/event";
import { pathPattern, type RoutePolicy } from "@aether/core/internal/kernel/route";

export interface Matched {
  readonly route: RoutePolicy;
}

export type Verdict =
  | ({ readonly kind: "open" } & Matched)
  | ({ readonly kind: "forbidden" } & Matched)
  | { readonly kind: "noSuchPath" }
  | { readonly kind: "noSuchMethod"; readonly allowed: readonly string[] };

/** `prefix` is the path up to its first parameter. V8 compiles a pattern at its first use, so most are never compiled. */
const compiled = allRoutes.map((route) => ({ route, prefix: route.path.split("{")[0] ?? "", pattern: pathPattern(route.path) }));

export const isOpenTo = (route: RoutePolicy, role: Role, tenant: string | undefined): boolean =>
  route.roles.includes(role) && (tenant === undefined || route.tenants !== undefined);

/** `path` is the request's path without its query. HEAD counts as GET. `tenant` is the caller's. */
export function authorize(role: Role, method: string, path: string, tenant?: string): Verdict {
  const asked = method === "HEAD" ? "GET" : method;
  const here = compiled.filter(({ prefix, pattern }) => path.startsWith(prefix) && pattern.test(path)).map(({ route }) => route);
  const route = here.find((one) => one.method === asked);
  if (route !== undefined) return { kind: isOpenTo(route, role, tenant) ? "open" : "forbidden", route };
  return here.length === 0 ? { kind: "noSuchPath" } : { kind: "noSuchMethod", allowed: here.map((one) => one.method) };
}

/** The committed texts that derive from the routes. routes.test.ts writes and checks them. */
import type { Route, RouteGroup } from "../kernel/route.ts";

/** The source of client-routes.ts. `typeOf` gives the TypeScript type of a group's declaration. */
export const clientRoutesSource = (groups: readonly RouteGroup[], typeOf: (group: string) => string): string =>
  [
    "/**",
    " * The routes for clients that cannot wait for the schemas to load. STREAM: the answer is not one JSON document.",
    " * Made from the routes by routes.test.ts with AETHER_WRITE_DOCS=1; do not edit.",
    " */",
    "export const clientRoutes = {",
    ...groups.flatMap(({ name, routes }) => [
      `  ${name}: {`,
      ...Object.entries(routes).map(([key, route]) => `    ${key}: "${isCall(route) ? route.method : "STREAM"} ${route.path}",`),
      "  },",
    ]),
    "} as const;",
    "",
    "export interface DeclaredGroups {",
    ...groups.map(({ name }) => `  ${name}: ${typeOf(name)};`),
    "}",
    "",
  ].join("\n");

/** Whether the route answers with one JSON document, and so is an operation of the client. */
export const isCall = ({ raw, success }: Route): boolean =>
  success !== undefined && (raw ?? "application/json") === "application/json";

/** The table in docs/reference/http-api.md. It names a route's roles only where they are not the usual ones of its method. */
export const routeTable = (routes: readonly Route[]): string =>
  ["| route | what |", "|---|---|", ...routes.map(routeRow)].join("\n");

function routeRow({ method, path, roles, raw, always, summary }: Route): string {
  const verb = raw === "websocket" ? "WS" : method;
  const usualRoles = verb === "GET" ? "member, operator, viewer" : "operator";
  const ownRoles = roles.join(", ");
  const notes = `${ownRoles === usualRoles ? "" : ` (roles: ${ownRoles})`}${always === true ? " (always)" : ""}`;
  return `| \`${verb} ${path}\` | ${summary}${notes} |`;
}

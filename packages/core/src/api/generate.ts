/** The committed texts that derive from the routes. routes.test.ts writes and checks them. */
import { fillPath, type Route, type RouteGroup } from "../kernel/route.ts";

/** The source of client-paths.ts. */
export const clientPathsSource = (groups: readonly RouteGroup[]): string =>
  [
    "/**",
    " * The path of each route, for clients that cannot wait for the schemas to load.",
    " * Made from the routes by routes.test.ts with AETHER_WRITE_DOCS=1; do not edit.",
    " */",
    "const encode = encodeURIComponent;",
    "",
    "export const apiPaths = {",
    ...groups.flatMap(({ name, routes }) => [
      `  ${name}: {`,
      ...Object.entries(routes).map(([key, { path }]) => `    ${key}: ${pathSource(path)},`),
      "  },",
    ]),
    "} as const;",
    "",
  ].join("\n");

function pathSource(path: string): string {
  const parameters: string[] = [];
  const template = fillPath(path, (name) => {
    parameters.push(`${name}: string`);
    return `\${encode(${name})}`;
  });
  return parameters.length === 0 ? `"${path}"` : `(${parameters.join(", ")}) => \`${template}\``;
}

/** The table in docs/reference/http-api.md. */
export const routeTable = (routes: readonly Route[]): string =>
  ["| route | roles | what |", "|---|---|---|", ...routes.map(routeRow)].join("\n");

const routeRow = ({ method, path, roles, raw, always, summary }: Route): string =>
  `| \`${raw === "websocket" ? "WS" : method} ${path}\` | ${roles.join(", ")} | ${summary}${always === true ? " (always)" : ""} |`;

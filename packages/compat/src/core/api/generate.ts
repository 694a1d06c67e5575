/** Clients now take their paths from a table, so nothing of ours makes this text. */
import { fillPath, type RouteGroup } from "@aether/core/internal/kernel/route";

export * from "@aether/core/internal/api/generate";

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

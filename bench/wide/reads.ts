/** Everything that a user can ask a cluster, from the declarations of commands, routes and views, so that nothing is forgotten. */
import type { CommandSpec } from "@aether/cli/internal/base/terminal/command";
import { allRoutes } from "@aether/core/internal/api/routes";
import * as SchemaAST from "effect/SchemaAST";
import { viewLines } from "../../packages/node/page/text/views.ts";

/** A command reads if its last word is one of these. */
const readingWords = new Set(
  "list show status history health why top logs export events rehearse alerts network version".split(" "),
);

/** What the cluster of scene.ts has, by the kind of name that an argument completes. */
const names: Readonly<Record<string, string>> = {
  node: "n1",
  app: "shop",
  workload: "db",
  volume: "db.0.data",
  secret: "secret-0",
};

/** Undefined for a command that changes something, or needs a thing that the cluster lacks. */
export function readingLineOf({ path, args, flags }: CommandSpec): string | undefined {
  if (!readingWords.has(path.at(-1) ?? "") || flags.some(({ required }) => required === true)) return undefined;
  const values = args.filter(({ optional }) => optional !== true).map(({ completion }) => names[String(completion)]);
  return values.every((value) => value !== undefined) ? [...path, ...values].join(" ") : undefined;
}

/** Streams have no end, and a route that needs a parameter is timed through its command. */
export const routePaths = allRoutes
  .filter(({ method, roles }) => method === "GET" && roles.includes("operator"))
  .filter(({ raw, path }) => raw !== "websocket" && raw !== "application/x-ndjson" && !path.includes("{"))
  .filter(({ query = {} }) => Object.values(query).every(({ ast }) => SchemaAST.isOptional(ast)))
  .map(({ path }) => path);

/** The overview, and the views of the navigation. */
export const viewNames = ["", ...[...viewLines].flatMap(([name, { group }]) => (group === undefined ? [] : name))];

const text = 'name = "suggested"\ncommand = ["sleep", "9999"]\n';

export const toolCalls: readonly (readonly [string, Record<string, string>])[] = [
  ["health", {}],
  ["list", { kind: "applications" }],
  ["show", { kind: "file", name: "application/app-0" }],
  ["why", { thing: "shop" }],
  ["logs", { name: "db" }],
  ["changes", { from: "1h" }],
  ["rehearse", {}],
  ["plan", { text }],
  ["propose", { text, reason: "bench" }],
];

/** Everything that a user can ask a cluster, from the declarations of commands and routes, so that nothing is forgotten. */
import { commands } from "@aether/cli/internal/commands";
import type { CommandSpec } from "@aether/cli/internal/base/terminal/command";
import { allRoutes } from "@aether/core/internal/api/routes";

/** A command reads if its last word is one of these. */
const readingWords = new Set(
  "list show status history health why top logs export events rehearse inventory alerts version".split(" "),
);

/** What the cluster of measure.ts has, by the kind of name that an argument completes. */
const names: Readonly<Record<string, string>> = {
  node: "n1",
  app: "app-0",
  workload: "db",
  volume: "db.0.data",
  secret: "secret-0",
};

/** Undefined for a command that changes something, or needs a thing that the cluster lacks. */
function wordsOf({ path, args, flags }: CommandSpec): readonly string[] | undefined {
  if (!readingWords.has(path.at(-1) ?? "") || flags.some(({ required }) => required === true)) return undefined;
  const values = args.filter(({ optional }) => optional !== true).map(({ completion }) => names[String(completion)]);
  return values.every((value) => value !== undefined) ? [...path, ...values] : undefined;
}

const visible = commands.filter(({ hidden }) => hidden !== true);
export const commandLines = visible.map(wordsOf).filter((words) => words !== undefined);
export const otherCommands = visible.filter((command) => wordsOf(command) === undefined).map(({ path }) => path.join(" "));

/** Streams have no end, and a route with a parameter is timed through its command. */
export const routePaths = allRoutes
  .filter(({ method, roles }) => method === "GET" && roles.includes("operator"))
  .filter(({ raw, path }) => raw !== "websocket" && raw !== "application/x-ndjson" && !path.includes("{"))
  .map(({ path }) => path);

export const toolCalls: readonly (readonly [string, Record<string, string>])[] = [
  ["health", {}],
  ["list", { kind: "applications" }],
  ["show", { kind: "file", name: "application/app-0" }],
  ["why", { thing: "app-0" }],
  ["logs", { name: "db" }],
  ["changes", { from: "10m" }],
  ["rehearse", {}],
];

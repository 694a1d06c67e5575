/**
 * `node bench/compose/run.ts FOLDER [NAME…]`: imports each Compose project below FOLDER, and compares its blueprint with what
 * `docker-compose config` says: images, commands, variables, ports, mounts, networks, dependencies, health checks and limits. No
 * image runs. Four changes count as equal: port 80 may become a route, a port that is bound to one address becomes private,
 * `/etc/localtime` and `/etc/timezone` are left out, and the entrances replace a proxy that reads labels.
 *
 * bench/results/compose-projects.tsv lists the projects of the recorded run, whose files are not in this repository. Each was
 * prepared as its instructions say, with env files of our own where it has no example. Supabase's bound files were placeholders.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { Failure } from "../../packages/cli/src/base/terminal/failure.ts";
import type { Invocation } from "../../packages/cli/src/base/terminal/command.ts";
import { usualNetwork } from "../../packages/node/src/delivery/compose/for-cluster.ts";
import { importProject } from "../../packages/cli/src/delivery/compose/load.ts";
import { hasOracle, printConfig } from "../../packages/cli/src/delivery/compose/testing/oracle.ts";
import { markdown } from "../markdown.ts";
import { compareProject, needsGrant, type ComposeConfig } from "./compare.ts";

const results = ["equal", "equal, with a grant", "differs", "refused"] as const;

interface Outcome {
  readonly name: string;
  readonly services: number;
  readonly result: (typeof results)[number];
  readonly details: readonly string[];
}

/** `sources.tsv` has a line for each project: its folder, repository, path there, Compose files, and commit. */
function listProjects(top: string): ReadonlyMap<string, readonly string[]> {
  const list = join(top, "sources.tsv");
  if (existsSync(list)) {
    const rows = readFileSync(list, "utf8").trim().split("\n");
    return new Map(rows.map((row) => row.split("\t")).map(([name = "", , , files = ""]) => [name, files.split(" ")]));
  }
  const folders = readdirSync(top, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  const mainFile = (name: string) => readdirSync(join(top, name)).find((file) => /^(?:docker-)?compose\.ya?ml$/.test(file));
  return new Map(folders.map(({ name }) => [name, [mainFile(name) ?? "compose.yaml"]]));
}

function tryProject(name: string, files: readonly string[]): Outcome {
  const env = { HOME: homedir() };
  const config = printConfig({ files, envFiles: [], profiles: [] }, env) as ComposeConfig;
  const services = Object.keys(config.services).length;
  const [file, ...overrides] = files;
  const call = { args: { file }, texts: (flag: string) => (flag === "override" ? overrides : []) } as unknown as Invocation;
  try {
    const imported = importProject(call, env, {}, undefined, undefined, usualNetwork);
    const details = compareProject(config, imported);
    if (details.length > 0) return { name, services, result: "differs", details };
    return { name, services, result: needsGrant(imported) ? "equal, with a grant" : "equal", details };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { name, services, result: "refused", details: error.message.split("\n").slice(1) };
  }
}

const [folder, ...chosen] = process.argv.slice(2);
if (folder === undefined) throw new Error("name a folder that has one folder for each Compose project");
if (!hasOracle) throw new Error("docker-compose is not installed: see scripts/tools/table.ts");
const outcomes = [...listProjects(folder)]
  .filter(([name]) => chosen.length === 0 || chosen.includes(name))
  .map(([name, files]) =>
    tryProject(
      name,
      files.map((file) => resolve(folder, name, file)),
    ),
  );
for (const { name, details } of outcomes) for (const detail of details) console.error(`${name}: ${detail}`);
console.log(
  markdown([["project", "services", "result"], ...outcomes.map(({ name, services, result }) => [name, services, result])]),
);
const counts = results.map((result) => [result, outcomes.filter((outcome) => outcome.result === result).length]);
console.log(`\n${markdown([["result", "projects"], ...counts, ["all", outcomes.length]])}`);
process.exitCode = outcomes.every(({ details }) => details.length === 0) ? 0 : 1;

/** `npm run walk`. */
import { once } from "node:events";
import { existsSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { exit } from "../../../base/terminal/failure.ts";
import { builtCommand, compileDaemon } from "../../../testing/built-command.ts";
import { releaseFixtures } from "../../../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../../../testing/releases.ts";
import { acts } from "./acts.ts";
import { listPossiblePairs, listUnvisited, episodeSteps } from "./generator.ts";
import { Progress } from "./progress.ts";
import { reduce, parseSteps } from "./reduce.ts";
import { openHostsSite, openLocalSite, walkObstacle } from "./site.ts";
import { allSteps, parseStep } from "./steps.ts";
import { Walk } from "./walk.ts";

const usage = `Usage: npm run walk -- [FLAGS]

Drives real clusters through commands in generated order, until every possible pair of acts is visited.
The same flags go on where the last run ended. Exit code 1: it has found a fault.
See docs/internals/testing/walk.md.

  --seed N        chooses the order (1)
  --minutes N     close the episodes after this time
  --episodes N    end after so many episodes
  --length N      generated steps in an episode (${episodeSteps})
  --clusters N    episodes side by side (1)
  --acts A,B      only these acts or moves
  --skip A,B      not these acts or moves
  --hosts         on the hosts lab, with containers; needs root
  --build BUILD   a release of fixtures/releases, or the path of an aether.js
  --folder PATH   for coverage and findings (below node_modules/.cache/aether-walk)
  --retry         forget the findings, and visit their pairs again
  --reduce N      shorten finding N, and print its commands
  --steps A,B     take exactly these steps
  --list          print the acts and their moves

Examples:
  npm run walk -- --seed 7 --minutes 10
  npm run walk -- --seed 7 --reduce 1
  npm run walk -- --build 0.7.0 --steps create:same@0,stop:worker@0,back-up-app:all@0`;

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const options = {
  seed: text,
  minutes: text,
  episodes: text,
  length: text,
  clusters: text,
  acts: text,
  skip: text,
  hosts: flag,
  build: text,
  folder: text,
  retry: flag,
  reduce: text,
  steps: text,
  list: flag,
  help: flag,
};
type Flags = ReturnType<typeof parseArgs<{ options: typeof options }>>["values"];

const print = (line: string): void => void process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const flags = parseArgs({ options }).values;
  if (flags.help || flags.list) {
    const rows = Object.entries(acts).map(([act, moves]) => `${act.padEnd(16)} ${Object.keys(moves).join(", ")}`);
    print(flags.help ? usage : rows.join("\n"));
    return exit.done;
  }
  const obstacle = walkObstacle() ?? (flags.hosts ? labObstacle() : null);
  if (obstacle !== null) throw new Error(`${obstacle}; npm run test:tools installs the programs`);
  const name = [flags.hosts ? "hosts" : "local", flags.build ?? "checkout", flags.seed ?? 1].join("-").replaceAll("/", "-");
  const progress = new Progress(resolve(flags.folder ?? join("node_modules/.cache/aether-walk", name)));
  if (flags.retry) progress.forgetFindings();
  const command = findCommand(flags.build, progress.folder);
  if (command === builtCommand) compileDaemon(join(command, "../aetherd.js"));
  const openSite = flags.hosts ? openHostsSite : openLocalSite;
  // A link can be pointed at a new build while the run goes on. Each episode keeps the build that it began with.
  const walk = new Walk(progress, () => openSite(realpathSync(command)), print);
  const possible = listPossiblePairs();
  // npm passes Ctrl-C on, so it comes twice. The second one must not end this process before its clusters.
  const endings = ["SIGINT", "SIGTERM"];
  for (const signal of endings) process.on(signal, () => undefined);
  try {
    await Promise.race([run(flags, walk, progress, possible), ...endings.map((signal) => once(process, signal))]);
  } finally {
    await walk.close();
  }

  print(`\n${progress.pairs.size} of ${possible.size} possible pairs are visited; findings: ${progress.findings.length}`);
  for (const [index, finding] of progress.findings.entries())
    print(`${index + 1}. ${finding.symptom}\n   ${progress.folderOf(finding)}\n   --steps ${finding.steps.join()}`);
  return progress.findings.length === 0 ? exit.done : exit.failed;
}

async function run(flags: Flags, walk: Walk, progress: Progress, possible: ReadonlySet<string>): Promise<void> {
  if (flags.reduce !== undefined) return reduceFinding(walk, progress, parseNumber(flags.reduce, 1));
  const otherSite = flags.hosts ? "local" : "hosts";
  if (flags.steps !== undefined) {
    const given = parseSteps(flags.steps.split(","));
    const unfit = given.find(({ move }) => move.site === otherSite);
    if (unfit !== undefined) throw new Error(`${unfit.name} runs only ${flags.hosts ? "without" : "with"} --hosts`);
    await walk.replay(given);
    return;
  }
  const skipped = flags.skip === undefined ? [] : selectSteps(flags.skip);
  const chosen = flags.acts === undefined ? allSteps : selectSteps(flags.acts);
  const steps = allSteps.filter((step) => chosen.includes(step) && !skipped.includes(step) && step.move.site !== otherSite);
  const deadline = performance.now() + parseNumber(flags.minutes, Infinity) * 60_000;
  const shouldEnd = (): boolean => performance.now() > deadline || listUnvisited(possible, progress).length === 0;
  const plan = { seed: parseNumber(flags.seed, 1), length: parseNumber(flags.length, episodeSteps), steps, shouldEnd };
  const lastEpisode = progress.episodes + parseNumber(flags.episodes, Infinity);
  const exploreToEnd = async (): Promise<void> => {
    // A fault in the opening, or a choice of few acts, can leave pairs that no episode reaches.
    for (let idleEpisodes = 0; idleEpisodes < 2 && progress.episodes < lastEpisode && !shouldEnd();) {
      const visited = progress.pairs.size;
      await walk.explore(plan);
      idleEpisodes = progress.pairs.size === visited ? idleEpisodes + 1 : 0;
    }
  };
  await Promise.all(Array.from({ length: parseNumber(flags.clusters, 1) }, exploreToEnd));
}

async function reduceFinding(walk: Walk, progress: Progress, number: number): Promise<void> {
  const finding = progress.findings[number - 1];
  if (finding === undefined)
    throw new Error(`${progress.folder} has no finding ${number}; give the flags of the run that found it`);
  await reduce(finding.steps.map(parseStep), async (steps) =>
    (await walk.replay(steps)).some(({ symptom }) => symptom === finding.symptom),
  );
  print(readFileSync(join(progress.folderOf(finding), "commands.sh"), "utf8"));
}

function findCommand(build: string | undefined, folder: string): string {
  if (build === undefined) return builtCommand;
  if (existsSync(build)) return resolve(build);
  const release = releaseFixtures.find(({ version, commit }) => build === version || build === commit);
  if (release === undefined) throw new Error(`${build} is neither a file nor a release of fixtures/releases`);
  rmSync(join(folder, "build"), { recursive: true, force: true });
  return installReleaseWithNode(release, join(folder, "build"));
}

const selectSteps = (names: string): typeof allSteps =>
  names.split(",").flatMap((wanted) => {
    const steps = allSteps.filter(({ act, name }) => wanted === act || wanted === name);
    if (steps.length === 0) throw new Error(`there is no act or move ${wanted}; see: npm run walk -- --list`);
    return steps;
  });

function parseNumber(given: string | undefined, otherwise: number): number {
  if (given === undefined) return otherwise;
  if (!(Number(given) > 0)) throw new Error(`${given} is no positive number; see: npm run walk -- --help`);
  return Number(given);
}

const code = await main().catch((error: unknown) => {
  process.stderr.write(`error: ${errorText(error)}\n`);
  return exit.usage;
});
// After Ctrl-C, checks may still wait for a cluster that is gone.
process.exit(code);

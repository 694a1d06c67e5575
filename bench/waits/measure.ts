/**
 * The parts `waits-…`: how long a person waits for everyday commands, from the command's start. Deployments and the upgrade use
 * the example of `aether init` on three local nodes, a process's start uses the clusters of the part `nomad`, and the bootstrap
 * uses three Debian machines in namespaces. All sides take turns in one run.
 */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { declineDefaults } from "../../packages/cli/src/testing/decline-defaults.ts";
import { hostsFile, operatorIn } from "../../packages/cli/src/testing/hosts-operator.ts";
import type { Operator, Running } from "../../packages/cli/src/testing/operator.ts";
import type * as Releases from "../../packages/cli/src/testing/releases.ts";
import { checkoutOf, commandOf, withOwnBuild, type Build } from "../builds.ts";
import { ExampleSite, memberRoles, visit } from "../example-site.ts";
import { fixed } from "../markdown.ts";
import { nomad, runStory, versionOf } from "../nomad/measure.ts";
import { report, type Stage } from "../stage.ts";
import { waitRows, type Sample, type WaitsData } from "./tables.ts";

/** What may become true while a command runs, by the name of its row. */
type Milestones = Readonly<Record<string, (running: Running) => boolean | Promise<boolean>>>;
type Time = Omit<Sample, "side">;

const pollMs = 20;
const milestoneMsMax = 120_000;

/** The bootstrap of three local nodes with agents and entrances. */
export function measureLocalWaits(stage: Stage): Promise<WaitsData> {
  return takeTurns(stage, withOwnBuild(stage.options.builds), ({ program }) => {
    const { operator } = new ExampleSite();
    stage.watch({ stop: () => operator.dispose() });
    operator.command = commandOf(program);
    // A user's daemons start without compiled code.
    operator.env["NODE_COMPILE_CACHE"] = "";
    return timeCommand(operator, ["cluster", "bootstrap", "--config", operator.file], waitRows.local, {
      [`${waitRows.local}, until it takes writes`]: (running) => running.stderr().includes("verify readiness"),
    });
  });
}

export function measureDeploymentWaits(stage: Stage): Promise<WaitsData> {
  return takeTurns(stage, withOwnBuild(stage.options.builds), async (build) => {
    const site = await startSite(stage, build);
    const milestonesOf = (title: string): Milestones => ({
      [`${title}, until visitors get it`]: async () => (await visit(site.entrances[0] ?? ""))?.startsWith("Hello") === true,
      [`${title}, until its URL is printed`]: (running) => (running.stderr() + running.stdout()).includes("http://"),
      [`${title}, until its instances are shown as ready`]: (running) => /2 of 2 ready|(?:to|has) 100%/.test(running.stderr()),
    });
    const timeRelease = (title: string, ...words: string[]) =>
      timeCommand(site.operator, words, `${title}, until the command ends`, milestonesOf(title));
    const first = await timeRelease("a first deployment", "deploy", site.blueprint);
    await site.release("Goodbye");
    return [...first, ...(await timeRelease("a rollback", "app", "rollback", "hello"))];
  });
}

export async function measureProcessWaits(stage: Stage): Promise<WaitsData> {
  const peers = existsSync(nomad) ? [{ name: `Nomad ${await versionOf(nomad, "--version")}`, program: nomad }] : [];
  if (peers.length === 0) report(`Aether is measured alone, because there is no ${nomad}`);
  const measured = await takeTurns(stage, [...withOwnBuild(stage.options.builds), ...peers], async ({ program }) => {
    const times = await runStory<readonly number[]>("starts", ["full", program]);
    return times.map((ms) => ({ row: waitRows.process, seconds: ms / 1_000 }));
  });
  return { ...measured, peers: peers.map(({ name }) => name) };
}

export function measureUpgradeWaits(stage: Stage): Promise<WaitsData> {
  return takeTurns(stage, withOwnBuild(stage.options.builds), async (build) => {
    const { operator, blueprint } = await startSite(stage, build);
    await operator.succeed("deploy", blueprint, "--wait");
    // The release that runs supervises an upgrade, so each build goes to a copy of itself with a later version.
    const releases = join(checkoutOf(build.program), "packages/cli/src/testing/releases.ts");
    const { makeTestBundle } = (await import(releases)) as typeof Releases;
    const { file } = await makeTestBundle(operator.folder, "99.0.0", { withNode: true });
    return timeCommand(operator, ["cluster", "upgrade", "--yes", "--to", file], waitRows.upgrade);
  });
}

export function measureHostWaits(stage: Stage): Promise<WaitsData> {
  const obstacle = labObstacle();
  if (obstacle !== null) throw new Error(`no lab on this computer: ${obstacle}`);
  const names = ["alpha", "beta", "gamma"];
  const entries = names.map((name) => `address = "${name}"\nlogin = "admin@${name}"`);
  return takeTurns(stage, withOwnBuild(stage.options.builds), async ({ program }) => {
    const lab = await HostsLab.open(names.map((name) => ({ name, engine: "podman" })));
    const operator = operatorIn(lab, "bench", 3, entries);
    const stop = async (): Promise<void> => {
      try {
        await operator.dispose();
      } finally {
        await lab.close();
      }
    };
    stage.watch({ stop });
    operator.command = commandOf(program);
    // A command sends its own Node to the hosts, and an earlier release does not install the library that today's Node needs.
    lab.wrap("operator-node", [join(checkoutOf(program), `node_modules/node-linux-${process.arch}/bin/node`)]);
    writeFileSync(
      operator.file,
      declineDefaults(`${hostsFile("bench", 3, entries)}\n${memberRoles}[network]\nmode = "enforcing"\n`),
    );
    return timeCommand(operator, ["cluster", "bootstrap", "--config", operator.file], waitRows.hosts);
  });
}

/** Each side has the machine to itself: what it has started is ended before the next turn. */
async function takeTurns(
  stage: Stage,
  sides: readonly Build[],
  measure: (side: Build) => Promise<readonly Time[]>,
): Promise<WaitsData> {
  const samples: Sample[] = [];
  for (let round = 1; round <= stage.options.rounds; round++) {
    for (const side of sides) {
      report(`round ${round}, ${side.name}`);
      const times = await measure(side);
      await stage.dispose();
      for (const { row, seconds } of times) report(`  ${row}: ${fixed(seconds, 2)} s`);
      samples.push(...times.map((time) => ({ ...time, side: side.name })));
    }
  }
  return { samples, peers: [] };
}

async function startSite(stage: Stage, { program }: Build): Promise<ExampleSite> {
  const site = new ExampleSite();
  stage.watch({ stop: () => site.operator.dispose() });
  site.operator.command = commandOf(program);
  await site.start();
  return site;
}

/** The time until each milestone, and until the command ends. Its progress is printed with the time of each line. */
async function timeCommand(
  operator: Operator,
  words: readonly string[],
  rowOfEnd: string,
  milestones: Milestones = {},
): Promise<readonly Time[]> {
  const beganAt = performance.now();
  const seconds = (): number => (performance.now() - beganAt) / 1_000;
  const running = operator.begin(words);
  running.process.stderr?.on("data", (text: Buffer) => report(`  ${fixed(seconds(), 1)} ${text.toString().trimEnd()}`));
  const reached = Object.entries(milestones).map(async ([row, isReached]) => {
    const signal = AbortSignal.timeout(milestoneMsMax);
    while (!(await isReached(running))) await sleep(pollMs, undefined, { signal });
    return { row, seconds: seconds() };
  });
  const ended = running.ended.then(({ code }) => {
    if (code !== 0) throw new Error(`aether ${words.join(" ")} ended with ${code}`);
    return { row: rowOfEnd, seconds: seconds() };
  });
  return Promise.all([...reached, ended]);
}

/**
 * `npm run bench -- plans [--rounds 5] [--build 0.8.0=FILE]`, after `npm run build`. Each build has a local cluster of one member with its
 * agent, and the builds alternate. It measures:
 * 1. for how long the leader answers nothing while 270 applications are planned, applied and taken up by the controllers;
 * 2. `aether diff` for 1,000 objects in 901 files, from the start of the command to its end.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connectContext } from "@aether/cli/internal/base/context/connection";
import { chooseContext, readContexts } from "@aether/cli/internal/base/context/contexts";
import { Operator } from "@aether/cli/internal/testing/operator";
import { commandOf, withOwnBuild } from "./builds.ts";
import { commitLine, machineLine } from "./machine.ts";
import { markdown, whole } from "./markdown.ts";
import { cpuMsWithEndedChildren, mainThreadMs } from "./process-costs.ts";
import { median } from "./statistics.ts";

const { values } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: "string", default: "5" }, build: { type: "string", multiple: true, default: [] } },
});
const builds = withOwnBuild(values.build.map((pair) => ({ name: pair.split("=")[0]!, program: pair.split("=")[1]! })));
const clusterFile = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n';
const operators = builds.map(({ program }, place) =>
  Object.assign(new Operator(`plans${place}`, clusterFile), { command: commandOf(program) }),
);
const keys = `command = ["sleep", "600"]\nmemory = "64MiB"\nenvironment = { LOG_LEVEL = "info" }\n`;
/** The controllers have taken up an apply after this long. */
const settleMs = 3_000;
/** By the figure's name, the samples of each build. */
const figures = new Map<string, number[][]>();

function record(figure: string, operator: Operator, ms: number): void {
  const samples = figures.getOrInsertComputed(figure, () => operators.map(() => []));
  samples[operators.indexOf(operator)]!.push(ms);
}

function writeFiles(folder: string, count: number, prefix: string, text: (name: string) => string): void {
  mkdirSync(folder, { recursive: true });
  for (let n = 0; n < count; n++) writeFileSync(join(folder, `${prefix}${n}.toml`), text(`${prefix}${n}`));
}

/** Nothing runs, so that the agent does not compete with what is measured. */
const blueprint = (name: string): string =>
  `name = "${name}"\n[[services]]\n${keys}instances = 0\nroutes = [{ host = "${name}.example.com" }]\n`;
const workload = `${keys}artifact = "app:1"\npool = "empty"\nports = [{}]\nhealth = { path = "/up" }\n`;
const tenants = Array.from({ length: 100 }, (_, n) => `[tenants.t${n}]\ninstances = 5\n`).join("");

const memberOf = (operator: Operator): number => operator.instances()[0]!.process!.pid;

/** A cheap read waits for the turn of the event loop that is under way. The leader's CPU time meanwhile is that turn's, on any computer. */
async function measureStall(operator: Operator): Promise<void> {
  const folder = join(operator.folder, "applications");
  writeFiles(folder, 270, "app-", blueprint);
  const connection = await connectContext(chooseContext(await readContexts(operator.home), undefined, undefined));
  const probe = () => connection.api.call("GET", "/v1/nodes/n1?consistency=stale");
  await probe();
  const member = memberOf(operator);
  const longest = { ms: 0, cpuMs: 0 };
  const applied = operator.succeed("apply", folder, "--detach").then(() => sleep(settleMs, true));
  do {
    const began = performance.now();
    const cpuMsBefore = mainThreadMs(member);
    await probe();
    longest.ms = Math.max(longest.ms, performance.now() - began);
    longest.cpuMs = Math.max(longest.cpuMs, mainThreadMs(member) - cpuMsBefore);
  } while (!(await Promise.race([applied, sleep(2, false)])));
  connection.close();
  record("apply of 270 applications: longest wait for the leader", operator, longest.ms);
  record("the same: most CPU of its event loop in one wait", operator, longest.cpuMs);
}

async function measureCommand(figure: string, operator: Operator, code: number, words: readonly string[]): Promise<void> {
  const cpuMs = (): number => cpuMsWithEndedChildren(process.pid) + cpuMsWithEndedChildren(memberOf(operator));
  const cpuMsBefore = cpuMs();
  const began = performance.now();
  const ended = await operator.begin(words, {}, operator.folder).ended;
  if (ended.code !== code) throw new Error(`aether ${words.join(" ")} ended with ${ended.code}: ${ended.stderr}`);
  record(figure, operator, performance.now() - began);
  record(`${figure}: CPU of command and member`, operator, cpuMs() - cpuMsBefore);
}

async function measureDiffs(figure: string, code: number): Promise<void> {
  for (let round = 0; round < Number(values.rounds); round++)
    for (const operator of operators)
      await measureCommand(figure, operator, code, ["diff", "live", "--owner", "bench", "--prune"]);
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  for (const operator of operators) {
    await operator.succeed("cluster", "bootstrap", operator.file);
    await operator.succeed("artifact", "upload", operator.file, "--name", "app", "--version", "1");
    const folder = join(operator.folder, "live");
    writeFiles(folder, 880, "workload-", () => workload);
    writeFiles(folder, 20, "shop-", blueprint);
    writeFiles(folder, 1, "tenants-", () => tenants);
  }
  await measureDiffs("plan of 1,000, all new", 6);
  for (const operator of operators) await measureStall(operator);
  for (const operator of operators)
    await measureCommand("apply of 1,000", operator, 0, ["apply", "live", "--owner", "bench", "--detach"]);
  await sleep(settleMs);
  await measureDiffs("plan of 1,000, none changed", 0);
  const rows = Array.from(figures, ([figure, samples]) => [figure, ...samples.map((each) => whole(median(each)))]);
  console.log(markdown([["ms", ...builds.map(({ name }) => name)], ...rows]));
} finally {
  for (const operator of operators) await operator.dispose();
}

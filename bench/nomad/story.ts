/** One story on one side, inside namespaces of its own: `story.ts STORY FOLDER quick|full [NOMAD|AETHERD]`. Prints its figures as JSON. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { builtDaemon, checkoutOf } from "../builds.ts";
import { aetherSide } from "./aether-side.ts";
import { nomadSide } from "./nomad-side.ts";
import { cpuMs, killNode, proportionalMiB, until } from "./processes.ts";
import { nodeNames, type Job, type Side } from "./side.ts";
import { stackSide } from "./stack-side.ts";
import type { DayFigures, IdleFigures, SeparateFigures } from "./tables.ts";

const stories = { day, separate, starts, whole: idle };
export type Story = keyof typeof stories;

const [story, folder, length, program = builtDaemon] = process.argv.slice(2) as [Story, string, "quick" | "full", string?];
const side = chooseSide();
/** V8 and Go both give memory back in the first two minutes, by collections that are no cost of idling. */
const settleMs = length === "quick" ? 5_000 : 130_000;
const idleMs = length === "quick" ? 5_000 : 30_000;
const loadedMs = 10_000;

function chooseSide(): Side {
  if (basename(program) !== "nomad") return aetherSide(folder, checkoutOf(program), story === "whole");
  return story === "whole" ? stackSide(folder, program) : nomadSide(folder, program);
}

/** Each process says that it runs, and where, with a line in the file of its `mark`. */
const jobOf = (name: string, replicas: number, mark = name): Job => ({
  name,
  replicas,
  script: `echo $NODE >>${join(folder, `started-${mark}`)}; exec sleep 3600`,
});

function started(mark: string): string[] {
  const file = join(folder, `started-${mark}`);
  return existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
}

/** Milliseconds from the beginning of `act` until `count` processes of `mark` have started. */
async function msUntil(mark: string, count: number, act: () => Promise<void> | void): Promise<number> {
  const began = performance.now();
  const waited = until(`${count} of ${mark}`, () => started(mark).length >= count, count === 1 ? 2 : 20);
  const [ms] = await Promise.all([waited.then(() => performance.now() - began), act()]);
  return ms;
}

const submitted = (job: Job, mark = job.name): Promise<number> => msUntil(mark, job.replicas, () => side.submit(job));

async function rounds(count: number, measure: (round: number) => Promise<number>): Promise<number[]> {
  const all: number[] = [];
  for (let round = 0; round < count; round++) {
    all.push(await measure(round));
    await sleep(500);
  }
  return all;
}

async function idle(): Promise<IdleFigures> {
  await sleep(settleMs);
  const cpuBefore = cpuMs();
  await sleep(idleMs);
  return { idlePercent: (100 * (cpuMs() - cpuBefore)) / idleMs, idleMiB: proportionalMiB() };
}

async function day(): Promise<DayFigures> {
  const { idlePercent, idleMiB } = await idle();
  const runMs = await rounds(5, (round) => submitted(jobOf(`single-${round}`, 1)));
  const listMs = await rounds(7, async () => {
    const began = performance.now();
    if (!(await side.list()).includes("single-4")) throw new Error("the list lacks a workload");
    return performance.now() - began;
  });
  const replicasMs = await submitted(jobOf("many", 100));
  await sleep(loadedMs);
  const loadedMiB = proportionalMiB();
  await submitted(jobOf("rolled", 5));
  await sleep(3_000);
  const updateMs = await submitted(jobOf("rolled", 5, "updated"), "updated");
  // The command asks the first node, so that one lives.
  const victim = nodeNames[2];
  const lost = started("many").filter((node) => node === victim).length;
  if (lost === 0) throw new Error(`nothing runs on ${victim}`);
  const deathMs = await msUntil("many", 100 + lost, () => killNode(victim));
  return { idlePercent, idleMiB, runMs, listMs, replicasMs, loadedMiB, updateMs, deathMs };
}

async function starts(): Promise<readonly number[]> {
  await sleep(3_000);
  return rounds(7, (round) => submitted(jobOf(`single-${round}`, 1)));
}

async function separate(): Promise<SeparateFigures> {
  const submit = (mark: string, count: number): Promise<number> =>
    msUntil(mark, count, () => side.submitAll(Array.from({ length: count }, (_, at) => jobOf(`${mark}-${at}`, 1, mark))));
  await sleep(3_000);
  const emptyMiB = proportionalMiB();
  const hundredMs = await submit("hundred", 100);
  const neededMiB = Math.round(10 * (proportionalMiB() - emptyMiB));
  const availableMiB = Number(/^MemAvailable:\s+(\d+)/m.exec(readFileSync("/proc/meminfo", "utf8"))?.[1]) / 1_024;
  return { hundredMs, thousand: neededMiB < availableMiB ? { ms: await submit("thousand", 1_000) } : { neededMiB } };
}

execFileSync("ip", ["link", "set", "lo", "up"]);
await side.start();
console.log(JSON.stringify(await stories[story]()));
process.exit(0);

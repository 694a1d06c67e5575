/**
 * `npm run bench -- soak --minutes 120`: three local nodes under deployments, jobs, sessions and visitors. It fails if a daemon grows in the
 * second half (verdict.ts), or if a command or a visit fails. The samples go to stderr as JSON.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { ExampleSite, visit } from "../example-site.ts";
import type { Inspector } from "../inspector.ts";
import { commitLine, machineLine } from "../machine.ts";
import { markdown, whole } from "../markdown.ts";
import { openInspector, sampleDaemon, type Daemon } from "./daemon.ts";
import { compareHalves, isExcessive, shortRetention, type Sample } from "./verdict.ts";

const { values } = parseArgs({ allowPositionals: true, options: { minutes: { type: "string", default: "120" } } });
const visitPauseMs = 250;
/** With a fixed pace, both halves do the same work, whatever else the machine does. */
const roundMs = 45_000;
/** A reading stops the daemon for a full collection, and on a busy machine that can cost a leader its office. */
const roundsPerSample = 3;
const roundsPerTerm = 4;
/** Longer than any member waits for a silent leader. */
const leaderPauseMs = 6_000;
/** One failed command should not cost the samples of two hours, but a broken cluster needs no more rounds. */
const failedRoundsMax = 5;

const site = new ExampleSite(shortRetention);
const { operator } = site;
const watched: { readonly daemon: Daemon; readonly inspector: Inspector; readonly samples: Sample[] }[] = [];
const counts = { rounds: 0, failedRounds: 0, visits: 0, failedVisits: 0 };
const formerLeaders = new Set<number>();
const ending = new AbortController();

async function soak(): Promise<void> {
  await site.start();
  await site.release("Hello");
  await operator.succeed("run", site.writeWorkload("minutely", 'type = "job"\nschedule = "* * * * *"\ncommand = "date"'));
  const daemons = [...listDaemons("member", "instances", "nodes"), ...listDaemons("agent", "agent-instances", "agents")];
  for (const daemon of daemons) watched.push({ daemon, inspector: await openInspector(daemon), samples: [] });
  const visitors = site.entrances.map(keepVisiting);
  const endsAt = performance.now() + Number(values.minutes) * 60_000;
  while (performance.now() < endsAt && !ending.signal.aborted && counts.failedRounds < failedRoundsMax) {
    counts.rounds += 1;
    const paced = sleep(roundMs, undefined, { signal: ending.signal }).catch(() => undefined);
    await runRound(counts.rounds).catch((error: Error) => {
      counts.failedRounds += 1;
      console.error(error.message);
    });
    await paced;
  }
  ending.abort();
  await Promise.all(visitors);
}

function listDaemons(role: string, registry: "instances" | "agent-instances", folder: string): readonly Daemon[] {
  const readPki = (file: string): string => readFileSync(join(operator.clusterFolder, "pki", file), "utf8");
  const tls = { ca: readPki("ca.pem"), certificate: readPki("operator.pem"), key: readPki("operator.key") };
  return operator.instances(registry).map(({ name, address, process: running }) => {
    if (running === null) throw new Error(`the ${role} ${name} does not run`);
    const api = role === "member" ? { address, tls } : null;
    return { name: `${role} ${name}`, pid: running.pid, folder: join(operator.clusterFolder, folder, name), api };
  });
}

async function runRound(round: number): Promise<void> {
  await site.release(`Hello ${round}`);
  await operator.succeed("run", site.writeWorkload("once", `type = "job"\ncommand = "echo ${round}"`));
  await operator.succeed("workload", "remove", "once", "--yes");
  await operator.succeed("exec", "hello", "--", "echo", "a session");
  await operator.succeed("logs", "hello");
  await operator.succeed("app", "status", "hello");
  if (round % roundsPerTerm === 0) await letAnotherLead();
  if (round % roundsPerSample !== 1) return;
  for (const { daemon, inspector, samples } of watched) {
    samples.push(await sampleDaemon(daemon, inspector));
    console.error(JSON.stringify({ ...counts, daemon: daemon.name, ...samples.at(-1) }));
  }
}

/** A member's first term loads and fills what only a leader uses. So each leads early, or a late election would look like a leak. */
async function letAnotherLead(): Promise<void> {
  const members = watched.flatMap(({ daemon }) => (daemon.api === null ? [] : daemon));
  const { leader } = await operator.json<{ leader: string }>("cluster", "status");
  const pid = members.find(({ name }) => name === `member ${leader}`)?.pid;
  if (pid === undefined) throw new Error("no member leads");
  console.error(JSON.stringify({ ...counts, leader }));
  formerLeaders.add(pid);
  if (formerLeaders.size === members.length) return;
  process.kill(pid, "SIGSTOP");
  await sleep(leaderPauseMs);
  process.kill(pid, "SIGCONT");
}

async function keepVisiting(url: string): Promise<void> {
  while (!ending.signal.aborted) {
    counts.visits += 1;
    if ((await visit(url)) === null) counts.failedVisits += 1;
    await sleep(visitPauseMs);
  }
}

/** Returns whether the soak has passed. */
function printVerdict(): boolean {
  const all = watched.flatMap(({ daemon, samples }) =>
    compareHalves(samples).map((growth) => ({ ...growth, title: `${daemon.name}: ${growth.measure}` })),
  );
  const shown = all.filter(({ measure, atHalf, atEnd }) => !measure.startsWith("data/") || atEnd > atHalf);
  const rows = shown.map(({ title, atHalf, atEnd, limit }) => [title, ...[atHalf, atEnd, limit].map(whole)]);
  console.log(markdown([["sizes in KiB", "at half time", "at the end", "limit"], ...rows]));
  console.log(`\n${counts.failedRounds} of ${counts.rounds} rounds and ${counts.failedVisits} of ${counts.visits} visits failed`);
  const grown = all.filter(isExcessive);
  for (const { title } of grown) console.log(`${title} has grown beyond its limit`);
  const hasPassed = grown.length + counts.failedRounds + counts.failedVisits === 0;
  console.log(`verdict: ${hasPassed ? "passed" : "failed"}`);
  return hasPassed;
}

console.log(`Commit ${commitLine()}, ${values.minutes} minutes. Machine: ${machineLine()}.\n`);
// The daemons would outlive this program, so a signal only ends the rounds.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => ending.abort(signal));
try {
  await soak();
} finally {
  ending.abort();
  for (const { inspector } of watched) inspector.close();
  await operator.dispose();
}
if (typeof ending.signal.reason === "string") throw new Error(`${ending.signal.reason} has ended the soak before its verdict`);
if (!printVerdict()) process.exit(1);

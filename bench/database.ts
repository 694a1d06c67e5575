/**
 * What a base backup and the copy of the log cost a database under pgbench. It runs an agent's jobs without a cluster, on Debian's
 * PostgreSQL, with a repository on the same disk. database-restore.ts measures the restore beside the same programs by hand.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { postgresql } from "@aether/node/internal/agent/storage/database/postgresql/engine";
import { DatabaseNode } from "@aether/node/internal/agent/storage/database/testing/database-node";

const usage = `node bench/database.ts [--gib 0.1] [--clients 4] [--seconds 60] [--rounds 3] [--in /var/tmp]

pgbench makes a database of --gib. Each of --rounds runs it for --seconds without and with the log's copy, and the last run lasts for a backup.
It needs room for twice the data and the log.`;

const { values } = parseArgs({
  options: {
    gib: { type: "string", default: "0.1" },
    clients: { type: "string", default: "4" },
    seconds: { type: "string", default: "60" },
    rounds: { type: "string", default: "3" },
    in: { type: "string", default: "/var/tmp" },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(usage);
  process.exit(0);
}

/** `stallMs`: the longest time in which no transaction has ended. */
interface Load {
  readonly perSecond: number;
  readonly stallMs: number;
}

/** The backup's flushes and the copy's rounds take turns, as in an agent. */
class BenchNode extends DatabaseNode {
  #turn = Promise.resolve<string | null>(null);

  override ship(...purpose: Parameters<DatabaseNode["ship"]>): Promise<string | null> {
    this.#turn = this.#turn.then(() => super.ship(...purpose));
    return this.#turn;
  }
}

const scalesInGib = 68;
const copyEveryMs = 20_000;
const runMs = Number(values.seconds) * 1_000;
const node = new BenchNode(mkdtempSync(join(values.in, "aether-database-")));

try {
  await node.start();
  await node.postgres.run("pgbench", "--initialize", "--quiet", `--scale=${Math.ceil(Number(values.gib) * scalesInGib)}`);
  const ratios: number[] = [];
  for (let round = 0; round < Number(values.rounds); round++) ratios.push(await measureCopy(round % 2 === 0));
  const median = ratios.toSorted((a, b) => a - b)[Math.floor(ratios.length / 2)];
  console.log(`throughput with the log's copy: ${median?.toFixed(2)} of that without, in the median round`);
  await measureBackup();
} finally {
  await node.close();
}

/** The order changes from round to round, because a database slows down as its tables age. */
async function measureCopy(copiesFirst: boolean): Promise<number> {
  const first = await (copiesFirst ? runWithCopy() : runWithoutCopy());
  const second = await (copiesFirst ? runWithoutCopy() : runWithCopy());
  const withCopy = copiesFirst ? first : second;
  const without = copiesFirst ? second : first;
  console.log(`without the copy: ${formatLoad(without)}; with it: ${formatLoad(withCopy)}`);
  return withCopy.perSecond / without.perSecond;
}

async function runWithoutCopy(): Promise<Load> {
  await postgresql.stopKeepingLog(node.postgres.server);
  return underLoad(() => sleep(runMs));
}

async function runWithCopy(): Promise<Load> {
  await node.ship("base-backup");
  return underLoad(() => whileCopying(sleep(runMs)));
}

async function measureBackup(): Promise<void> {
  const began = performance.now();
  const load = await underLoad(() => whileCopying(node.backUp()));
  console.log(`during a backup of ${((performance.now() - began) / 1_000).toFixed(1)} s: ${formatLoad(load)}`);
}

/** It ends with a round, so that all of the log is paid for. */
async function whileCopying(work: Promise<unknown>): Promise<void> {
  const ended = work.then(() => true);
  for (let isOver = false; !isOver;) {
    isOver = await Promise.race([ended, sleep(copyEveryMs, false, { ref: false })]);
    await node.ship();
  }
}

async function underLoad(work: () => Promise<unknown>): Promise<Load> {
  const { postgres } = node;
  await postgres.sql("checkpoint");
  const logging = ["--log", `--log-prefix=${join(postgres.home, "ends")}`];
  // pgbench ends with an error when it loses its clients, and writes its log out.
  const running = postgres
    .run("pgbench", "--no-vacuum", `--client=${values.clients}`, "--time=86400", ...logging)
    .catch(() => "");
  await sleep(1_000);
  const from = Date.now();
  let until = from;
  try {
    await work();
  } finally {
    until = Date.now();
    await postgres.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'pgbench'");
    await running;
  }
  const ends = takeEnds().filter((at) => from <= at && at <= until);
  const times = [from, ...ends, until];
  const stallMs = times.reduce((longest, at, place) => Math.max(longest, at - (times[place - 1] ?? at)), 0);
  return { perSecond: ends.length / ((until - from) / 1_000), stallMs };
}

/** The fifth and sixth field of a line are the seconds and microseconds of its transaction's end. */
function takeEnds(): readonly number[] {
  const { home } = node.postgres;
  const file = join(home, readdirSync(home).find((name) => name.startsWith("ends.")) ?? "ends");
  const lines = readFileSync(file, "utf8").trimEnd().split("\n");
  rmSync(file);
  return lines.map((line) => line.split(" ")).map((fields) => Number(fields[4]) * 1_000 + Number(fields[5]) / 1_000);
}

function formatLoad({ perSecond, stallMs }: Load): string {
  return `${perSecond.toFixed(0)} transactions a second, longest stall ${stallMs.toFixed(0)} ms`;
}

/**
 * `npm run soak -- --minutes M | --runs N`: run after run on all cores. The first that breaks a rule is made smaller, and
 * the command that runs it again is printed.
 */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { simulate } from "./simulation.ts";
import { writeBlock } from "./page.ts";
import type { RunOptions } from "./plan/plan.ts";
import { commandFor, shrink } from "./shrink.ts";
import { readCommit, machineLine, putRecord, readRecords, soakPage, soakRecords } from "./soak/record.ts";
import { chooseRunOptions, Soak } from "./soak/soak.ts";
import { runProgram } from "./program.ts";
import { checkRunFlags, givenFlags, runFlagOptions } from "./plan/run-flags.ts";

const usage = `usage: npm run soak -- [--minutes M] [--runs N]
                       [--mixed | --agents | --workloads | --fences | --deployments | --alerts | --machines |
                        --rollouts | --migrations | --replication | --flips | --network | --rehearsals | --failovers |
                        --clocks | --outages | --everything]
                       [--short] [--from SEED] [--cores N] [--keep-going] [--record FILE]
       npm run soak -- --page
  --minutes M    how long
  --runs N       how many; with --minutes, whichever is reached first
  --mixed        clusters that the previous release forms, and that are upgraded under the faults
  --agents       only runs with agents (default: every tenth seed from 100,000 on)
  --workloads    only runs with workloads (default: every tenth seed from 1,798,000,000,000 on)
  --fences       only runs in which nodes with singletons fall silent and are fenced
  --deployments  only runs in which an application is released
  --alerts       only runs in which alerts are judged and sent
  --machines     only runs in which bare machines are installed
  --rollouts     only runs in which hosts get new systems
  --replication  only runs in which DRBD volumes get more copies, and fail over
  --migrations   only runs in which running machines migrate
  --flips        only runs in which two hosts flip the mode of their bond
  --clocks       only runs in which members' clocks are wrong by up to a year
  --network      only runs in which tenants' workloads talk through the private network
  --rehearsals   only runs that rehearse a loss, and compare it with the real one
  --failovers    only runs in which a workload fails over without a fence
  --outages      only runs in which the members are away for minutes
  --everything   only runs with outages, workloads, fences, alerts, machines, backups and restores at once
  --short        with --everything: a small fleet and about a minute of faults
  --from SEED    the first seed (default: from the time of day, so that every soak tries other seeds)
  --cores N      runs at a time (default: all cores)
  --keep-going   do not end at the first broken run: list the seeds of all
  --record FILE  add what was simulated to this file (packages/sim/results/soak.json is the one that docs/evidence.md shows)
  --page         write the table of docs/evidence.md from packages/sim/results/soak.json
exit code: 0 every run was sound, 1 one was not, 2 usage. Ctrl-C ends it in order.
`;
/** How often the progress is printed. */
const tellMs = 30_000;
/** How often the record is written, so that a soak which is killed leaves most of its results. */
const recordMs = 60_000;

type Options = ReturnType<typeof parse>;

function parse() {
  const text = { type: "string" } as const;
  const flag = { type: "boolean", default: false } as const;
  const options = { minutes: text, runs: text, from: text, cores: text, record: text, "keep-going": flag, page: flag };
  const { values } = parseArgs({ options: { ...options, ...runFlagOptions } });
  const whole = (name: "runs" | "from" | "cores", least: number, most: number, otherwise: number): number => {
    const value = Number(values[name] ?? otherwise);
    if (value === otherwise || (Number.isSafeInteger(value) && value >= least && value <= most)) return value;
    throw new Error(`--${name} takes a whole number from ${least} to ${most}`);
  };
  checkRunFlags(values);
  const minutes = Number(values.minutes ?? Infinity);
  if (!(minutes > 0)) throw new Error("--minutes takes a number above 0");
  const runs = whole("runs", 1, 1e12, Infinity);
  if (minutes === Infinity && runs === Infinity && !values.page) throw new Error("say --minutes or --runs");
  return {
    page: values.page,
    ...givenFlags(values),
    minutes,
    runs,
    from: whole("from", 0, 1e15, Date.now()),
    cores: whole("cores", 1, 256, availableParallelism()),
    keepGoing: values["keep-going"],
    record: values.record,
  };
}

/** Runs the soak, and returns the exit code. */
async function runSoak(options: Options): Promise<number> {
  const { record, ...rest } = options;
  const print = (text: string): boolean => process.stdout.write(`${text}\n`);
  const onBroken = ({ seed, message }: { readonly seed: number; readonly message: string }): void => {
    print(`BROKEN seed ${seed}: ${message}\nlive it again: ${commandFor(chooseRunOptions(seed, options))}`);
  };
  const soak = new Soak({ ...rest, onBroken });
  const facts = { commit: readCommit(import.meta.dirname), machine: machineLine() };
  print(`from seed ${options.from}, ${options.cores} at a time, commit ${facts.commit}`);
  const write = (): Promise<void> => (record === undefined ? Promise.resolve() : putRecord(soak.record(facts), record));
  let writing = Promise.resolve();
  const telling = setInterval(() => print(soak.progress()), tellMs);
  const keep = (): void => {
    writing = writing.then(write);
  };
  const keeping = setInterval(keep, recordMs);
  const end = (): void => soak.end();
  process.once("SIGINT", end).once("SIGTERM", end);
  await soak.run();
  process.off("SIGINT", end).off("SIGTERM", end);
  clearInterval(telling);
  clearInterval(keeping);
  await writing;
  await write();
  const { counts } = soak.record(facts);
  print(
    Object.entries(counts)
      .map(([name, count]) => `${name.padEnd(24)} ${count}`)
      .join("\n"),
  );
  print(soak.progress());
  const [first] = soak.broken;
  if (first === undefined) {
    print("every run was sound");
    return 0;
  }
  if (!options.keepGoing) await printShrunk(chooseRunOptions(first.seed, options), print);
  return 1;
}

/** Repeats a broken run, shrinks it to a smaller one that still breaks, and prints the command for that. */
async function printShrunk(simulation: RunOptions, print: (text: string) => void): Promise<void> {
  print("making it smaller …");
  const broken = await simulate(simulation);
  if (broken.violation === null) return print("simulated again it is sound: the simulator itself is at fault");
  const least = await shrink(simulation, broken, simulate);
  print(`${least.report.violation?.message}\nlive it again: ${commandFor(least.options)}`);
}

async function main(options: Options): Promise<number> {
  if (!options.page) return runSoak(options);
  await writeBlock("soak", "npm run soak -- --page", soakPage(await readRecords(soakRecords)));
  return 0;
}

await runProgram(usage, parse, main);

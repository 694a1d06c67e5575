/** `npm run sim -- --seed N | --plan FILE [--timeline] [--for MS] [--without kind,kind]`: simulates one run and prints its report. */
import { parseArgs } from "node:util";
import { type Defect, defects, type FaultKind, faultKinds, type RunOptions } from "./plan/plan.ts";
import type { RunReport } from "./run-report.ts";
import { simulate } from "./simulation.ts";
import { readRegression, writeRegression } from "./regressions.ts";
import { readCommit } from "./soak/record.ts";
import { runProgram } from "./program.ts";
import { checkRunFlags, givenFlags, runFlagOptions } from "./plan/run-flags.ts";

const usage = `usage: npm run sim -- --seed N
                   [--mixed | --agents | --workloads | --fences | --deployments | --alerts | --machines |
                    --rollouts | --migrations | --replication | --flips | --network | --clocks | --outages | --everything]
                   [--short] [--timeline] [--for MS] [--without KIND,KIND]
                      [--defect NAME] [--pin FILE]
       npm run sim -- --plan FILE [--timeline] [--for MS]
  --seed N          which run to simulate: a whole number
  --mixed           the previous release forms the cluster, which is upgraded under the faults
  --agents          agents join, carry jobs and fail beside the members
  --workloads       agents bid for workloads and run them
  --fences          nodes with singletons fall silent and are fenced
  --deployments     an application is released through late proxies
  --alerts          alerts are judged and sent
  --machines        bare machines are installed, reinstalled and rescued
  --rollouts        hosts and members get good and bad systems, in waves
  --replication     DRBD volumes get more copies, and fail over
  --migrations      running machines with local volumes migrate
  --flips           two hosts flip the mode of their bond
  --clocks          members' clocks are wrong by up to a year
  --network         tenants' workloads talk through the private network
  --outages         routes, names and secrets go on while the members are away for minutes
  --everything      outages, workloads, fences, alerts, machines, backups and restores at once
  --short           with --everything: a small fleet and about a minute of faults
  --plan FILE       the run pinned in this file (packages/sim/regressions holds some)
  --pin FILE        write the run's plan to this new file if it is broken, to be simulated again when seeds have moved
  --found TEXT      with --pin: what was wrong, for the next reader
  --timeline        print what happened, in virtual seconds
  --for MS          length of the part with faults, in virtual milliseconds
  --without KINDS   leave out kinds of faults: ${faultKinds.join(" ")}
  --defect NAME     put a defect in, to see it found: ${defects.join(" ")}
exit code: 0 nothing was wrong, 1 a rule was broken, 2 usage
`;

interface Options {
  readonly simulation: RunOptions;
  readonly timeline: boolean;
  /** The file to which the plan of a broken run is written, with `found` as its description. */
  readonly pin: string | undefined;
  readonly found: string;
}

function parse(): Options {
  const { values } = parseArgs({
    options: {
      seed: { type: "string" },
      plan: { type: "string" },
      pin: { type: "string" },
      found: { type: "string", default: "" },
      timeline: { type: "boolean", default: false },
      ...runFlagOptions,
      for: { type: "string" },
      without: { type: "string", default: "" },
      defect: { type: "string" },
    },
  });
  const plan = values.plan === undefined ? undefined : readRegression(values.plan).plan;
  const seed = Number(values.seed ?? plan?.seed);
  const without = values.without.split(",").filter((kind) => kind !== "");
  const forMs = values.for === undefined ? undefined : Number(values.for);
  if ((values.seed === undefined) === (plan === undefined)) throw new Error("say --seed or --plan");
  checkRunFlags(values);
  if (!Number.isSafeInteger(seed) || seed < 0) throw new Error("--seed takes a whole number");
  if (forMs !== undefined && !(forMs >= 0)) throw new Error("--for takes milliseconds");
  for (const kind of without) if (!faultKinds.includes(kind as FaultKind)) throw new Error(`no fault is called ${kind}`);
  if (values.defect !== undefined && !defects.includes(values.defect as Defect))
    throw new Error(`no defect is called ${values.defect}`);
  const simulation = {
    seed,
    mixed: values.mixed,
    ...givenFlags(values),
    without: without as FaultKind[],
    ...(plan === undefined ? {} : { plan }),
    ...(forMs === undefined ? {} : { forMs }),
    ...(values.defect === undefined ? {} : { defect: values.defect as Defect }),
  };
  return { simulation, timeline: values.timeline, pin: values.pin, found: values.found };
}

function printReport({ seed, plan, violation, virtualMs, steps, trace, counts }: RunReport, tookMs: number): void {
  const { network, device, ...rest } = plan;
  const out = [`seed ${seed}: ${(virtualMs / 1000).toFixed(1)} s simulated in ${(tookMs / 1000).toFixed(1)} s, ${steps} steps`];
  out.push(`trace ${trace.toString(16)}`, `plan ${JSON.stringify(rest)}`, `network ${JSON.stringify(network)}`);
  out.push(`disk ${JSON.stringify(device)}`);
  out.push(
    Object.entries(counts)
      .map(([name, value]) => `${name} ${value}`)
      .join(", "),
  );
  out.push(violation === null ? "nothing was wrong" : `BROKEN ${violation.message}`);
  process.stdout.write(`${out.join("\n")}\n`);
}

async function main(options: Options): Promise<number> {
  const began = performance.now();
  const report = await simulate(options.simulation);
  if (options.timeline) process.stdout.write(`${report.timeline.join("\n")}\n`);
  printReport(report, performance.now() - began);
  if (report.violation === null) return 0;
  if (options.pin !== undefined) {
    const { plan, violation } = report;
    writeRegression(options.pin, { found: options.found, commit: readCommit(import.meta.dirname), rule: violation.rule, plan });
  }
  return 1;
}

await runProgram(usage, parse, main);

/** `npm run jitter`: counts the fences of a cluster whose hosts are all sound, under delays, losses, stalls and elections. */
import { parseArgs } from "node:util";
import { sumCounts } from "./counts.ts";
import { falseFencesOf, jitterPlan } from "./profiles/fencing/jitter-run.ts";
import { runProgram } from "./program.ts";
import { simulate } from "./simulation.ts";

const usage = `usage: npm run jitter -- [--hours H] [--stall S] [--from SEED] [--timeline]
  --hours H     virtual time, in runs of half an hour (default 10)
  --stall S     every stall of a box lasts so many seconds (default: 0.05 to 3)
  --from SEED   the first seed (default 1)
  --timeline    print what happened, in virtual seconds
exit code: 0 no box was switched off, 1 one was or a rule was broken, 2 usage
`;
const hourMs = 3_600_000;
const runMs = 1_800_000;

function parse() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({ options: { hours: text, stall: text, from: text, timeline: { type: "boolean" } } });
  const hours = Number(values.hours ?? 10);
  const from = Number(values.from ?? 1);
  const stallMs = values.stall === undefined ? undefined : 1_000 * Number(values.stall);
  if (!(hours > 0)) throw new Error("--hours takes a number above 0");
  if (stallMs !== undefined && !(stallMs > 0 && stallMs <= 120_000)) throw new Error("--stall takes seconds above 0, up to 120");
  if (!Number.isSafeInteger(from) || from < 0) throw new Error("--from takes a whole number");
  return { totalMs: hours * hourMs, from, stallMs, timeline: values.timeline === true };
}

const print = (line: string): boolean => process.stdout.write(`${line}\n`);

await runProgram(usage, parse, async ({ totalMs, from, stallMs, timeline }) => {
  let total: Readonly<Record<string, number>> = falseFencesOf({});
  print(["hours", ...Object.keys(total)].join("  "));
  for (let seed = from, doneMs = 0; doneMs < totalMs; seed++) {
    const report = await simulate({ seed, plan: jitterPlan(seed, Math.min(runMs, totalMs - doneMs), stallMs) });
    if (timeline) print(report.timeline.join("\n"));
    if (report.violation !== null) {
      print(`BROKEN seed ${seed}: ${report.violation.message}`);
      return 1;
    }
    total = sumCounts([total, falseFencesOf(report.counts)]);
    doneMs = doneMs + report.plan.forMs;
    const row = Object.entries<string | number>({ hours: (doneMs / hourMs).toFixed(1), ...total });
    print(row.map(([name, count]) => String(count).padStart(name.length)).join("  "));
  }
  return total["switched off"] === 0 ? 0 : 1;
});

/**
 * `npm run sim:scaling -- [--days 7] [--seeds 1,2] [--shapes daily]` replays a week of demand on the shipped rules, with a modelled vendor.
 * It compares their machine hours with hindsight, which knows the week and repacks at no cost, and with fixed thresholds of memory.
 */
import { parseArgs } from "node:util";
import { generateDemand, shapes } from "./demand.ts";
import { replay } from "./replay.ts";

const { values } = parseArgs({
  options: {
    days: { type: "string", default: "7" },
    seeds: { type: "string", default: "1" },
    shapes: { type: "string", default: Object.keys(shapes).join() },
    policies: { type: "string", default: "rule,thresholds" },
  },
});
const head = ["demand", "seed", "policy", "hours", "× hindsight", "mean wait", "longest wait", "machines", "failed launches"];
const counts = ["leader changes", "failed drains", "oscillations", "orphans"];
const print = (cells: readonly (string | number)[]) => process.stdout.write(`| ${cells.join(" | ")} |\n`);

print([...head, ...counts]);
print([...head, ...counts].map(() => "---"));
for (const shape of values.shapes.split(",")) {
  for (const seed of values.seeds.split(",").map(Number)) {
    const demand = generateDemand(shape, seed, Number(values.days) * 1_440);
    for (const policy of (["rule", "thresholds"] as const).filter((each) => values.policies.includes(each))) {
      const run = await replay(demand, seed, policy);
      const cost = [run.hours.toFixed(0), (run.hours / run.hindsightHours).toFixed(2)];
      const waits = [`${run.meanWaitS.toFixed(0)} s`, `${(run.longestWaitS / 60).toFixed(0)} min`];
      const faults = [run.failedLaunches, run.leaderChanges, run.failedDrains, run.oscillations, run.orphans];
      print([shape, seed, policy, ...cost, ...waits, run.machines, ...faults]);
    }
  }
}

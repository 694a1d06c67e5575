/** `npm run chaos -- --workloads`: round after round, and their verdict in docs/evidence.md. */
import { writeBlock } from "../../page.ts";
import { drawPlan } from "./plan.ts";
import { Round, type Report } from "./round.ts";

export interface WorkloadOptions {
  readonly minutes: number;
  readonly seed: number;
  /** Rounds at a time. */
  readonly clusters: number;
  readonly page: boolean;
}

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** Resolves with the exit code. */
export async function runWorkloadChaos(o: WorkloadOptions, command: string, commit: string): Promise<number> {
  const reports = new Array<Report>();
  const rounds = new Set<Round>();
  let next = o.seed;
  let until = performance.now() + o.minutes * 60_000;
  let isInterrupted = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.on(signal, () => {
      until = 0;
      isInterrupted = true;
      for (const round of rounds) round.interrupt();
    });
  const runRounds = async (): Promise<void> => {
    while (performance.now() < until) {
      const seed = next++;
      const began = performance.now();
      const round = new Round(drawPlan(seed));
      rounds.add(round);
      print(`seed ${seed} begins`);
      const report = await round.run().finally(() => rounds.delete(round));
      if (isInterrupted) return;
      reports.push(report);
      tell(seed, report, performance.now() - began);
      if (report.findings.length > 0) until = 0;
    }
  };
  await Promise.all(Array.from({ length: o.clusters }, runRounds));
  if (isInterrupted) return 130;
  const passed = reports.filter(({ findings }) => findings.length === 0).length;
  const summary = `${passed} of ${reports.length} rounds were sound`;
  if (o.page) await writeBlock("workload-chaos", command, `At commit ${commit.slice(0, 9)}, ${summary}.`);
  print(summary);
  return passed === reports.length ? 0 : 1;
}

function tell(seed: number, report: Report, tookMs: number): void {
  const { findings, kept } = report;
  const counts = formatCounts(report);
  print(`${kept === null ? "SOUND" : "BROKEN"} seed ${seed}, ${Math.round(tookMs / 1_000)} s; ${counts.join("; ")}`);
  for (const finding of findings) print(`BROKEN ${finding}`);
  if (kept !== null) print(`logs: ${kept}\nthe same faults again: npm run chaos -- --workloads --minutes 0.1 --seed ${seed}`);
}

/** One text for each group of counts. A count's key is "GROUP: NAME". */
function formatCounts({ counts }: Report): readonly string[] {
  const formatCount = (key: string): string => `${key.split(": ")[1]} ${counts[key]?.toLocaleString("en")}`;
  const groups = Map.groupBy(Object.keys(counts).toSorted(), (key) => key.split(": ")[0]);
  return Array.from(groups, ([group, keys]) => `${group}: ${keys.map(formatCount).join(", ")}`);
}

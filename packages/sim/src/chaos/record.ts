/** Reports the results of chaos runs: a line for each round, results/chaos.json, and the table in docs/evidence.md. */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { table, writeBlock } from "../page.ts";
import { machineLine } from "../soak/record.ts";
import type { RoundReport } from "./round.ts";

const recordFile = join(import.meta.dirname, "../../results/chaos.json");

const isInjectedFault = (name: string): boolean => name.startsWith("faults.") && name !== "faults.missed";

export function formatRound(r: RoundReport): string {
  const { seed, members, verdict, warmPerS, counts, tookMs } = r;
  const faults = Object.entries(counts).filter(([name]) => isInjectedFault(name));
  const happened = faults.map(([name, count]) => `${name.slice("faults.".length)} ${count}`).join(", ");
  const parts = [
    `${verdict.toUpperCase()} seed ${seed}, ${members} members, ${(tookMs / 1_000).toFixed(0)} s`,
    `${warmPerS.toFixed(0)} operations/s before, ${counts["clients.acknowledged"] ?? 0} acknowledged in all, ${counts["clients.open"] ?? 0} open`,
    happened,
    ...(verdict === "inconclusive" ? r.findings.map(({ rule, detail }) => `${rule}: ${detail}, see ${r.kept}`) : []),
  ];
  return parts.join("; ");
}

interface Totals {
  readonly members: number;
  readonly rounds: number;
  readonly sound: number;
  readonly inconclusive: number;
  readonly broken: number;
  readonly minutes: number;
  readonly counts: Readonly<Record<string, number>>;
}

/** Sums of all rounds with this many members. */
export function sumRounds(reports: readonly RoundReport[], members: number): Totals {
  const own = reports.filter((report) => report.members === members);
  const counts: Record<string, number> = {};
  for (const report of own) {
    for (const [name, count] of Object.entries(report.counts)) counts[name] = (counts[name] ?? 0) + count;
  }
  const verdicts = (verdict: RoundReport["verdict"]): number => own.filter((report) => report.verdict === verdict).length;
  return {
    members,
    rounds: own.length,
    sound: verdicts("sound"),
    inconclusive: verdicts("inconclusive"),
    broken: verdicts("broken"),
    minutes: Math.round(own.reduce((sum, { tookMs }) => sum + tookMs, 0) / 6_000) / 10,
    counts,
  };
}

const countFaults = ({ counts }: Totals): number =>
  Object.entries(counts)
    .filter(([name]) => isInjectedFault(name))
    .reduce((sum, [, count]) => sum + count, 0);

/** A column for each size of cluster. The record has the count of each kind of fault. */
export function renderTable(totals: readonly Totals[]): string {
  const row = (what: string, of: (t: Totals) => number): readonly (string | number)[] => [what, ...totals.map(of)];
  const rows = [
    row("rounds", ({ rounds }) => rounds),
    row("rounds that broke a rule", ({ broken }) => broken),
    row("rounds with too little load to tell", ({ inconclusive }) => inconclusive),
    row("faults injected", countFaults),
    row("operations acknowledged", ({ counts }) => counts["clients.acknowledged"] ?? 0),
  ];
  return table(["", ...totals.map(({ members }) => `${members} members`)], rows);
}

/** Writes the record and the page's table. `command` is what made it, `commit` what its daemons were built from. */
export async function writeRecord(reports: readonly RoundReport[], command: string, commit: string): Promise<void> {
  const sizes = [...new Set(reports.map(({ members }) => members))].toSorted((a, b) => a - b);
  const totals = sizes.map((members) => sumRounds(reports, members));
  const machine = machineLine();
  const rounds = reports.map(({ seed, members, verdict, warmPerS, findings }) => ({
    seed,
    members,
    verdict,
    warmPerS,
    findings,
  }));
  await mkdir(dirname(recordFile), { recursive: true });
  await writeFile(
    recordFile,
    `${JSON.stringify({ command, made: new Date().toISOString(), commit, machine, totals, rounds }, null, 2)}\n`,
  );
  await writeBlock("chaos", command, renderTable(totals));
}

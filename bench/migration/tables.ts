/** The figures of live migrations as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown } from "../markdown.ts";
import { highest, median } from "../statistics.ts";

export interface Move {
  readonly totalMs: number;
  readonly pauseMs: number;
}

export interface MigrationData {
  readonly qemu: string;
  /** What the guest has written to its memory, and to its disk. */
  readonly memoryMiB: number;
  readonly diskMiB: number;
  readonly ours: Move[];
  readonly byHand: Move[];
  /** The highest resident memory of either agent, with an empty disk and with the written one. */
  readonly agentMiB: { readonly empty: number; readonly full: number };
}

export function migrationBlock({ qemu, memoryMiB, diskMiB, ours, byHand, agentMiB }: MigrationData): string {
  const total = (moves: readonly Move[]): number => median(moves.map(({ totalMs }) => totalMs));
  const pauses = (moves: readonly Move[]): readonly number[] => moves.map(({ pauseMs }) => pauseMs);
  const headlines = [
    headline(`${memoryMiB} MiB of memory and ${diskMiB} MiB of disk, beside QMP by hand`, total(ours) / total(byHand), "×"),
    headline("median pause", median(pauses(ours)), " ms"),
    headline("worst pause", highest(pauses(ours)), " ms"),
    headline("an agent's memory, beside that with an empty disk", agentMiB.full / agentMiB.empty, "×"),
  ];
  const row = (name: string, moves: readonly Move[]) => [
    name,
    moves.length,
    fixed(total(moves) / 1_000, 2),
    fixed(median(pauses(moves)), 0),
    fixed(highest(pauses(moves)), 0),
  ];
  const head = ["", "rounds", "total, s", "median pause, ms", "worst pause, ms"];
  return [
    headlinesTable(headlines),
    markdown([head, row("`aether workload migrate`", ours), row(`QEMU ${qemu} by hand`, byHand)]),
    `An agent took at most ${fixed(agentMiB.empty, 0)} MiB with an empty disk, and ${fixed(agentMiB.full, 0)} MiB with the written one.`,
  ].join("\n\n");
}

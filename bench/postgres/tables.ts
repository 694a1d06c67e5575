/** The figures of PostgreSQL's failovers as markdown. Pure. */
import { atMost, targetsTable } from "../goals.ts";
import { fixed, whole } from "../markdown.ts";

/** The times are those between the old primary's last acknowledged write and the new primary's first. */
export interface PostgresData {
  readonly moveMs: readonly number[];
  readonly deathMs: readonly number[];
  readonly acknowledged: number;
  readonly missing: number;
}

export function postgresBlock({ moveMs, deathMs, acknowledged, missing }: PostgresData): string {
  const seconds = (all: readonly number[]): string => all.map((ms) => fixed(ms / 1_000, 1)).join(", ");
  return [
    targetsTable([
      atMost("no writes after the death of the primary's node, worst", Math.max(...deathMs) / 1_000, 15, " s"),
      atMost("no writes in a planned move, worst", Math.max(...moveMs) / 1_000, 3, " s"),
      atMost(`lost of ${whole(acknowledged)} acknowledged writes`, missing, 0, ""),
    ]),
    `Each death, in seconds: ${seconds(deathMs)}. Each move: ${seconds(moveMs)}.`,
  ].join("\n\n");
}

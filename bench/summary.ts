/** The summary of the log's benchmarks beside etcd. Pure: from results alone, so that no hand writes a figure. */
import { headline, headlinesTable, type Headline } from "./headline.ts";
import type { Results, Saved } from "./results.ts";
import { highest, median, sum } from "./statistics.ts";
import { whole } from "./markdown.ts";
import { figure } from "./table.ts";

export type Measured = { readonly [P in keyof Results]?: Saved<Results[P]> | undefined };

export const summaryBlock = (measured: Measured): string =>
  [
    headlinesTable(ratesBesideEtcd(measured), "rates beside etcd's: above 1×, Aether is ahead"),
    headlinesTable(
      [...costsUnderLoad(measured), ...costsOfRecovery(measured)],
      "times and memory beside etcd's: below 1×, Aether is ahead",
    ),
  ].join("\n\n");

const loaded = [64, 256, 1_000];

/** A figure of the named side through etcd's. NaN when one of the two was not measured. */
function against(data: Results["commits"] | undefined, name: string, inFlight: number, key: "perSecond" | "p50" | "p99"): number {
  const of = (side: string): number =>
    figure(
      data?.sides.find((each) => each.name === side),
      inFlight,
      key,
    );
  return of(name) / of("etcd");
}

function pair<S extends { readonly name: string }>(sides: readonly S[] | undefined, of: (side: S) => number): number {
  const value = (name: string): number => {
    const side = sides?.find((each) => each.name === name);
    return side === undefined ? Number.NaN : of(side);
  };
  return value("aether") / value("etcd");
}

function ratesBesideEtcd({ commits, reads }: Measured): Headline[] {
  const writeRate = (inFlight: number): number => against(commits?.data, "aether", inFlight, "perSecond");
  const readRate = (side: string): number => against(reads?.data, side, 256, "perSecond");
  return [
    headline("committed writes/s at 64, 256 and 1,000 in flight", loaded.map(writeRate), "×"),
    headline("one writer at a time: writes/s", writeRate(1), "×"),
    headline(
      "linearizable reads/s at 256 in flight, one request a message on both sides",
      readRate("aether, one a message"),
      "×",
    ),
    headline("linearizable reads/s, batched by the client", readRate("aether"), "×"),
  ];
}

function costsUnderLoad({ commits, memory }: Measured): Headline[] {
  const p99 = loaded.map((inFlight) => against(commits?.data, "aether", inFlight, "p99"));
  const largest = pair(commits?.data.sides, ({ residentMiB }) => highest(residentMiB));
  const mean = pair(memory?.data.sides, ({ settled }) => sum(settled) / settled.length);
  const held = `${whole(memory?.data.events ?? 1_000_000)} events over ${whole(memory?.data.rows ?? 100_000)} rows`;
  return [
    headline("p99 of writes at 64, 256 and 1,000 in flight", p99, "×"),
    headline("the largest member's memory after that load", largest, "×"),
    headline("one writer at a time: p50", against(commits?.data, "aether", 1, "p50"), "×"),
    headline(`resident memory per member after ${held}`, mean, "×"),
  ];
}

function costsOfRecovery({ failover, restart, restore }: Measured): Headline[] {
  const firstCommit = pair(failover?.data.sides, ({ ms }) => median(ms));
  const firstVote = pair(restart?.data.sides, ({ consensusMs }) => median(consensusMs));
  const firstRead = pair(restart?.data.sides, ({ servesMs }) => median(servesMs));
  const restored = restore?.data.etcd ? median(restore.data.aether.restoreMs) / median(restore.data.etcd.servesMs) : undefined;
  return [
    headline("SIGKILL of the leader → first new commit, median", firstCommit, "×"),
    headline(`restart with ${whole(restart?.data.events ?? 1_000_000)} entries behind → could vote`, firstVote, "×"),
    headline("the same → first linearizable read through it", firstRead, "×"),
    headline(`restore of ${whole(restore?.data.rows ?? 100_000)} rows into an empty cluster`, restored, "×"),
  ];
}

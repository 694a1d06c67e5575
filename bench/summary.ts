/** The summary of the log's benchmarks, beside etcd and by themselves. Pure: from results alone, so that no hand writes a figure. */
import { headline, headlinesTable, type Headline } from "./headline.ts";
import type { GrowthPoint, Results, Saved } from "./results.ts";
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
    headlinesTable([...overTime(measured), ...ofBackups(measured), ...ofClouds(measured)], "growth, backups and clouds"),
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

/** Rate and p99 of points that differ in one thing only: each against the first with as many rows, or the one with fewer. */
export function growthRatios(points: readonly GrowthPoint[]): { entries: Ratio[]; rows: Ratio[] } {
  const ratio = (from: GrowthPoint, to: GrowthPoint): Ratio => ({
    rate: median(to.perSecond) / median(from.perSecond),
    p99: median(to.p99) / median(from.p99),
  });
  const entries: Ratio[] = [];
  const rows: Ratio[] = [];
  for (const [at, point] of points.entries()) {
    const first = points.find((each) => each.rows === point.rows);
    const before = points[at - 1];
    if (first !== undefined && first !== point) entries.push(ratio(first, point));
    else if (before !== undefined) rows.push(ratio(before, point));
  }
  return { entries, rows };
}
interface Ratio {
  readonly rate: number;
  readonly p99: number;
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

function overTime({ growth, snapshot, replay }: Measured): Headline[] {
  const ofGrowth = Object.entries(growthRatios(growth?.data.points ?? [])).flatMap(([what, steps]) => {
    const rates = steps.map(({ rate }) => rate);
    const latencies = steps.map(({ p99 }) => p99);
    return [
      headline(`writes/s with more ${what}, against fewer`, rates, "×"),
      headline(`p99 with more ${what}, against fewer`, latencies, "×"),
    ];
  });
  const sent = snapshot?.data;
  // A member that never catches up has not been sent the snapshot at any price.
  const slowdown = sent?.caughtUp ? sent.during.p99 / Math.min(sent.healthy.p99, sent.down.p99) : undefined;
  const rows = whole(sent?.rows ?? 1_000_000);
  return [
    ...ofGrowth,
    headline(`others' p99 while a member is sent a snapshot of ${rows} rows, against the best p99 before`, slowdown, "×"),
    headline("events replayed a second, on one core", replay?.data.perSecond ?? undefined),
  ];
}

function ofBackups({ backup }: Measured): Headline[] {
  if (backup === undefined) return [headline("backups", undefined)];
  const { rows, changes, first, incremental, repository, commits } = backup.data;
  const [few, all] = incremental;
  const besideGit = median(first.pacedMs) / median(first.fastImportMs);
  const size = repository.bytes / repository.gcBytes;
  return [
    headline(`time of the first backup of ${whole(rows)} rows of about 600 B, against git fast-import`, besideGit, "×"),
    headline(`ms for an incremental backup, ${whole(changes)} changed of ${whole(rows)}`, all && median(all.ms)),
    headline("the same against a tenth of the rows", few && all && median(all.ms) / median(few.ms), "×"),
    headline(`repository after ${whole(repository.backups)} incremental backups, against its size after git gc`, size, "×"),
    headline("p99 of commits while a full backup runs, against without", commits.during.p99 / commits.without.p99, "×"),
  ];
}

function ofClouds({ clouds }: Measured): Headline[] {
  const all = clouds?.data.vendors ?? [];
  const chains = all.map(({ together, alone }) => together.runningMs / alone.runningMs);
  const listings = all.map(({ pageSize, looks: each }) =>
    highest(each.map(({ machines, calls }) => calls / Math.ceil(machines / pageSize))),
  );
  const names = all.map(({ name }) => name).join(", ");
  return [
    headline(`time to create five machines in parallel, against one (${names})`, chains, "×"),
    headline(`calls to list up to 1,000 machines, against one paged list (${names})`, listings, "×"),
  ];
}

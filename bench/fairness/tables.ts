/** The figures of the part `fairness` as markdown. Pure. */
import { fixed, markdown, whole } from "../markdown.ts";
import { median, sum } from "../statistics.ts";

export const roles = ["follower", "leader"] as const;
export type Role = (typeof roles)[number];

/** The other client's writes during one load. */
export interface WriteTimes {
  readonly medianMs: number;
  readonly p99Ms: number;
}

export interface TrialFigures {
  readonly burst: WriteTimes & { readonly declaredMs: number; readonly placedMs: number; readonly cpuMs: number };
  /** `count`: how many the busy client has got. */
  readonly lists: WriteTimes & { readonly count: number };
  readonly searches: WriteTimes & { readonly count: number };
  readonly quietFailoverMs: number;
  readonly busyFailoverMs: number;
  readonly elections: number;
}

export interface FairnessData {
  /** The first is of this checkout's build. `role` is that of the member which both clients ask. */
  readonly trials: readonly (TrialFigures & { readonly build: string; readonly role: Role })[];
}

/** Makes one cell of the rounds of a build through one member. */
type Summarise = (rounds: readonly TrialFigures[]) => string;

const medianOf =
  (figure: (trial: TrialFigures) => number): Summarise =>
  (rounds) =>
    whole(median(rounds.map(figure)));

const failoverRatio = (rounds: readonly TrialFigures[]): number =>
  median(rounds.map(({ busyFailoverMs, quietFailoverMs }) => busyFailoverMs / quietFailoverMs));

const countElections = (rounds: readonly TrialFigures[]): number => sum(rounds.map(({ elections }) => elections));

const rows: Readonly<Record<string, Summarise>> = {
  "another's write during the declarations, median ms": medianOf(({ burst }) => burst.medianMs),
  "the same, p99 ms": medianOf(({ burst }) => burst.p99Ms),
  "another's write during lists, p99 ms": medianOf(({ lists }) => lists.p99Ms),
  "another's write during searches of logs, p99 ms": medianOf(({ searches }) => searches.p99Ms),
  "a quiet failover, ms": medianOf(({ quietFailoverMs }) => quietFailoverMs),
  "a failover during the declarations, against that": (rounds) => `${fixed(failoverRatio(rounds), 2)}×`,
  "elections in all rounds": (rounds) => whole(countElections(rounds)),
  "until all declarations are answered, ms": medianOf(({ burst }) => burst.declaredMs),
  "until all are placed, ms": medianOf(({ burst }) => burst.placedMs),
  "the members' CPU until then, ms": medianOf(({ burst }) => burst.cpuMs),
  "lists answered": medianOf(({ lists }) => lists.count),
  "searches answered": medianOf(({ searches }) => searches.count),
};

export function fairnessBlock({ trials }: FairnessData): string {
  const columns = Map.groupBy(trials, ({ build, role }) => `${build}, through the ${role}`);
  const lines = Object.entries(rows).map(([what, summarise]) => [what, ...[...columns.values()].map(summarise)]);
  return markdown([["", ...columns.keys()], ...lines]);
}

/** The figures of the part `fairness` as markdown. Pure. */
import { fixed, markdown, whole } from "../markdown.ts";
import { highest, median, sum } from "../statistics.ts";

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

const worstP99Ms = (rounds: readonly TrialFigures[]): number =>
  highest((["burst", "lists", "searches"] as const).map((load) => median(rounds.map((trial) => trial[load].p99Ms))));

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

/** Each row has its words, the figure of this checkout's build, and those of the other builds. A figure is that of the worse member. */
export function fairnessHeadlines(data: FairnessData | undefined): readonly (readonly string[])[] {
  const builds = Map.groupBy(data?.trials ?? [], ({ build }) => build);
  const row = (what: string, figure: (rounds: readonly TrialFigures[]) => number, format: (value: number) => string) => {
    const [own, ...others] = Array.from(builds, ([build, trials]) => {
      const byRole = [...Map.groupBy(trials, ({ role }) => role).values()];
      return { build, text: format(highest(byRole.map(figure))) };
    });
    return [what, own?.text ?? "not measured", others.map(({ build, text }) => `${build}: ${text}`).join("; ")];
  };
  return [
    row("a write during another client's burst, p99", worstP99Ms, (ms) => `${fixed(ms / 1_000, 2)} s`),
    row("a failover during that burst, against a quiet one", failoverRatio, (ratio) => `${fixed(ratio, 2)}×`),
  ];
}

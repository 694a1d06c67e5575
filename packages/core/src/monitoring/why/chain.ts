/** What the rules of `aether why` are given, what they give back, and the pieces of which they build it. */
import type { Identity } from "../../kernel/event.ts";
import { isConfined, sees } from "../../kernel/tenancy.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import type { World } from "../../kernel/world.ts";
import { GitCommitApplied, GitSourceRemoved, GitSourceRestored, GitSourceSet } from "../../sources/git-source/events.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import type { LastLinesShown } from "../../workloads/placement/failure.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import type { Conditions } from "../alert-rule/rules.ts";
import type { TrafficSeries } from "../telemetry/routes.ts";
import type { History, Logged } from "./history.ts";
import type { RecentCounts } from "../health/failed-requests.ts";
import type { Link } from "./shapes.ts";

export interface Inquiry {
  readonly world: World;
  readonly history: History;
  readonly conditions: Conditions;
  readonly caller: Identity;
  /** Cluster time. */
  readonly now: number;
  /** What the entrances have counted for a service. It is not in the log. */
  readonly trafficOf: (
    service: string,
    lastMs: number,
  ) => (Pick<TrafficSeries, "times" | "requests" | "errors"> & Partial<TrafficSeries>) | undefined;
  /** The newest requests, which the series has only after its next steps. An alert comes late enough without them. */
  readonly countsOf?: RecentCounts["countsOf"];
  /** Why this service or workload fails. Undefined if it does not, or if the question came from its own rules. */
  readonly explainWork: (id: string) => Explanation | undefined;
}

/** So far back the rules read the entrances' counts. */
export const countsMs = 3_600_000;
/** The entrances are read once in each step, so a step's figures are of some time within a step before and after its start. */
export const stepMs = 10_000;

/** A node may take so long to report a fault, such as a broken tunnel. */
export const reportedWithinMs = 60_000;

export interface Explanation {
  /** From the symptom to the cause. */
  readonly links: readonly Link[];
  readonly cause: "change" | "fault" | "unknown";
  /** One of its links is not proven. */
  readonly isLikely?: boolean;
  readonly note?: string | undefined;
  readonly undo?: string | undefined;
  /** The undo would discard what has been written since, so it is offered only for a strong suspicion. */
  readonly undoReplacesData?: boolean;
  readonly next?: string | undefined;
  readonly lastLines?: LastLinesShown | undefined;
  /** The first instance in the chain, if it keeps crashing. */
  readonly crashLoop?: Placement | undefined;
  /** `down`: nothing of it serves. Then come the default, `partial` for what only some visitors notice, and `mild`: it serves as before. */
  readonly gravity?: "down" | "partial" | "mild" | undefined;
  /** Possible causes that lost to this one. They are shown as coincidences. */
  readonly rivals?: readonly Link[];
}

/** A rule looks for one kind of cause. */
export type Rule<Subject> = (subject: Subject, inquiry: Inquiry) => Explanation | undefined;

/** An entry of the log, or a time that a row has kept. */
export interface Moment {
  readonly at?: number | null | undefined;
  readonly index?: number | null | undefined;
  readonly isRough?: true;
}

/** Who has made a change. A row knows less than an entry. */
export type Origin = Moment &
  Partial<Pick<Logged, "commit" | "proposal" | "isRestore">> & { readonly actor: Pick<Identity, "name"> };

export const link = (thing: string, text: string, moment?: Moment | null): Link => ({
  relation: "because",
  text,
  thing,
  at: moment?.at ?? null,
  index: moment?.index ?? null,
  ...(moment?.isRough && { isRough: true }),
});

/** The first rule that applies. */
export function firstOf<Subject>(rules: readonly Rule<Subject>[], subject: Subject, inquiry: Inquiry): Explanation | undefined {
  for (const rule of rules) {
    const explanation = rule(subject, inquiry);
    if (explanation !== undefined) return explanation;
  }
  return undefined;
}

/** All that apply, in the order of the table, but mild ones last. */
export const allOf = <Subject>(rules: readonly Rule<Subject>[], subject: Subject, inquiry: Inquiry): readonly Explanation[] =>
  rules.flatMap((rule) => rule(subject, inquiry) ?? []).toSorted((a, b) => Number(isMild(a)) - Number(isMild(b)));

export const isMild = ({ gravity }: Explanation): boolean => gravity === "mild";

/** Puts an effect before its explanation. An effect without an entry of its own dates from the link behind it. */
export function because(effect: Link, rest: Explanation, gravity?: Explanation["gravity"]): Explanation {
  const [behind] = rest.links;
  const dated =
    effect.at === null && behind !== undefined
      ? { ...link(effect.thing, effect.text, behind), relation: effect.relation }
      : effect;
  return { ...rest, links: [dated, ...rest.links], gravity };
}

/** An onset is known only roughly from counts, or follows an earlier failure without a gap. It is then dated from the change that explains it. */
export function notBefore(effect: Link, cause: Explanation): Link {
  const at = cause.cause === "change" ? (rootOf(cause)?.at ?? 0) : 0;
  return at > (effect.at ?? Infinity) ? { ...effect, at, index: null } : effect;
}

/** Changes the text of the first link. */
export const reword = (explanation: Explanation, wording: (text: string) => string): Explanation => ({
  ...explanation,
  links: explanation.links.map((each, at) => (at === 0 ? { ...each, text: wording(each.text) } : each)),
});

/** The doubt is in the text, so that no reader of the text takes the link for proven. */
export const likely = (explanation: Explanation): Explanation => ({
  ...reword(explanation, (text) => `most likely ${text}`),
  isLikely: true,
});

/** Keeps the note that it has already. */
export const withNote = (explanation: Explanation, note: string): Explanation => ({
  ...explanation,
  note: explanation.note === undefined ? note : `${explanation.note}; ${note}`,
});

/** The change or fault at the end of a chain. */
export const rootOf = ({ links }: Pick<Explanation, "links">): Link | undefined =>
  links.findLast(({ relation }) => relation !== "by");

export const fault = (last: Link, next?: string): Explanation => ({ links: [last], cause: "fault", next });

export const unknown = (last: Link, next?: string): Explanation => ({ links: [last], cause: "unknown", next });

/** The end of a chain: a change and who made it. A change that a commit has brought is undone in git, or the source would bring it again. */
export function change(inquiry: Inquiry, last: Link, origin: Origin | undefined, undo?: string): Explanation {
  const { world, caller } = inquiry;
  if (origin === undefined) return { links: [last], cause: "change", undo };
  const by = (thing: string, text: string): Link => ({ ...link(thing, text, origin), relation: "by" });
  const { commit, proposal, actor, isRestore } = origin;
  if (proposal !== undefined) {
    const text = `${actor.name}, who approved proposal ${proposal.id} of ${proposal.author}`;
    return { links: [last, by(last.thing, text)], cause: "change", undo };
  }
  if (commit === undefined) {
    const text = isRestore === true ? `a restore of ${actor.name}` : actor.name;
    return { links: [last, by(last.thing, text)], cause: "change", undo };
  }
  if (!sees(caller, world.get(gitSources, commit.source)?.row.spec.tenant))
    return { links: [last, by(last.thing, "a git source of the cluster")], cause: "change", next: askOperator };
  const { text, ...remedy } = describePush(inquiry, commit, origin.index ?? Infinity);
  return { links: [last, by(`git-source/${commit.source}`, text)], cause: "change", ...remedy };
}

/**
 * A source applies only the newest commit of a push, and the log has no parents. So the cause is all that lies between two applied commits.
 * `git revert` would need to know the merges in that range, whereas the difference of two trees holds for every shape of history.
 */
function describePush(
  { history }: Inquiry,
  { source, id, subject }: NonNullable<Logged["commit"]>,
  index: number,
): Pick<Explanation, "undo" | "next"> & { readonly text: string } {
  const head = id.slice(0, 7);
  const title = `${JSON.stringify(subject)} (git source ${source})`;
  const next = `find the commit that wrote this, and correct the file: git log --patch ${head}`;
  // After other settings of the source, such as another branch, the commit before is no state to go back to.
  const before = history
    .of(`git-source/${source}`, GitCommitApplied, GitSourceSet, GitSourceRestored, GitSourceRemoved)
    .find((each) => each.index < index)?.commit;
  if (before === undefined) return { text: `the commits up to ${head} ${title}`, next };
  if (before.id === id) return { text: `git source ${source}, whose commit was ${head} already`, next };
  const base = before.id.slice(0, 7);
  return {
    text: `the commits ${base}..${head} ${title}`,
    undo: `git diff --binary ${head} ${base} | git apply --3way && git commit`,
  };
}

/** A command that changes the cluster would not last against the source. */
export const isFromGit = ({ links }: Explanation): boolean => links.at(-1)?.thing.startsWith("git-source/") === true;

/** Somebody who has access to some applications learns no more of the cluster than a tenant's people. */
export const isTenant = ({ world, caller }: Inquiry): boolean => isConfined(world, caller);

export const askOperator = "ask an operator of the cluster";

/** Brings one thing back to its state before this entry. A tenant's people may not restore. */
export const restoreCommand = (inquiry: Inquiry, thing: string, { index }: Pick<Logged, "index">): string | undefined =>
  isTenant(inquiry) ? undefined : `aether backup restore --at-index ${index - 1} --only ${shellWord(thing)}`;

/** The oldest of the newest events that all pass the test. `events` are newest first. */
export function startOfStreak<E>(events: readonly E[], holds: (event: E) => boolean): E | undefined {
  const end = events.findIndex((event) => !holds(event));
  return end < 0 ? events.at(-1) : events[end - 1];
}

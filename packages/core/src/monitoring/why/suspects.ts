/**
 * The general rule of `aether why`: of all that has changed around a subject before its failure began, which is the cause?
 *
 * 1. What came after the onset is no suspect. Nor is what came before the subject first ran.
 * 2. A suspect's score is the weight of its kind, times its closeness to the subject. It falls with the time for which the subject still
 *    worked, and rises if the failure's own words name it.
 * 3. A look with `exec` is no suspect beside a restore or a changed secret. A restore after the onset takes its place too: it has replaced
 *    what the command may have changed, and the failure goes on. But a restore with which the subject has worked yields to a later look,
 *    and so does a rollback, which only starts what has run before.
 * 4. A session in an instance that is gone is a suspect only if nothing else is.
 * 5. The best one is *proven* if a rule has conclusive evidence for it and no other suspect comes close; or direct evidence, if the failure
 *    names it and there is no other suspect. Otherwise it is *likely*.
 * 6. Two rules come before all scores. A change after which a request has succeeded is no suspect, and remains a coincidence. And the
 *    subject's release that has not answered well yet, after one that did, ranks above every earlier change.
 * 7. With a close runner-up the answer has no undo that replaces data. The runner-up is named, unless it is a part of the same act.
 * 8. Most looks change nothing. One is a suspect only if the failure began with it. Otherwise it remains a coincidence, and no far weaker
 *    suspect takes its place.
 * 9. While a look ranks first and the nodes have not had time to report a fault, no cause is known.
 */
import { deployments } from "../../delivery/deployment/state.ts";
import { deploymentId } from "../../delivery/release/release.ts";
import type { ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { VolumeJobRequested } from "../../storage/job/events.ts";
import { serviceIdOf, workloads } from "../../workloads/workload/state.ts";
import { countsMs, likely, reportedWithinMs, reword, rootOf, stepMs, withNote, type Explanation, type Inquiry } from "./chain.ts";
import type { Evidence, Onset } from "./evidence.ts";
import { isHappening, readHappening, type Happening } from "./happenings.ts";
import { topicOfThing, type Logged } from "./history.ts";
import type { Link } from "./shapes.ts";
import { findDependencies, type Dependencies, type Tie } from "./dependencies.ts";

interface Suspect {
  readonly explanation: Explanation;
  readonly score: number;
  readonly isNamed: boolean;
  readonly strength: Evidence["strength"];
  readonly kind?: Happening["kind"];
  readonly isIndirect?: boolean | undefined;
  readonly isRollback?: boolean | undefined;
  /** A look that rule 8 excludes. */
  readonly isWeakSession?: boolean;
  /** The subject has worked after it had its whole effect. */
  readonly hasWorkedSince?: boolean;
  /** A release of the subject, before which requests succeeded, and after which none did. */
  readonly isFailingRelease?: boolean;
  /** The stop or start of one instance, which is also a step of replacing its data. */
  readonly isInstanceOrder?: boolean;
}

const indexOf = ({ explanation }: Suspect): number => explanation.links[0]?.index ?? 0;

const scoresOfEvidence = { circumstantial: 1, direct: 0.8, conclusive: 1.5, outage: 7 };
const namedFactor = 3;
/** A suspect's score is halved once the subject has worked with it for so long. After ten minutes a ninth is left. */
const halvedAfterMs = 10_000;
const lookBackMs = 3_600_000;
const scoreMin = 0.1;
const closeShare = 0.3;
/** Counts and checks date a failure only roughly. */
const onsetSlackMs = 60_000;
/** Of one type of event in one topic. A job that runs every minute must not cost more than one that runs every hour. */
const happeningsMax = 20;

/** A program may reach a limit long after it was set. */
const limitKeys = /^(?:memory|cpu|disk|timeout|concurrency)/;

/** `things` are NOUN/ID. Undefined if nothing is suspect. */
export function findCause(
  things: readonly string[],
  onset: Onset,
  evidence: readonly Evidence[],
  inquiry: Inquiry,
): Explanation | undefined {
  const given = evidence.map(({ explanation, strength, keys }): Suspect => {
    const isNamed = names(onset, explanation, keys);
    return { explanation, strength, isNamed, score: scoresOfEvidence[strength] * (isNamed ? namedFactor : 1) };
  });
  const isGiven = ({ explanation }: Suspect): boolean =>
    given.some((each) => isSame(rootOf(each.explanation), rootOf(explanation)));
  const found = listSuspects(things, onset, inquiry).filter((suspect) => !isGiven(suspect));
  const releaseIndex = Math.max(0, ...found.filter(({ isFailingRelease }) => isFailingRelease === true).map(indexOf));
  const isOutranked = (suspect: Suspect): boolean => found.includes(suspect) && indexOf(suspect) < releaseIndex;
  const [best, ...others] = [...given, ...withoutWeakSessions(found)].toSorted(
    (a, b) => Number(isOutranked(a)) - Number(isOutranked(b)) || b.score - a.score || indexOf(b) - indexOf(a),
  );
  if (best === undefined) return undefined;
  const isTooEarly = inquiry.now - onset.at < reportedWithinMs;
  if (isTooEarly && best.kind === "look") return undefined;
  const rivals = others.filter(
    ({ score, explanation }) => score >= closeShare * best.score && !isSame(rootOf(explanation), rootOf(best.explanation)),
  );
  // A program may print a harmless variable at each start, so being named proves a variable only if nothing else is suspect.
  const isUncontested = best.strength === "direct" ? best.isNamed && others.length === 0 : rivals.length === 0;
  const explanation = { ...best.explanation, rivals: rivals.slice(0, 2).flatMap((rival) => rootOf(rival.explanation) ?? []) };
  return best.strength !== "circumstantial" && isUncontested ? explanation : likely(withRunnerUp(explanation, rivals));
}

/** Rule 8 above. */
function withoutWeakSessions(suspects: readonly Suspect[]): readonly Suspect[] {
  const sessionScore = Math.max(0, ...suspects.filter(({ isWeakSession }) => isWeakSession === true).map(({ score }) => score));
  return suspects.filter(
    ({ isWeakSession, isFailingRelease, score }) =>
      isWeakSession !== true && (isFailingRelease === true || score >= closeShare * sessionScore),
  );
}

function beganWith({ span }: Happening, { at }: Logged, onset: Onset): boolean {
  const { from = at, until = at } = span ?? {};
  // An onset with an entry is exact. One from counts lies somewhere after the last good request.
  const workedUntil = onset.index === undefined ? onset.workedUntil : onset.at;
  return from - workedUntil <= onsetSlackMs && onset.at - until <= onsetSlackMs;
}

/** Rule 7 above. */
function withRunnerUp(explanation: Explanation, rivals: readonly Suspect[]): Explanation {
  const entry = rootOf(explanation)?.index;
  const roots = rivals.flatMap((rival) => (rival.isInstanceOrder === true ? [] : (rootOf(rival.explanation) ?? [])));
  if (roots.length === 0) return explanation;
  const cautious = withoutDataUndo(explanation);
  const runnerUp = roots.find(({ index }) => index === null || index !== entry);
  return runnerUp === undefined ? cautious : withNote(cautious, `this may be the cause instead: ${runnerUp.text}`);
}

const withoutDataUndo = (explanation: Explanation): Explanation =>
  explanation.undoReplacesData === true ? { ...explanation, undo: undefined } : explanation;

const isSame = (one?: Link, other?: Link): boolean => one?.index === other?.index && one?.thing === other?.thing;

function listSuspects(things: readonly string[], onset: Onset, inquiry: Inquiry): readonly Suspect[] {
  const subject = serviceIdOf(inquiry.world, topicOfThing(things[0] ?? "").replace(/^work\//, ""));
  const birth = findBirth(subject, inquiry);
  // One instance may fail for a change while the others serve. But data with which any has served is not to be replaced.
  const hasServedSince = ({ kind, span }: Happening, { at }: Logged): boolean =>
    (onset.servedAt ?? (kind === "restore" ? findServedAt(subject, inquiry) : 0)) > (span?.until ?? at);
  const earliest = Math.max(birth.at, (onset.workedUntil || onset.at) - lookBackMs);
  const isInTime = ({ at, index }: Logged): boolean =>
    at >= earliest &&
    at > (onset.clearedUntil ?? -1) &&
    index > birth.index &&
    at <= onset.at &&
    index <= (onset.index ?? Infinity);
  const dependencies = findDependencies(things, inquiry);
  const suspects = [...dependencies].flatMap(([topic, tie]) => {
    const events = inquiry.history
      .about(topic)
      .filter((logged) => logged.index >= tie.since && isHappening(logged) && isInTime(logged));
    const newest = [...Map.groupBy(events, ({ event }) => event.type).values()].flatMap((ofType) =>
      ofType.slice(0, happeningsMax),
    );
    return newest.flatMap((logged) => {
      const happening = readHappening(logged, inquiry);
      if (happening === undefined || hasServedSince(happening, logged)) return [];
      const suspect = weigh(happening, logged, tie, onset);
      if (suspect === undefined || suspect.score < scoreMin) return [];
      return { ...suspect, isWeakSession: happening.kind === "look" && !beganWith(happening, logged, onset) };
    });
  });
  return withoutIndirect(rankLooks(suspects, dependencies, inquiry));
}

/** For an onset that does not come from requests. */
function findServedAt(service: string, { trafficOf }: Inquiry): number {
  const { times = [], requests = [], errors = [] } = trafficOf(service, countsMs) ?? {};
  const lastGood = times.findLast((_, step) => (requests[step] ?? 0) > 0 && errors[step] === 0);
  return lastGood === undefined ? 0 : lastGood - stepMs;
}

function withoutIndirect(suspects: readonly Suspect[]): readonly Suspect[] {
  const direct = suspects.filter(({ isIndirect }) => isIndirect !== true);
  return direct.length > 0 ? direct : suspects;
}

/** Rule 3 above. */
function rankLooks(suspects: readonly Suspect[], dependencies: Dependencies, inquiry: Inquiry): readonly Suspect[] {
  const [look] = suspects.filter(({ kind }) => kind === "look").toSorted((a, b) => b.score - a.score);
  if (look === undefined) return suspects;
  // Its undo would bring back the very data that the restore has repaired.
  const isGoodRestore = (suspect: Suspect): boolean => suspect.kind === "restore" && suspect.hasWorkedSince === true;
  const isRepair = (suspect: Suspect): boolean => isGoodRestore(suspect) || suspect.isRollback === true;
  const remaining = suspects.filter((suspect) => !isRepair(suspect) || indexOf(suspect) >= indexOf(look));
  const others = remaining.filter(({ kind }) => kind !== "look");
  if (others.some(({ kind }) => kind !== undefined)) return others;
  const restore = findRestoreAfter(indexOf(look), dependencies, inquiry);
  return restore === undefined
    ? remaining
    : [
        ...others,
        { ...look, kind: "restore", isNamed: false, isIndirect: false, isWeakSession: false, explanation: restore.explanation },
      ];
}

/** The newest completed one, of a volume that the subject needs. */
function findRestoreAfter(index: number, dependencies: Dependencies, inquiry: Inquiry): Happening | undefined {
  return [...dependencies]
    .filter(([, tie]) => tie.isNeeded === true)
    .flatMap(([topic, { since }]) => inquiry.history.of(topic, VolumeJobRequested).filter((logged) => logged.index >= since))
    .filter((logged) => logged.index > index)
    .toSorted((a, b) => b.index - a.index)
    .map((logged) => readHappening(logged, inquiry))
    .find((happening) => happening?.kind === "restore");
}

/** Whether the subject has shown that it works with a change of its own. */
function isCleared({ keys, span }: Happening, { event, at, index }: Logged, onset: Onset): boolean {
  // Its own start only brings to light what was wrong before, unless it is what parts the good requests from the failed ones.
  if (event.type === "ServiceOrderBegun") return !hasServedOnlyBefore(at, onset);
  if (event.type === "PlacementMade" || event.type === "WorkloadRestarted") return true;
  if (onset.recurs === true || keys?.some(({ key }) => limitKeys.test(key)) === true) return false;
  return index < (onset.steadyStart ?? 0) || (keys !== undefined && onset.workedUntil > (span?.until ?? at));
}

const hasServedOnlyBefore = (at: number, { servedAt = 0 }: Onset): boolean => servedAt > 0 && servedAt <= at;

function weigh(happening: Happening, logged: Logged, tie: Tie, onset: Onset): Suspect | undefined {
  const { explanation, weight, keys, span, isFirst, undoneAt } = happening;
  // A failure that has outlasted the rollback of a release does not come from that release.
  if (undoneAt !== undefined && undoneAt <= (onset.lastedUntil ?? Infinity)) return undefined;
  const { from = logged.at, until = logged.at } = span ?? {};
  const isNamed = names(onset, explanation, keys);
  if (from > onset.at || (isFirst === true && tie.isNeeded === true)) return undefined;
  if (tie.isOwn === true && !isNamed && isCleared(happening, logged, onset)) return undefined;
  const isOnlyOfRoutes = keys !== undefined && keys.length > 0 && keys.every(({ key }) => key.startsWith("routes"));
  if (isOnlyOfRoutes && tie.isOwn !== true && tie.sharesHost !== true) return undefined;
  const workedMs = Math.max(0, onset.workedUntil - until);
  // Nobody may have tried the subject for a while. That time counts too, but less, and only up to a point.
  const untriedMs = Math.min(lookBackMs, Math.max(0, onset.at - Math.max(until, onset.workedUntil)));
  const recency = 1 / (1 + Math.sqrt((workedMs + untriedMs / 20) / halvedAfterMs));
  // The subject is not even known to use the data of what it does not need.
  const offered = tie.isNeeded === true ? explanation : withoutDataUndo(explanation);
  return {
    explanation: tie.way === undefined ? offered : reword(offered, (text) => `${text} (${tie.way})`),
    score: weight * tie.closeness * recency * (isNamed ? namedFactor : 1),
    isNamed,
    kind: happening.kind,
    isIndirect: happening.isIndirect,
    isRollback: happening.isRollback,
    hasWorkedSince: workedMs > 0,
    isFailingRelease: tie.isOwn === true && logged.event.type === "DeploymentRequested" && hasServedOnlyBefore(until, onset),
    isInstanceOrder: logged.event.type === "ServiceSlotsStopped",
    strength: "circumstantial",
  };
}

/** When a service or workload began to run. What came before is its setup. */
function findBirth(id: string, { world }: Inquiry): { readonly at: number; readonly index: number } {
  const first = world.get(deployments, deploymentId(id, 1))?.row;
  if (first !== undefined) return { at: first.timeline.find(({ what }) => what === "completed")?.at ?? first.since, index: 0 };
  return { at: 0, index: world.get(workloads, id)?.row.created ?? 0 };
}

/** Whether the failure's words have the name of a changed variable, the path of a secret, or a changed value. */
function names({ words = "" }: Onset, explanation: Explanation, keys: readonly ChangedKey[] = []): boolean {
  const output = new Set(wordsOf(words));
  const terms = keys.flatMap(({ key, before, after }) => {
    if (key.startsWith("environment.")) return key.slice("environment.".length);
    const both = new Set(wordsOf(before ?? "").filter((word) => after?.includes(word)));
    return wordsOf(`${before ?? ""} ${after ?? ""}`).filter(
      (word) => !both.has(word) && !/^(?:shown|true|false|error)$/i.test(word),
    );
  });
  const secret = /^secret\/(.*\/.*)/.exec(rootOf(explanation)?.thing ?? "")?.[1];
  return terms.some((term) => output.has(term)) || (secret !== undefined && words.includes(secret));
}

const wordsOf = (text: string): readonly string[] => text.match(/\w{4,}/g) ?? [];

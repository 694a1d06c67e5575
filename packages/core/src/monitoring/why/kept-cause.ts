/** A failure may outlast the entries and the counts that explain it. Its alert then still has the chain that was found at its beginning. */
import { deployments } from "../../delivery/deployment/state.ts";
import { causeLimits, type Cause } from "../alert/cause.ts";
import type { FindingShown } from "../finding/shapes.ts";
import { countsMs, isFromGit, rootOf, type Explanation, type Inquiry } from "./chain.ts";
import { describeRelease } from "./definitions.ts";
import type { Link, Why } from "./shapes.ts";

/** What to keep of the answer for an alert. Its first link is the alert itself. */
export function toKeptCause({ chain: [, ...links], certainty }: Why): Cause | undefined {
  if (links.length === 0) return undefined;
  const chain = links.toSpliced(1, links.length - causeLimits.links).map(({ relation, text, thing, at, index }) => ({
    relation: relation === "by" ? ("by" as const) : ("because" as const),
    text: text.slice(0, causeLimits.textChars).toWellFormed(),
    thing,
    at,
    index,
  }));
  return { certainty: certainty ?? "unknown", chain };
}

/** Each run of a job, and each move of an instance, has another placement. */
const subjectOf = ({ thing }: Pick<Link, "thing">): string => thing.replace(/^(placement\/.*)\.[^.]+$/, "$1");

/** Goes on with a kept chain from the first link that both have, unless the log still proves a cause or reaches as far back. */
export function withKeptCause(live: Explanation, findings: readonly FindingShown[], inquiry: Inquiry): Explanation {
  if (live.cause !== "unknown" && live.isLikely !== true && rootOf(live)?.index != null) return live;
  for (const { certainty, chain } of findings.flatMap(({ cause }) => cause ?? [])) {
    const [start, ...rest] = chain;
    const joint = live.links.findIndex((each) => start !== undefined && subjectOf(each) === subjectOf(start));
    if (start === undefined || joint < 0) continue;
    const isCompacted = chain.some(({ index }) => index !== null && index < (inquiry.history.horizon?.index ?? 0));
    const isBeyondCounts = start.index === null && inquiry.now - (start.at ?? inquiry.now) > countsMs;
    if (!isCompacted && !isBeyondCounts) continue;
    const effects = live.links.slice(0, joint + 1).map((each) => ({ ...each, at: start.at, index: start.index }));
    const kept = { links: [...effects, ...rest], gravity: live.gravity, lastLines: live.lastLines };
    if (certainty === "unknown") return { ...kept, cause: "unknown", next: live.cause === "unknown" ? live.next : undefined };
    const cause = rest.some(({ relation }) => relation === "by") ? "change" : "fault";
    return withRemedy({ ...kept, cause, isLikely: certainty === "likely" }, live, inquiry);
  }
  return live;
}

/** An old undo could take back later changes, or need a compacted entry. Only a release has a row that says what is right today. */
function withRemedy(kept: Explanation, live: Explanation, inquiry: Inquiry): Explanation {
  const root = rootOf(kept)?.thing ?? "";
  if (root === rootOf(live)?.thing) return { ...kept, undo: live.undo, next: live.next };
  const deployment = isFromGit(kept) ? undefined : inquiry.world.get(deployments, root.replace(/^deployment\//, ""));
  const { undo, next } =
    deployment === undefined ? { undo: undefined, next: undefined } : describeRelease(inquiry, deployment).explanation;
  return { ...kept, undo, next: next ?? (kept.cause === "change" ? "take that change back where it was made" : undefined) };
}

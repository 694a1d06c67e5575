/** Turns the leader's measurements of both sides' traffic into verdicts, which advance a deployment, make it wait, or roll it back. */
import { JudgeDeployment, NoteCounters } from "../deployment/commands.ts";
import { DeploymentCountersNoted, DeploymentJudged } from "../deployment/events.ts";
import { evaluateCandidate, littleTraffic, type Judgement, type Limits } from "../deployment/canary-analysis.ts";
import {
  advance,
  deployments,
  ignoresSingleClient,
  isSuspended,
  mayRetry,
  stepOf,
  type Deployment,
  type DeploymentRow,
  type Stage,
} from "../deployment/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { whole } from "../release/rollout.ts";
import type { World } from "../../kernel/world.ts";
import { mayHideVisitors } from "../ingress/balancer.ts";
import type { BothSides } from "../routing/release-probe.ts";
import { measuredSince } from "./stage-start.ts";

/** A stage with too little traffic lasts up to so many times its length. */
const extension = 3;

export const verdictRules = [
  NoteCounters.decidedBy((world, { id, stage, readings }) => {
    const now = world.get(deployments, id)?.row.stage;
    return { events: now?.id === stage && now.baseline === null ? [DeploymentCountersNoted.of(id, { readings })] : [] };
  }),
  JudgeDeployment.decidedBy((world, { id, stage: measured, ...traffic }, { at }) => {
    const deployment = world.get(deployments, id);
    const stage = deployment?.row.stage;
    if (deployment === undefined || stage?.id !== measured) return { events: [] };
    const evaluation = evaluateStage(world, deployment, traffic, at);
    const next = consequence(deployment, stage, evaluation, at);
    const isChanged =
      next !== undefined || evaluation.verdict !== stage.judged?.verdict || evaluation.unconfirmed !== stage.judged.unconfirmed;
    return { events: [...(isChanged ? [DeploymentJudged.of(id, evaluation)] : []), ...(next === undefined ? [] : [next])] };
  }),
];

export function evaluateStage(
  world: World,
  deployment: Deployment,
  { stable, candidate, isReproduced }: BothSides & Pick<Limits, "isReproduced">,
  now: number,
): Judgement {
  const limits = { ...stageLimits(world, deployment, now), ...(isReproduced && { isReproduced }) };
  const judgement = evaluateCandidate(stable, candidate, limits);
  const { unconfirmed, ...counts } = judgement;
  if (unconfirmed === undefined || !ignoresSingleClient(deployment.row)) return judgement;
  // The verdict against the candidate came before the check of `minRequests`.
  if (candidate.requests < limits.minRequests) return { ...counts, ...littleTraffic(candidate.requests, limits) };
  return { ...counts, verdict: "fine", why: "it may be worse for one client, whose requests do not count" };
}

export function stageLimits(world: World, deployment: Deployment, now: number): Limits {
  const { row } = deployment;
  return {
    ...evaluationLimits(row, now),
    elapsedMs: now - measuredSince(world, deployment),
    areVisitorsHidden: mayHideVisitors(world),
    ...(ignoresSingleClient(row) && { ignoresSingleClient: true }),
    // That verdict was found only with a second client or a probe.
    isReproduced: row.stage?.judged?.verdict === "worse",
  };
}

/** Without routes, in a hold and before the first share there is no traffic to wait for. */
export function evaluationLimits({ release, split, rollout, stage }: DeploymentRow, now: number): Limits {
  const awaitsNone = release.routes.length === 0 || split === whole || (split === 0 && rollout.matches.length === 0);
  return { ...rollout, ...(awaitsNone && { minRequests: 0 }), split, elapsedMs: now - (stage?.since ?? 0) };
}

/** When the stage's time is over. Infinity if no verdict would end it. */
export const stageEnd = (row: DeploymentRow): number =>
  row.state === "observing" && row.stage !== null ? row.stage.since + (stepOf(row).observeMs ?? Infinity) : Infinity;

function consequence(deployment: Deployment, stage: Stage, judgement: Judgement, now: number): DomainEvent | undefined {
  const { verdict, why, unconfirmed } = judgement;
  const { row } = deployment;
  const { evaluateMs } = row.rollout;
  // "Worse" must be found twice. Two evaluations in quick succession, as around an election, see nearly the same counts, and count as one.
  const earlier = stage.judged !== null && now - stage.judged.at >= evaluateMs * 0.8 ? stage.judged : undefined;
  const isSecond = earlier?.verdict === "worse";
  // The sides of an experiment get different visitors, and are meant to differ.
  const isExperiment = stepOf(row).observeMs === null;
  if (verdict === "broken" || (verdict === "worse" && isSecond && !isExperiment))
    return advance(deployment, "stage-failed", "rolling-back", {
      reason: `${verdict === "worse" ? "worse twice in a row" : verdict}: ${why}`,
    });
  if (isSuspended(row)) {
    // A restart of the leader and the proxies loses the counts, and that clears nobody.
    const hasCounts = judgement.candidate.requests >= Math.max(1, stage.judged?.candidate.requests ?? 0);
    const isCleared = hasCounts && verdict !== "worse" && unconfirmed === undefined;
    if (!isCleared || !mayRetry(row, now)) return undefined;
    return advance(deployment, "suspension-lifted", "preparing", { reason: "it is no longer worse than the stable release" });
  }
  // The one client may be a proxy with all visitors behind it. The time between two verdicts lets a probe decide first.
  const staysUnconfirmed = unconfirmed !== undefined && earlier?.unconfirmed !== undefined;
  if (staysUnconfirmed && (unconfirmed === "broken" || !isExperiment)) {
    // A rolling release has no room for both releases at their full size, so it begins again.
    const step = row.rollout.shrinks ? 0 : row.step;
    return advance(deployment, "suspended", "waiting", { step, waitsFor: "little-traffic", reason: `suspended: ${why}` });
  }
  const end = stageEnd(row);
  if (now < end || verdict === "worse") return undefined;
  if (verdict === "fine") return advance(deployment, "stage-passed", "preparing", { step: row.step + 1 });
  if (verdict === "little-traffic" && now < stage.since + extension * Math.max(end - stage.since, evaluateMs)) return undefined;
  const reason = verdict === "little-traffic" ? `too little traffic: ${why}` : why;
  return advance(deployment, "stage-inconclusive", "waiting", { waitsFor: verdict, reason });
}

/** Deployments in words. */
import type {
  DeploymentShown,
  DeploymentSummary,
  DeployPlan,
  ServiceShown,
  SideShown,
} from "@aether/core/internal/delivery/application/shapes";
import type { Counts, Judgement } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { isFinal } from "@aether/core/internal/delivery/deployment/transitions";
import type { Step } from "@aether/core/internal/delivery/release/rollout";
import { jobPlanLine } from "./jobs.ts";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Paint } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable } from "../../base/terminal/table.ts";

/** `share` is in basis points: 10,000 is 100 %. */
export const percent = (share: number): string => `${share / 100}%`;

export function paintState(state: string, paint: Paint): string {
  if (["completed", "running", "fine"].includes(state)) return paint("green", state);
  return paint(
    ["rolling-back", "rolled-back", "failed", "degraded", "broken", "worse"].includes(state) ? "red" : "yellow",
    state,
  );
}

export const releaseText = ({ release, version }: { readonly release: number | null; readonly version: string | null }): string =>
  release === null ? "-" : `${release}${version === null || version === "" ? "" : ` (${printable(version)})`}`;

/** "90s", "5m". */
export const timeText = (ms: number): string => (ms > 0 && ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1_000}s`);

function observationText(observeMs: number | null): string {
  if (observeMs === null) return " until promoted";
  return observeMs === 0 ? "" : ` for ${timeText(observeMs)}`;
}

export const stepsText = (steps: readonly Step[]): string =>
  steps
    .map(({ split, observeMs, gate }) => {
      const time = observationText(observeMs);
      return `${gate ? "gate, " : ""}${percent(split)}${time}`;
    })
    .join(" → ");

/** "is observing 5% (step 1 of 4)". */
export function stateText({ state, split, step, steps, reason, waitsFor, from }: DeploymentSummary): string {
  const place = steps.length === 1 ? "" : ` (step ${step} of ${steps.length})`;
  const why = reason === "" ? "" : `: ${printable(reason)}`;
  const texts = {
    queued: `is queued${why}`,
    preparing: `is preparing${place}${why}`,
    shifting: `is shifting to ${percent(split)}${place}`,
    observing: `is observing ${percent(split)}${place}`,
    waiting: waitsFor === "paused" ? `is ${printable(reason)}, at ${percent(split)}` : `is waiting at ${percent(split)}${why}`,
    holding: from === null ? "has 100%" : "has 100%; the old instances still run",
    draining: from === null ? "has 100%" : "has 100%; the old instances drain",
    "rolling-back": `is rolling back${why}`,
    completed: "is complete",
    "rolled-back": `was rolled back${why}`,
    cancelled: `was cancelled${why}`,
    failed: `has failed${why}`,
  };
  return texts[state];
}

/** What a person can do now. */
export function nextText({ state, waitsFor, id }: DeploymentSummary): string | undefined {
  if (state === "holding") return `to end the hold: aether app complete ${id}`;
  if (waitsFor === "paused") return `to go on: aether app resume ${id}`;
  if (state === "waiting") return `to go on: aether app promote ${id}; to go back: aether app cancel ${id}`;
  return state === "observing" ? `to watch it: aether app status ${id} --watch` : undefined;
}

function timeLeftText(until: number | null): string {
  if (until === null) return "";
  return until > Date.now() ? `; ${humanDuration(until - Date.now())} left` : "; its time is over";
}

/** `live`: a comparison of the two sides that is newer than the one in the log, and is shown in its place. */
export function statusText(deployment: DeploymentShown, live: Judgement | null, paint: Paint): string {
  const { id, strategy, steps, state, until, since, stable, candidate } = deployment;
  const analysis = live ?? deployment.judgement;
  const left = timeLeftText(until);
  const facts = [
    `${id} ${stateText(deployment)}${isFinal(state) ? ` (${humanDuration(Math.max(0, Date.now() - since))} ago)` : left}`,
    `release   ${releaseText(deployment)}${deployment.from === null ? "" : `, after ${deployment.from}`}`,
    `strategy  ${strategy}: ${stepsText(steps)}`,
    ...(analysis === null ? [] : [`verdict   ${paintState(analysis.verdict, paint)}: ${analysis.why}`]),
  ];
  const table = sidesTable(
    { STABLE: [stable, analysis?.stable], CANDIDATE: [candidate, analysis?.candidate] },
    analysis?.slowMs ?? null,
  );
  return `${facts.join("\n")}\n${table === "" ? "" : `\n${table}`}`;
}

type SideFacts = readonly [SideShown | null, Counts | undefined];

/** One column for each side. A row for which no side has a value is left out. `slowMs`: the time above which a request counts as slow. */
function sidesTable(sides: Readonly<Record<string, SideFacts>>, slowMs: number | null): string {
  const rows: Readonly<Record<string, (facts: SideFacts) => string | null | undefined>> = {
    release: ([side]) => side && releaseText(side),
    ready: ([side]) => side && `${side.ready}/${side.desired}`,
    share: ([side]) => side && percent(side.share),
    requests: ([, counts]) => counts && String(counts.requests),
    errors: ([, counts]) => counts && ofRequests(counts.errors, counts),
    p95: ([, counts]) => (counts?.p95Ms == null ? null : `≤ ${counts.p95Ms} ms`),
    [`over ${slowMs} ms`]: ([, counts]) => (slowMs === null ? null : counts && ofRequests(counts.slow, counts)),
  };
  const filled = Object.entries(rows).filter(([, cell]) => Object.values(sides).some((facts) => cell(facts) != null));
  type Row = (typeof filled)[number];
  const columns = Object.entries(sides).map(([title, facts]) => ({ title, cell: ([, cell]: Row) => cell(facts) ?? "-" }));
  return filled.length === 0 ? "" : renderTable<Row>([{ title: "", cell: ([name]) => name }, ...columns], filled);
}

const ofRequests = (count: number, { requests }: Counts): string =>
  count === 0 ? "0" : `${count} (${((count / requests) * 100).toFixed(1)}%)`;

export const countsText = ({ stable, candidate }: Judgement): string =>
  Object.entries({ candidate, stable })
    .map(([name, { requests, errors, slow }]) => `${name}: ${requests} requests, ${errors} errors, ${slow} slow`)
    .join("; ");

export function planLines({ services, replaced, jobs = [] }: DeployPlan, isDry: boolean): readonly string[] {
  const is = isDry ? "would be" : "is";
  const lines = services.map(
    ({ name, action, deployment, changes, total, totalBefore, rollout: { strategy, steps, holdMs } }) => {
      const before = totalBefore === null || totalBefore === total ? "" : ` instead of ${totalBefore}`;
      const size = counted(total, "instance") + before;
      const changed = changes.length === 0 ? "" : `; changed: ${changes.join(", ")}`;
      const hold = holdMs === 0 ? "" : `, then a hold of ${timeText(holdMs)}`;
      return {
        none: `${name} needs no new release; it has ${size}`,
        amend: `${name} ${is} updated without a new release; it has ${size}${changed}`,
        "under-way": `${name} is being released already, as ${deployment}`,
        release: `${name} ${is} released as ${deployment}, with ${size}${changed}\n  ${strategy}: ${stepsText(steps)}${hold}`,
      }[action];
    },
  );
  return [...replaced.map((id) => `${id} ${is} rolled back`), ...lines, ...jobs.map((job) => jobPlanLine(job, is))];
}

/** During a deployment the instances of both releases add up to more than the total. */
export function scaledText({ name, total, ready, sides }: ServiceShown): string {
  const each = sides.map((side) => `${side.ready} ready of release ${side.release}`);
  return `${name} is scaled to ${total}: ${sides.length > 1 ? each.join(", ") : `${ready} ready`}`;
}

/** While a deployment's instances do not start: when it will be rolled back, and how to do that now. */
export const stuckText = ({ id, service, rollsBackAt }: DeploymentShown): string | undefined =>
  rollsBackAt === null
    ? undefined
    : `unless its instances start, ${id} is rolled back at ${momentText(rollsBackAt).slice(11)} UTC; to do that now: aether app rollback ${service}`;

/**
 * The words in which `aether deploy` and `aether app` describe plans and deployments. Nothing here asks or changes the cluster.
 *
 * A deployment moves a service's requests from its stable release to a candidate, in steps; these two releases are its sides. The file has,
 * in this order: the plan, a deployment's state and the next step for a person, the full status with its table, and small formatters.
 * Text that people or programs have supplied, such as a reason or a version, goes through `printable`, which disarms control characters.
 */
import type {
  DeploymentShown,
  DeploymentSummary,
  DeployPlan,
  InstanceProgress,
  JobPlanned,
  ServiceShown,
  SideShown,
} from "@aether/core/internal/delivery/application/shapes";
import type { ServiceRelease } from "@aether/core/internal/delivery/release/release";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { hasOldInstances, splitsVisitors } from "@aether/core/internal/delivery/application/traffic-split";
import type { Counts, Judgement } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { isFinal } from "@aether/core/internal/delivery/deployment/transitions";
import type { Step } from "@aether/core/internal/delivery/release/rollout";
import { jobPlanLine } from "./jobs.ts";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Paint } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable } from "../../base/terminal/table.ts";
import { nameInApplication, ownerName, releaseTitle, shownName, splitEnding } from "@aether/core/internal/workloads/names/words";

type ServicePlan = DeployPlan["services"][number];

/** One column of the status table. */
interface SideColumn {
  readonly title: "STABLE" | "CANDIDATE";
  /** Null while the deployment is queued, and from "draining" on. A first release has no stable side. */
  readonly side: SideShown | null;
  /** The side's requests. Undefined until the two sides have been compared. */
  readonly counts: Counts | undefined;
}

/** One row of the status table. `cellOf` gives nothing if the side lacks the value. */
interface SideRow {
  readonly name: string;
  readonly cellOf: (column: SideColumn) => string | null | undefined;
}

// The plan

/** The services and jobs that stay as they are. */
export const listUnchanged = ({
  services,
  jobs = [],
}: Pick<DeployPlan, "services" | "jobs">): readonly (ServicePlan | JobPlanned)[] => [
  ...services.filter(({ action, total, totalBefore }) => action === "none" && total === totalBefore),
  ...jobs.filter(({ action }) => action === "none"),
];

type ReleaseField = keyof ServiceRelease | keyof Template | keyof NonNullable<Template["container"]>;

/** The fields that the lines on a Compose file's conversion are about. */
const convertedFields: ReadonlySet<string> = new Set<ReleaseField>(["assets", "volumes", "ports", "routes", "health"]);

/** Whether those lines may be news. Beside a changed variable or image, they would read as changes too. */
export function changesConversion({ services, jobs = [] }: DeployPlan): boolean {
  // A service without a stable release has nothing to differ from.
  if (services.some(({ action, changes }) => action === "release" && changes.length === 0)) return true;
  const changed = services.filter(({ action }) => action === "release" || action === "amend");
  if (changed.some(({ changes }) => changes.some((field) => convertedFields.has(field)))) return true;
  // The plan does not name the changed fields of a job.
  return jobs.some(({ action }) => action !== "none" && action !== "remove");
}

/**
 * One entry for each rename, for each deployment that is rolled back to make way, then for each service, then for each job. In a dry run,
 * the unchanged ones share the last line.
 */
export function planLines(plan: DeployPlan, isDry: boolean): readonly string[] {
  const { services, replaced, renamed = [], jobs = [] } = plan;
  const unchanged = isDry ? listUnchanged(plan) : [];
  const verb = isDry ? "would be" : "is";
  const names = new Map(services.map((service) => [service.name, nameInApplication(service)]));
  const titleInPlan = (deployment: string): string => {
    const { name: service, ending } = splitEnding(deployment);
    return releaseTitle((names.get(service) ?? service) + ending);
  };
  return [
    ...renamed.map(({ from, to }) => `${from} ${verb} renamed to ${to}`),
    ...replaced.map((id) => `${titleInPlan(id)} ${verb} rolled back`),
    ...services.filter((service) => !unchanged.includes(service)).map((service) => servicePlanText(service, verb)),
    ...jobs.filter((job) => !unchanged.includes(job)).map((job) => jobPlanLine(job, verb, titleInPlan)),
    ...(unchanged.length === 0 ? [] : [`unchanged: ${unchanged.map(nameInApplication).join(", ")}`]),
  ];
}

/** `verb` is "is" or "would be". A release that takes more than one step has a second line, with its strategy. */
function servicePlanText(service: ServicePlan, verb: string): string {
  const { action, changes, rollout } = service;
  const name = nameInApplication(service);
  const release = `release ${splitEnding(service.deployment ?? "").ending.slice(1)}`;
  const size = instancesText(service);
  const changed = changes.length === 0 ? "" : `; changed: ${withoutParents(changes).map(fieldText).join(", ")}`;
  switch (action) {
    case "none":
      return `${name} needs no new release; it has ${size}`;
    case "amend": {
      // Whoever has changed a tag expects a release.
      const because = changes.includes("imageTag") ? ", because its image has the same digest as before" : "";
      return `${name} ${verb} updated without a new release${because}; it has ${size}${changed}`;
    }
    case "under-way":
      return `${release} of ${name} is under way already`;
    case "release": {
      const hold = rollout.holdMs === 0 ? "" : `, then a hold of ${timeText(rollout.holdMs)}`;
      const released = `${name} ${verb} deployed as ${release}, with ${size}${changed}`;
      if (rollout.strategy === "immediate" && hold === "") return released;
      return `${released}\n  ${rollout.strategy}: ${stepsText(rollout.steps)}${hold}`;
    }
  }
}

/** `environment.NAME` says all that `environment` does. */
const withoutParents = (changes: readonly string[]): readonly string[] =>
  changes.filter((change) => !changes.some((other) => other.startsWith(`${change}.`)));

/** A stored field in words: "memory limit" for `memoryLimitBytes`. The name of a changed variable stays as it is. */
function fieldText(field: string): string {
  if (!/^[a-z]+(?:[A-Z][a-z]+)+$/.test(field)) return field;
  return field.replace(/(?:Ms|Millis|Bytes)$/, "").replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

/** "1 instance instead of 3". The earlier count is named only if it differs; a new service has none. */
function instancesText({ total, totalBefore }: ServicePlan): string {
  const changesCount = totalBefore !== null && totalBefore !== total;
  return counted(total, "instance") + (changesCount ? ` instead of ${totalBefore}` : "");
}

/** "5% for 90s → gate, 50% until promoted → 100%". A gate is a step that a person must approve. */
export const stepsText = (steps: readonly Step[]): string =>
  steps.map(({ split, observeMs, gate }) => `${gate ? "gate, " : ""}${percent(split)}${observationText(observeMs)}`).join(" → ");

/** A step with `observeMs` null is observed until a person promotes it, and one with 0 is not observed at all. */
function observationText(observeMs: number | null): string {
  if (observeMs === null) return " until promoted";
  return observeMs === 0 ? "" : ` for ${timeText(observeMs)}`;
}

// A deployment's state

/** "release 3 of web", or "release 3 of shop/web" where the id is not what people wrote. */
export const titleOf = ({ id, fullName }: Pick<DeploymentSummary, "id" | "fullName">): string =>
  releaseTitle(shownName(id, fullName));

/** "release 3 of web is complete". */
export const stateLine = (deployment: DeploymentSummary): string => `${titleOf(deployment)} ${stateText(deployment)}`;

/** The words that follow a deployment's title, such as "is observing 5% (step 1 of 4)". `split` is the candidate's share of requests. */
export function stateText(deployment: DeploymentSummary): string {
  const { state, split, step, steps, reason, waitsFor } = deployment;
  const whichStep = steps.length === 1 ? "" : ` (step ${step} of ${steps.length})`;
  const because = reason === "" ? "" : `: ${printable(reason)}`;
  const isSplit = splitsVisitors(deployment);
  const takenOver = isSplit ? "has 100%" : "has taken over";
  switch (state) {
    case "queued":
      return `is queued${because}`;
    case "preparing":
      return `is preparing${whichStep}${because}`;
    case "shifting":
      if (!isSplit) return "is ready, and waits for the cluster's proxies to confirm it";
      return `is shifting to ${percent(split)}${whichStep}`;
    case "observing":
      return isSplit ? `is observing ${percent(split)}${whichStep}` : `is being observed${whichStep}`;
    case "waiting":
      if (!isSplit) return waitsFor === "paused" ? `is ${printable(reason)}` : `is waiting${because}`;
      // The reason of a pause itself says that the deployment is paused, so it stands in the place of "waiting".
      if (waitsFor === "paused") return `is ${printable(reason)}, at ${percent(split)}`;
      return `is waiting at ${percent(split)}${because}`;
    case "holding":
      if (deployment.isUntried) return "is not tried yet, because its application is stopped";
      return hasOldInstances(deployment) ? `${takenOver}; the old instances still run` : "is running";
    case "draining":
      return hasOldInstances(deployment) ? `${takenOver}; the old instances drain` : "is running";
    case "rolling-back":
      return `is rolling back${because}`;
    case "completed":
      return "is complete";
    case "rolled-back":
      return `was rolled back${because}`;
    case "cancelled":
      return `was cancelled${because}`;
    case "failed":
      return `has failed${because}`;
  }
}

/** "shop/db.0 is starting with release 2". */
export const instanceLine = ({ name, text }: InstanceProgress): string => `${name} ${printable(text)}`;

/** The command that a person can type now. Undefined unless the deployment is holding, waiting or observing. */
export function nextText({
  state,
  waitsFor,
  id,
  fullName = id,
  application,
  isSuspended,
  isUntried,
}: DeploymentSummary): string | undefined {
  if (isUntried) return `the start tries it, and rolls it back if it fails: aether app start ${application}`;
  if (isSuspended)
    return (
      `to go back: aether deploy rollback ${fullName}; to go on all the same: aether app promote ${fullName} --force; ` +
      "if one visitor suspends each release: declare your proxies as trusted, then set ignore_single_client = true in [deployment]"
    );
  if (state === "holding") return `to end the hold: aether app complete ${fullName}`;
  // A paused deployment is in the state "waiting" too, so this case must come first.
  if (waitsFor === "paused") return `to go on: aether app resume ${fullName}`;
  if (state === "waiting") return `to go on: aether app promote ${fullName}; to go back: aether deploy rollback ${fullName}`;
  if (state === "observing") return `to watch it: aether app status ${fullName} --watch`;
  return undefined;
}

/** The command that takes these deployments back once they are complete. Undefined if none has an earlier release. */
export function rollbackCommand(all: readonly DeploymentSummary[]): string | undefined {
  const revertible = all.filter(({ state, from }) => state === "completed" && from !== null);
  const [first] = revertible;
  if (first === undefined) return undefined;
  // The application's name means all that were released together, and a first release among them would refuse.
  if (all.length > 1 && revertible.length === all.length) return `aether app rollback ${first.application}`;
  return revertible.map((one) => `aether app rollback ${ownerName(one.service, one)}`).join(" && ");
}

/** When a deployment that is suspended, or whose instances do not start, will be rolled back. Undefined if it has no such deadline. */
export function stuckText(deployment: DeploymentShown): string | undefined {
  const { service, rollsBackAt, isSuspended } = deployment;
  if (rollsBackAt === null) return undefined;
  const timeOfDay = momentText(rollsBackAt).slice("YYYY-MM-DD ".length);
  if (isSuspended) return `unless you promote it, ${titleOf(deployment)} is rolled back at ${timeOfDay} UTC`;
  const rollback = `aether app rollback ${ownerName(service, deployment)}`;
  return `unless its instances start, ${titleOf(deployment)} is rolled back by ${timeOfDay} UTC; to do that now: ${rollback}`;
}

/** During a deployment the instances of both releases add up to more than the total, so each release is counted by itself. */
export function scaledText({ name, fullName, total, ready, sides }: ServiceShown): string {
  const readyOfEach = sides.map((side) => `${side.ready} ready of release ${side.release}`);
  const readyText = sides.length > 1 ? readyOfEach.join(", ") : `${ready} ready`;
  return `${shownName(name, fullName)} is scaled to ${total}: ${readyText}`;
}

// The full status

/** `live`: a comparison of the two sides that is newer than the one in the log, and is shown in its place. */
export function statusText(deployment: DeploymentShown, live: Judgement | null, paint: Paint): string {
  const { strategy, steps, from, stable, candidate } = deployment;
  const comparison = live ?? deployment.judgement;
  const lines = [
    `${stateLine(deployment)}${timingText(deployment)}`,
    `release   ${releaseText(deployment)}${from === null ? "" : `, after ${from}`}`,
    `strategy  ${strategy}: ${stepsText(steps)}`,
  ];
  if (comparison !== null) lines.push(`verdict   ${paintState(comparison.verdict, paint)}: ${comparison.why}`);
  for (const instance of deployment.instances ?? []) lines.push(`instance  ${instanceLine(instance)}`);
  const columns: readonly SideColumn[] = [
    { title: "STABLE", side: stable, counts: comparison?.stable },
    { title: "CANDIDATE", side: candidate, counts: comparison?.candidate },
  ];
  // Old and new instances serve together in an update in place, so the sides have no shares to compare.
  const table = deployment.instances === undefined ? sidesTable(columns, comparison?.slowMs ?? null) : "";
  return `${lines.join("\n")}\n${table === "" ? "" : `\n${table}`}`;
}

/** How long ago a deployment ended, or how long its present step or hold still lasts. Both are measured by this computer's clock. */
function timingText({ state, since, until }: DeploymentShown): string {
  const now = Date.now();
  // The cluster's clock may be ahead of this computer's, and an age must not be negative.
  if (isFinal(state)) return ` (${humanDuration(Math.max(0, now - since))} ago)`;
  if (until === null) return "";
  return until > now ? `; ${humanDuration(until - now)} left` : "; its time is over";
}

/** A row is left out if no side has a value for it; if only one side lacks the value, its cell is "-". Without rows the table is "". */
function sidesTable(columns: readonly SideColumn[], slowMs: number | null): string {
  const rows = sideRows(slowMs).filter((row) => columns.some((column) => row.cellOf(column) != null));
  if (rows.length === 0) return "";
  const valueColumns = columns.map((column) => ({ title: column.title, cell: (row: SideRow) => row.cellOf(column) ?? "-" }));
  return renderTable<SideRow>([{ title: "", cell: (row) => row.name }, ...valueColumns], rows);
}

/** `slowMs` is the time above which a request counts as slow. Without it there is no row of slow requests. */
function sideRows(slowMs: number | null): readonly SideRow[] {
  const rows: SideRow[] = [
    { name: "release", cellOf: ({ side }) => side && releaseText(side) },
    { name: "ready", cellOf: ({ side }) => side && `${side.ready}/${side.desired}` },
    { name: "share", cellOf: ({ side }) => side && percent(side.share) },
    { name: "requests", cellOf: ({ counts }) => counts && String(counts.requests) },
    { name: "errors", cellOf: ({ counts }) => counts && shareOfRequestsText(counts.errors, counts) },
    { name: "p95", cellOf: ({ counts }) => (counts?.p95Ms == null ? null : `≤ ${counts.p95Ms} ms`) },
  ];
  if (slowMs !== null)
    rows.push({ name: `over ${slowMs} ms`, cellOf: ({ counts }) => counts && shareOfRequestsText(counts.slow, counts) });
  return rows;
}

/** "3 (1.5%)", or a plain "0", which also covers a side without requests. */
const shareOfRequestsText = (count: number, { requests }: Counts): string =>
  count === 0 ? "0" : `${count} (${((count / requests) * 100).toFixed(1)}%)`;

/** A comparison in one line, the candidate first. */
export const countsText = ({ stable, candidate }: Judgement): string =>
  Object.entries({ candidate, stable })
    .map(([name, { requests, errors, slow }]) => `${name}: ${requests} requests, ${errors} errors, ${slow} slow`)
    .join("; ");

// Small formatters

/** `share` is in basis points: 10,000 is 100 %. */
export const percent = (share: number): string => `${share / 100}%`;

/** Minutes for a whole number of them, and otherwise seconds: "5m", "120m", "90s", "0.5s", "0s". */
export function timeText(ms: number): string {
  const isWholeMinutes = ms > 0 && ms % 60_000 === 0;
  return isWholeMinutes ? `${ms / 60_000}m` : `${ms / 1_000}s`;
}

/** "7 (1.2.0)"; "7" for a release without a version; "-" if there is no release. */
export function releaseText({ release, version }: { readonly release: number | null; readonly version: string | null }): string {
  if (release === null) return "-";
  return version === null || version === "" ? `${release}` : `${release} (${printable(version)})`;
}

/** Colours the state of a deployment or a service, or the verdict of a comparison. Every word that is not listed here is yellow. */
export function paintState(state: string, paint: Paint): string {
  if (["completed", "running", "fine"].includes(state)) return paint("green", state);
  if (["rolling-back", "rolled-back", "failed", "failing", "down", "unreachable", "degraded", "broken", "worse"].includes(state))
    return paint("red", state);
  return paint("yellow", state);
}

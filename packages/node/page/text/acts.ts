/**
 * An act is work that the cluster carries out after a request: a restore, a release, a drain. Each kind is read from its own rows, so every
 * tab shows the same, also after a reload. `parts/act.tsx` draws them.
 */
import type { RestorationSummary } from "@aether/core/internal/cluster/backup-job/shapes";
import type { AppCopyShown } from "@aether/core/internal/delivery/app-copy/shapes";
import type { Serving } from "@aether/core/internal/delivery/application/serving";
import { listCaveats } from "@aether/core/internal/delivery/application/serving-text";
import type { DeploymentSummary, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { unreadableText } from "@aether/core/internal/storage/backup/unreadable-text";
import { listUndatedWarnings } from "@aether/core/internal/storage/database/undated-text";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import type { Tone } from "./tones.ts";
import { activityText, taskText, volumeNameOf } from "./volumes.ts";
import { counted } from "./words.ts";

export interface Act {
  readonly id: string;
  /** Such as "Restore of backup b359aec7". */
  readonly title: string;
  readonly state: "running" | "succeeded" | "failed" | "cancelled";
  /** When it has ended, or else begun. Absent where the cluster does not record that. */
  readonly at?: number;
  /** What it does now, what it has come to, or why it has failed. */
  readonly details: readonly string[];
  /** From 0 to 1, where that is known. */
  readonly part?: number;
}

export interface JobAct extends Act {
  readonly at: number;
  readonly jobs: readonly JobShown[];
  readonly replacesData: boolean;
}

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** A success is shown for an hour. A failure stays for a day, unless a newer act takes its place. */
export function isRecent({ state, at }: Act, now: number): boolean {
  if (state === "running" || at === undefined) return true;
  return now - at < (state === "failed" ? dayMs : hourMs);
}

const freshMs = 5 * 60_000;

/** It runs, or has ended so lately that an outage may be its doing. */
export const isFresh = ({ state, at = -Infinity }: Act, now: number): boolean => state === "running" || now - at < freshMs;

export interface Outcome {
  /** It follows the act's title. */
  readonly ending: string;
  readonly tone: Tone;
  readonly lines: readonly string[];
}

const outcomes: Readonly<Record<Act["state"], Outcome>> = {
  running: { ending: "is under way", tone: "busy", lines: [] },
  succeeded: { ending: "has succeeded", tone: "good", lines: [] },
  failed: { ending: "has failed", tone: "bad", lines: [] },
  cancelled: { ending: "was cancelled", tone: "idle", lines: [] },
};

export const describeOutcome = ({ state }: Act): Outcome => outcomes[state];

/** Of an act whose work is done, and after which `application`, or else all, should serve. Until they do, it is no success. */
export function describeServing(serving: Serving | undefined, application: string | undefined): Outcome {
  if (serving === undefined)
    return { ending: "has ended", tone: "busy", lines: ["It is not known yet whether visitors are served"] };
  const lines = serving.outages.map(({ name, why }) => `${name}: ${why}`);
  if (serving.state === "starting") return { ending: "has ended, and services are starting", tone: "busy", lines };
  if (serving.state === "down") {
    const isUnheard = serving.outages.length > 0 && serving.outages.every((outage) => outage.isUnheard);
    const state = isUnheard ? "may be down" : "does not serve now";
    return { ending: `has ended, but ${application ?? "something"} ${state}`, tone: "bad", lines };
  }
  if (serving.state === "serves")
    return { ...outcomes.succeeded, lines: [`${application ?? "Every application"} serves`, ...listCaveats(serving)] };
  return {
    ...outcomes.succeeded,
    lines: application === undefined ? [] : [`${application} is stopped or in maintenance, wholly or in part`],
  };
}

export const isUp = (serving: Serving | undefined): boolean => serving?.state === "serves" || serving?.state === "paused";

/** Of an act after which visitors were served. `serving` is the present verdict. */
export const describeServed = (serving: Serving | undefined, application: string | undefined): Outcome =>
  isUp(serving) ? describeServing(serving, application) : outcomes.succeeded;

/** Of an act that had long ended when the page was opened. The cluster does not record whether visitors were served after it. */
export function describeUnwatched(serving: Serving | undefined, application: string | undefined): Outcome {
  const lines = serving?.state === "down" ? [`At present ${application ?? "something"} does not serve`] : [];
  return { ending: "is complete", tone: "idle", lines };
}

/** The state of the whole, from those of its parts. Parts are cancelled because another has failed, so a failure ranks higher. */
const joinStates = (states: readonly Act["state"][]): Act["state"] =>
  (["running", "failed", "cancelled"] as const).find((state) => states.includes(state)) ?? "succeeded";

/** The newest first. The jobs of one request are one act, and their ids end alike. */
export function listJobActs(jobs: readonly JobShown[]): readonly JobAct[] {
  const requests = Map.groupBy(
    jobs.toSorted((a, b) => b.requestedAt - a.requestedAt),
    ({ id }) => id.slice(-8),
  );
  return Array.from(requests, ([id, own]) => describeJobs(id, own));
}

/** All that run, the last restore, and the last other act of a person. A backup follows each restore, and must not hide its outcome. */
export function chooseJobActs(acts: readonly JobAct[]): readonly JobAct[] {
  const lastRestore = acts.find(({ replacesData }) => replacesData);
  const lastByPerson = acts.find(({ jobs }) => jobs.every(isByPerson));
  return acts.filter((act) => act.state === "running" || act === lastRestore || act === lastByPerson);
}

const isByPerson = ({ dueAt, task }: JobShown): boolean =>
  dueAt === null && task.kind !== "read" && !["afterRestore", "forLog", "upkeep"].some((mark) => mark in task);

function stateOfJob({ state }: JobShown): Act["state"] {
  return state === "succeeded" || state === "failed" || state === "cancelled" ? state : "running";
}

function describeJobs(id: string, jobs: readonly JobShown[]): JobAct {
  const state = joinStates(jobs.map(stateOfJob));
  // In a restore to a time, only the database's job names that time.
  const leading = jobs.find((job) => "replay" in job.task) ?? jobs[0]!;
  const telling = state === "succeeded" && jobs.length > 1 ? [] : jobs.filter((job) => stateOfJob(job) === state);
  const details = telling.flatMap((job) => {
    const activity = activityText(job);
    if (activity === "") return [];
    return jobs.length > 1 ? `${volumeNameOf(job)}: ${activity}` : activity;
  });
  const sum = (key: "doneBytes" | "totalBytes"): number => jobs.reduce((all, { progress }) => all + (progress?.[key] ?? 0), 0);
  return {
    id,
    title: taskText(leading),
    state,
    at: Math.max(...jobs.map(({ requestedAt, endedAt }) => (state === "running" ? requestedAt : (endedAt ?? 0)))),
    details: [...details, ...listUndatedWarnings(jobs), ...jobs.flatMap(({ outcome }) => unreadableText(outcome) ?? [])],
    ...(sum("totalBytes") > 0 && { part: sum("doneBytes") / sum("totalBytes") }),
    jobs,
    replacesData: ["restore", "rollback", "empty", "reclaim"].includes(leading.task.kind),
  };
}

/** A restoration whose member has died stays staged until the next one begins. One that lives makes a step every few seconds. */
const stalledMs = 10 * 60_000;

export function describeRestoration(restoration: RestorationSummary, now: number): Act {
  const { id, at, state, source, things, parts, stagedParts } = restoration;
  const origin = source.commit === null ? `entry ${source.index}` : `backup ${source.commit.slice(0, 8)}`;
  const act = { id, at, title: `Restore of the cluster's state to ${origin}` };
  if (state === "applied") return { ...act, state: "succeeded", details: [`It has changed ${counted(things, "thing")}`] };
  if (state === "staging" && now - at < stalledMs) return { ...act, state: "running", details: [], part: stagedParts / parts };
  return { ...act, state: "failed", details: ["It was interrupted or overtaken by a change, and has changed nothing"] };
}

const deploymentEnds: Readonly<Partial<Record<DeploymentSummary["state"], Act["state"]>>> = {
  completed: "succeeded",
  cancelled: "cancelled",
  "rolled-back": "failed",
  failed: "failed",
};
const deploymentTitles = { deploy: "Release of", rollback: "Return to an earlier release of", restore: "Restored release of" };

export interface ReleaseAct extends Act {
  readonly services: readonly (ServiceShown & { readonly deployment: DeploymentSummary })[];
}

/** The releases that are under way, and the newest. The deployments of one request are one act. An untried one begins at the start. */
export function listReleaseActs(all: readonly ServiceShown[]): readonly ReleaseAct[] {
  const deployed = all.flatMap(({ deployment, ...service }) => (deployment === null ? [] : { ...service, deployment }));
  const newestFirst = deployed.toSorted((a, b) => b.deployment.requestedAt - a.deployment.requestedAt);
  const requests = Map.groupBy(newestFirst, ({ deployment }) => deployment.requestedAt);
  return [...requests.values()].flatMap((services, place) => {
    const tried = services.filter(({ deployment }) => !deployment.isUntried);
    if (tried.length === 0) return [];
    const act = describeRelease(tried);
    return place === 0 || act.state === "running" ? act : [];
  });
}

function describeRelease(services: ReleaseAct["services"]): ReleaseAct {
  const stateOf = ({ deployment }: (typeof services)[number]) => deploymentEnds[deployment.state] ?? "running";
  const state = joinStates(services.map(stateOf));
  const { id, cause, requestedAt } = services[0]!.deployment;
  const details = services
    .filter((service) => state !== "succeeded" && stateOf(service) === state)
    .map((service) => {
      const { state: step, reason } = service.deployment;
      return `${nameInApplication(service)}: ${step.replace("-", " ")}${reason === "" ? "" : `: ${reason}`}`;
    });
  const title = `${deploymentTitles[cause]} ${services.map(nameInApplication).join(", ")}`;
  const at = state === "running" ? requestedAt : Math.max(...services.map(({ deployment }) => deployment.since));
  return { id, title, state, at, details, services };
}

/** The cluster keeps a stop, start or restart only while it is under way. Its outcome is the state of the service. */
export function listOrderActs(services: readonly ServiceShown[]): readonly Act[] {
  const ordered = services.flatMap(({ order, ...service }) => (order ? { ...order, name: nameInApplication(service) } : []));
  const titles = { stop: "Stop", start: "Start", restart: "Restart" };
  return Array.from(
    Map.groupBy(ordered, ({ kind }) => kind),
    ([kind, own]) => ({
      id: kind,
      title: `${titles[kind]} of ${own.map(({ name }) => name).join(", ")}`,
      state: "running",
      details: own.flatMap(({ name, waitsFor }) => (waitsFor === null ? [] : `${name} waits for ${waitsFor}`)),
    }),
  );
}

export const scaleId = (id: string, total: number): string => `scale ${id} ${total}`;

export interface Scaled {
  /** Of the service or the workload. */
  readonly id: string;
  readonly name: string;
  readonly total: number;
  /** How many of them should run, and how many are ready. */
  readonly wanted: number;
  readonly ready: number;
  /** Why instances are missing. */
  readonly reason: string | undefined;
  readonly isFailing: boolean;
}

export function describeScale({ id, name, total, wanted, ready, reason, isFailing }: Scaled): Act {
  const act = { id: scaleId(id, total), title: `Scaling of ${name} to ${counted(total, "instance")}` };
  if (ready === wanted) return { ...act, state: "succeeded", details: [] };
  const details = [`${ready} of ${wanted} ready`, ...(reason === undefined ? [] : [reason])];
  return { ...act, state: isFailing ? "failed" : "running", details };
}

export const removalId = (names: readonly string[]): string => `remove ${names.toSorted().join(" ")}`;

/** A removed service leaves no row. So only `asked`, the id of the act that the person has asked for, tells of one that has gone. */
export function describeRemoval(services: readonly ServiceShown[], asked = ""): Act | null {
  const askedNames = /^remove ([a-z0-9 -]+)$/.exec(asked)?.[1]?.split(" ") ?? [];
  const present = services.map(nameInApplication);
  const gone = askedNames.filter((name) => !present.includes(name));
  const leaving = services.filter(({ state }) => state === "removing");
  const names = [...gone, ...leaving.map(nameInApplication)];
  if (names.length === 0) return null;
  const act = { id: removalId(names), title: `Removal of ${names.toSorted().join(", ")}` };
  if (leaving.length === 0) return { ...act, state: "succeeded", details: ["The volumes stay"] };
  const details = leaving.map((service) => `${nameInApplication(service)} has ${counted(service.ready, "ready instance")} left`);
  return { ...act, state: "running", details };
}

export function describeCopy({ name, original, phase, fault, jobs, maskJob, starting }: AppCopyShown): Act {
  const act = { id: name, title: `Copy of ${original}` };
  if (phase === "failed") return { ...act, state: "failed", details: [fault ?? "", "It stays stopped"] };
  const filling = listJobActs(jobs).find(({ state }) => state === "running");
  if (filling !== undefined) return { ...filling, ...act };
  if (phase === "masking") return { ...act, state: "running", details: [`${maskJob} masks the data`] };
  if (phase !== "ready") return { ...act, state: "running", details: ["Its services and secrets are being prepared"] };
  if (starting.length > 0) return { ...act, state: "running", details: [`Starting ${starting.join(", ")}`] };
  return { ...act, state: "succeeded", details: listUndatedWarnings(jobs) };
}

/** `instances` are those that the node still has. Null for a node on duty. */
export function describeDrain(duty: string, waitsFor: string | null, instances: number): Act | null {
  const act = { id: "drain", title: "Drain" };
  if (duty === "decommissioned") return { ...act, state: "succeeded", details: ["It gets no work until it is back on duty"] };
  if (duty !== "draining") return null;
  const left = instances === 0 ? [] : [`It still has ${counted(instances, "instance")}`];
  return { ...act, state: "running", details: [...left, ...(waitsFor === null ? [] : [waitsFor])] };
}

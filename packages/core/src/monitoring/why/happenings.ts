/** The events that can matter to something nearby: how each reads, how it is taken back, and how often its kind breaks something. */
import { ServiceReleased } from "../../delivery/application/events.ts";
import { isTakenBack } from "../../delivery/application/jobs.ts";
import { services } from "../../delivery/application/state.ts";
import { deployments, deploymentsOf } from "../../delivery/deployment/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import { operations } from "../../maintenance/operation/state.ts";
import type { ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import type { VolumeJobRequested } from "../../storage/job/events.ts";
import { parentOf, replacesData, volumeJobs } from "../../storage/job/state.ts";
import type { AccessOpened } from "../../workloads/exec/events.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { WorkloadDeclared, WorkloadRunEnded } from "../../workloads/workload/events.ts";
import { serviceIdOf, workloads } from "../../workloads/workload/state.ts";
import { changedReleaseKeys, formatKeys } from "../changes/keys.ts";
import { because, change, link, type Explanation, type Inquiry } from "./chain.ts";
import {
  correctBlueprint,
  describeDeclaration,
  describeRelease,
  describeScaling,
  eventsOfService,
  eventsOfWorkload,
} from "./definitions.ts";
import { nounOf, type Logged } from "./history.ts";
import { explainSecretChange, hasFirstValue, listSecretChanges, secretName } from "./needs.ts";
import { volumeName } from "./volume-rules.ts";

export interface Happening {
  readonly explanation: Explanation;
  /** One of `weights`. */
  readonly weight: number;
  /** As a coincidence. Default: the text of its first link. */
  readonly text?: string;
  /** Of a definition. */
  readonly keys?: readonly ChangedKey[];
  readonly isFirst?: boolean;
  /** When it began to act, and when it had its whole effect. Default: the time of its entry. */
  readonly span?: { readonly from: number; readonly until: number };
  /** When a rollback ended its effect. */
  readonly undoneAt?: number | undefined;
}

/** `none` is for what is only listed as a coincidence. */
export const weights = { data: 2, definition: 1, interference: 0.7, restart: 0.25, none: 0 };

type Reader = (logged: Logged, inquiry: Inquiry) => Happening | undefined;

export const readHappening: Reader = (logged, inquiry) => readers[logged.event.type]?.(logged, inquiry);
export const isHappening = ({ event }: Logged): boolean => event.type in readers;

/** What the leader does by itself has no author. */
function describe(logged: Logged, inquiry: Inquiry, text: string, undo?: string): Explanation {
  const { event, actor, commit } = logged;
  const origin = actor.role === "operator" || commit !== undefined ? logged : undefined;
  return change(inquiry, link(`${nounOf(event)}/${event.id}`, text, logged), origin, undo);
}

const plain =
  (weight: number, wording: (event: Logged["event"], inquiry: Inquiry) => string | undefined): Reader =>
  (logged, inquiry) => {
    const text = wording(logged.event, inquiry);
    return text === undefined ? undefined : { weight, explanation: describe(logged, inquiry, text) };
  };

const workName = (id: string, { world }: Inquiry): string => fullNameOf(world, serviceIdOf(world, id));
const ofNode = (what: string, weight = weights.none): Reader => plain(weight, ({ id }) => `node ${id} ${what}`);

const release: Reader = ({ event }, inquiry) => {
  const deployment = inquiry.world.get(deployments, event.id);
  if (deployment === undefined) return undefined;
  const { row } = deployment;
  const reached = (...states: readonly string[]) => row.timeline.find(({ what }) => states.includes(what))?.at;
  const until = reached("holding", "draining", "completed") ?? inquiry.now;
  const from = (row.release.inPlace ? row.timeline[0]?.at : reached("shifting", "observing")) ?? until;
  const next = deploymentsOf(inquiry.world, serviceOf(event.id)).findLast((each) => each.row.release.number > row.release.number);
  const undoneAt = next?.row.cause === "rollback" && next.row.state === "completed" ? next.row.since : undefined;
  const weight = isTakenBack(row.state) ? weights.none : weights.definition;
  return { ...describeRelease(inquiry, deployment), span: { from, until }, undoneAt, weight };
};

/** A person's release is one that needs no new instances, such as one with other routes. */
const amendment: Reader = (logged, inquiry) => {
  const { event, actor, commit, index } = logged;
  const [amended, before] = eventsOfService(inquiry, event.id, ServiceReleased).filter((each) => each.index <= index);
  if ((actor.role !== "operator" && commit === undefined) || amended === undefined) return undefined;
  const keys =
    before?.event.release.number === amended.event.release.number
      ? changedReleaseKeys(before.event.release, amended.event.release, inquiry.caller)
      : [];
  if (keys.length === 0) return undefined;
  const text = `a deployment of ${workName(event.id, inquiry)} changed ${formatKeys(keys)}`;
  return { keys, weight: weights.definition, explanation: { next: correctBlueprint, ...describe(logged, inquiry, text) } };
};

function findDeclaration(id: string, index: number, inquiry: Inquiry) {
  const workload = inquiry.world.get(workloads, id);
  if (workload === undefined || workload.row.spec.service !== undefined) return undefined;
  const declared = eventsOfWorkload(inquiry, workload, WorkloadDeclared).filter((each) => each.index <= index);
  return describeDeclaration(inquiry, workload, declared);
}

const declaration: Reader = ({ event, index }, inquiry) => {
  const found = findDeclaration(event.id, index, inquiry);
  return found && { ...found, weight: weights.definition };
};

/** A job's first run with a definition does something new. No rollback takes back what it has written. */
const jobRun: Reader = (logged, inquiry) => {
  const job = inquiry.world.get(workloads, parentOf(parentOf(logged.event.id)));
  if (job?.row.spec.type !== "job") return undefined;
  const name = workName(job.id, inquiry);
  const ends = eventsOfWorkload(inquiry, job, WorkloadRunEnded);
  const earlierEnd = ends.find(({ index }) => index < logged.index);
  const span = { from: logged.at, until: ends.findLast(({ index }) => index > logged.index)?.at ?? inquiry.now };
  const declared = findDeclaration(job.id, logged.index, inquiry);
  const run = link(`workload/${job.id}`, `job ${name} ran`, logged);
  const remedy = { undo: undefined, next: `to see what it did: aether logs ${name}` };
  if (declared !== undefined && (declared.index ?? 0) > (earlierEnd?.index ?? 0))
    return { span, weight: weights.data, explanation: { ...because(run, declared.explanation), ...remedy } };
  const weight = job.row.nextRunAt === null ? weights.interference : weights.restart;
  return { span, weight, explanation: { ...change(inquiry, run, undefined), ...remedy } };
};

const replacements: Readonly<Record<string, string>> = {
  empty: "was emptied",
  restore: "was restored from a backup",
  rollback: "was put back to a snapshot",
  reclaim: "was given data that had been set aside",
};
const replacedKeptMs = 86_400_000;

const dataReplacement: Reader = (logged, inquiry) => {
  const { id, task } = logged.event as typeof VolumeJobRequested.Type;
  const job = inquiry.world.get(volumeJobs, id)?.row;
  if (!replacesData(task) || job?.state === "failed" || job?.state === "cancelled") return undefined;
  const volume = parentOf(id);
  const name = volumeName(inquiry, volume);
  // `--undo` takes back the newest replacement.
  const isNewest = inquiry.world
    .by(volumeJobs, "volume", volume)
    .every(({ row }) => !replacesData(row.task) || row.state !== "succeeded" || row.requested.index <= logged.index);
  const isKept = job?.outcome.kept?.volumes.includes(volume) === true && inquiry.now - logged.at < replacedKeptMs;
  const undo = isNewest && isKept ? `aether volume restore ${name} --undo` : undefined;
  const explanation = describe(logged, inquiry, `volume ${name} ${replacements[task.kind]}`, undo);
  return {
    weight: weights.data,
    span: { from: logged.at, until: job?.endedAt ?? logged.at },
    explanation: { next: `aether volume backup list ${name}`, ...explanation },
  };
};

const secretChange =
  (what: string): Reader =>
  (logged, inquiry) => {
    const changes = listSecretChanges(inquiry, logged.event.id);
    if (hasFirstValue(inquiry, logged.event.id) || !changes.some(({ index }) => index === logged.index)) return undefined;
    const explanation = explainSecretChange(inquiry, logged);
    const isNewest = changes[0]?.index === logged.index;
    const text = `the secret ${secretName(inquiry, logged.event.id)} ${what}`;
    return { text, weight: weights.definition, explanation: isNewest ? explanation : { ...explanation, undo: undefined } };
  };

/** Downloads and forwarded ports change nothing in an instance. */
const accessTexts: Readonly<Record<string, (target: string) => string>> = {
  exec: (program) => `${program} was run in`,
  upload: (path) => `files were copied to ${path} in`,
  shell: () => "a shell was opened in",
  console: () => "the console was opened of",
};

const access: Reader = (logged, inquiry) => {
  const { id, kind, target, placement, by } = logged.event as typeof AccessOpened.Type;
  const what = accessTexts[kind]?.(JSON.stringify(target));
  if (what === undefined) return undefined;
  const text = `${what} ${fullNameOfPart(inquiry.world, parentOf(placement)) ?? parentOf(placement)}`;
  const explanation = change(inquiry, link(`access/${id}`, text, logged), { ...logged, actor: { name: by } });
  return {
    text: `${text}, by ${by}`,
    weight: weights.interference,
    explanation: { ...explanation, next: `ask ${by} what was changed there` },
  };
};

const scaling: Reader = (logged, inquiry) => {
  const { id, total } = logged.event;
  const service = inquiry.world.get(services, id);
  const newest = service && describeScaling(inquiry, service);
  if (newest?.index === logged.index && logged.actor.role !== "member")
    return { weight: weights.interference, explanation: newest.explanation };
  return {
    weight: weights.none,
    explanation: describe(logged, inquiry, `${workName(id, inquiry)} was scaled to ${String(total)}`),
  };
};

const serviceOrder: Reader = (logged, inquiry) => {
  const { id, kind } = logged.event;
  const name = workName(id, inquiry);
  const isStopped = kind === "stop" && inquiry.world.get(services, id)?.row.isStopped === true;
  const explanation = describe(
    logged,
    inquiry,
    `${name} was ordered to ${String(kind)}`,
    isStopped ? `aether app start ${name}` : undefined,
  );
  return { weight: isStopped ? weights.data : weights.restart, explanation };
};

/** The leader stops and restarts workloads for a release or a changed secret, which are then the happening. */
const workloadOrder =
  (weight: number, what: string, wanted: string): Reader =>
  (logged, inquiry) => {
    const row = inquiry.world.get(workloads, logged.event.id)?.row;
    // An application's job is created as stopped.
    if (row?.created === logged.index) return undefined;
    const counts = row?.wanted === wanted && row.spec.service === undefined && logged.actor.role !== "member";
    const explanation = describe(logged, inquiry, `${workName(logged.event.id, inquiry)} ${what}`);
    return { weight: counts ? weight : weights.none, explanation };
  };

const readers: Readonly<Record<string, Reader>> = {
  DeploymentRequested: release,
  ServiceReleased: amendment,
  WorkloadDeclared: declaration,
  PlacementMade: jobRun,
  VolumeJobRequested: dataReplacement,
  VolumePromoted: plain(weights.data, ({ id }, inquiry) => `volume ${volumeName(inquiry, id)} went on from its copy`),
  VolumeDeletionOrdered: plain(weights.data, ({ id }, inquiry) => `volume ${volumeName(inquiry, id)} was deleted`),
  SecretSet: secretChange("was set"),
  SecretRemoved: secretChange("was removed"),
  SecretReverted: secretChange("got its earlier value"),
  SecretVersionSeen: secretChange("changed in its store"),
  AccessOpened: access,
  ServiceScaled: scaling,
  ServiceOrderBegun: serviceOrder,
  ServiceRenamed: plain(weights.definition, ({ id }, inquiry) => `a service was renamed to ${workName(id, inquiry)}`),
  ServiceSlotsStopped: plain(
    weights.interference,
    ({ id }, inquiry) => `an instance of ${workName(id, inquiry)} was stopped or started`,
  ),
  WorkloadRestarted: workloadOrder(weights.restart, "was restarted", "running"),
  WorkloadStopped: workloadOrder(weights.definition, "was stopped", "stopped"),
  WorkloadRemoved: plain(weights.definition, ({ id }, inquiry) =>
    inquiry.world.get(workloads, id)?.row.spec.service === undefined ? `${workName(id, inquiry)} was removed` : undefined,
  ),
  PlacementLinesKept: plain(weights.none, ({ id }) => `${parentOf(id)} failed`),
  PlacementStopOrdered: plain(weights.interference, ({ id, reason }) => {
    const what = { moved: "left its node", preempted: "was preempted" }[String(reason)];
    return what && `${parentOf(id)} ${what}`;
  }),
  AgentLost: ofNode("was lost", weights.restart),
  AgentReturned: ofNode("answered again"),
  AgentLabelled: ofNode("got other labels"),
  AgentDrainStarted: ofNode("was drained"),
  AgentRevoked: ofNode("was revoked"),
  AgentShutdownStarted: ofNode("was shut down"),
  NodeLost: ofNode("was lost"),
  FenceRequested: ofNode("was fenced"),
  PowerRequested: plain(weights.restart, ({ id, action }) => `node ${id} was switched (${String(action)})`),
  NodeTrialBegun: ofNode("began to try a new system", weights.interference),
  TargetEnded: plain(weights.interference, (event, { world }) => {
    const [id = "", node] = event.id.split("/");
    return `${world.get(operations, id)?.row.kind ?? "operation"} ${id} ended on node ${node}: ${String(event["outcome"])}`;
  }),
  ClusterConfigured: plain(weights.restart, () => "the cluster's file was applied"),
  UpgradeStarted: plain(weights.restart, () => "an upgrade of the cluster began"),
  SettingChanged: plain(weights.definition, ({ id, value }) => `the setting ${id} was set to ${JSON.stringify(value)}`),
  ThresholdsSet: plain(weights.definition, ({ id }) => `the thresholds of ${id} were set`),
  AlertRuleSet: plain(weights.definition, ({ id }) => `the alert rule ${id} was changed`),
};

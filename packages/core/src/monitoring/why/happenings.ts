/**
 * The events that can matter to something nearby: how each reads, how it is taken back, and how often its kind breaks something.
 * A request is not its result: it reads as done only if the log also has the event that completes it.
 */
import { revokedAfterReplacement, revokedForReplacement } from "../../cluster/cloud-instance/state.ts";
import { ServiceReleased } from "../../delivery/application/events.ts";
import { isTakenBack } from "../../delivery/application/jobs.ts";
import { services } from "../../delivery/application/state.ts";
import { deployments, deploymentsOf, type Deployment } from "../../delivery/deployment/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import type { World } from "../../kernel/world.ts";
import { operations } from "../../maintenance/operation/state.ts";
import type { ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { VolumeJobEnded, type VolumeJobRequested } from "../../storage/job/events.ts";
import { keptSnapshotPattern } from "../../storage/job/limits.ts";
import { parentOf, replacesData, volumeJobs } from "../../storage/job/state.ts";
import { AccessClosed, type AccessOpened } from "../../workloads/exec/events.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { WorkloadDeclared, WorkloadRunEnded } from "../../workloads/workload/events.ts";
import { serviceIdOf, workloads } from "../../workloads/workload/state.ts";
import { changedReleaseKeys, formatKeys } from "../../delivery/release/changed-keys.ts";
import { because, change, link, type Explanation, type Inquiry } from "./chain.ts";
import {
  correctBlueprint,
  describeDeclaration,
  describeRelease,
  describeScaling,
  eventsOfService,
  eventsOfWorkload,
  spanOfRelease,
} from "./definitions.ts";
import { nounOf, topicOf, type Logged } from "./history.ts";
import { explainSecretChange, hasFirstValue, listSecretChanges, secretName } from "./needs.ts";
import { adviseAfterSession } from "./session-advice.ts";
import { findReach } from "./session-reach.ts";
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
  readonly isRollback?: boolean;
  /** A `look` is a command or a shell in an instance, which may have changed nothing. The other kinds rank above it. */
  readonly kind?: "look" | "restore" | "secret";
  /** Its instance is gone, so it can have acted only through data that has outlived the instance. */
  readonly isIndirect?: boolean;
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
/** For a node that is lost. The event has the time of the cluster's verdict, and the outage has begun earlier. */
const longSilent = "had been silent for some time";

const ofNode = (what: string, weight = weights.none): Reader => plain(weight, ({ id }) => `node ${id} ${what}`);

/** `endings` has the words for each type of event that ends the order. `underWay` holds until the first of them. */
const order =
  (weight: number, underWay: string, endings: Readonly<Record<string, string>>): Reader =>
  (logged, inquiry) => {
    const { event, index } = logged;
    const noun = nounOf(event);
    const ending = inquiry.history
      .about(topicOf(noun, event.id))
      .findLast((later) => later.index >= index && later.event.type in endings);
    const subject = noun === "volume" ? `volume ${volumeName(inquiry, event.id)}` : `node ${event.id}`;
    return { weight, explanation: describe(logged, inquiry, `${subject} ${endings[ending?.event.type ?? ""] ?? underWay}`) };
  };

/** When a rollback ended the release's effect, whether during its deployment or as the next one. */
export function findRollbackEnd(world: World, { id, row }: Deployment): number | undefined {
  if (row.state === "rolled-back") return row.since;
  const next = deploymentsOf(world, serviceOf(id)).findLast((each) => each.row.release.number > row.release.number);
  return next?.row.cause === "rollback" && next.row.state === "completed" ? next.row.since : undefined;
}

const release: Reader = ({ event }, inquiry) => {
  const deployment = inquiry.world.get(deployments, event.id);
  if (deployment === undefined) return undefined;
  const { row } = deployment;
  const undoneAt = findRollbackEnd(inquiry.world, deployment);
  const weight = isTakenBack(row.state) ? weights.none : weights.definition;
  const isRollback = row.cause === "rollback";
  return { ...describeRelease(inquiry, deployment), span: spanOfRelease(row, inquiry.now), undoneAt, weight, isRollback };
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
  empty: "emptied",
  restore: "restored from a backup",
  rollback: "put back to a snapshot",
  reclaim: "given data that had been set aside",
};
const replacedKeptMs = 86_400_000;

const dataReplacement: Reader = (logged, inquiry) => {
  const { id, task } = logged.event as typeof VolumeJobRequested.Type;
  if (!replacesData(task)) return undefined;
  const job = inquiry.world.get(volumeJobs, id)?.row;
  const volume = parentOf(id);
  const name = volumeName(inquiry, volume);
  const isUndo = task.kind === "rollback" && keptSnapshotPattern.test(task.name);
  const replaced = isUndo ? "put back by the undo of a restore" : replacements[task.kind];
  // The row of an old job is forgotten.
  const state =
    job?.state ?? inquiry.history.of(`volume/${volume}`, VolumeJobEnded).find(({ event }) => event.id === id)?.event.state;
  if (state === undefined || state === "failed" || state === "cancelled") return undefined;
  if (state !== "succeeded") {
    const text = `volume ${name} ${state === "queued" ? "waits to be" : "is being"} ${replaced}`;
    return { weight: weights.none, explanation: describe(logged, inquiry, text) };
  }
  // `--undo` takes back the newest replacement.
  const isNewest = inquiry.world
    .by(volumeJobs, "volume", volume)
    .every(({ row }) => !replacesData(row.task) || row.state !== "succeeded" || row.requested.index <= logged.index);
  const isKept = job?.outcome.kept?.volumes.includes(volume) === true && inquiry.now - logged.at < replacedKeptMs;
  const undo = isNewest && isKept ? `aether volume restore ${name} --undo` : undefined;
  const explanation = describe(logged, inquiry, `volume ${name} was ${replaced}`, undo);
  return {
    kind: "restore",
    weight: weights.data,
    span: { from: logged.at, until: job?.endedAt ?? logged.at },
    explanation: { next: `aether volume backup list ${name}`, ...explanation, undoReplacesData: true },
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
    return {
      text,
      kind: "secret",
      weight: weights.definition,
      explanation: isNewest ? explanation : { ...explanation, undo: undefined },
    };
  };

/** Downloads and forwarded ports change nothing in an instance. */
const accessTexts: Readonly<Record<string, (target: string) => string>> = {
  exec: (program) => `${program} was run in`,
  upload: (path) => `files were copied to ${path} in`,
  shell: () => "a shell was opened in",
  console: () => "the console was opened of",
};

const access: Reader = (logged, inquiry) => {
  const { id, kind, target, placement, by, session } = logged.event as typeof AccessOpened.Type;
  const what = accessTexts[kind]?.(JSON.stringify(target));
  if (what === undefined) return undefined;
  const text = `${what} ${fullNameOfPart(inquiry.world, parentOf(placement)) ?? parentOf(placement)}`;
  const explanation = change(inquiry, link(`access/${id}`, text, logged), { ...logged, actor: { name: by } });
  const closing = inquiry.history.of(`access/${id}`, AccessClosed).find(({ event }) => event.session === session);
  const reach = findReach(id, placement, inquiry);
  return {
    text: `${text}, by ${by}`,
    ...(kind !== "upload" && { kind: "look" }),
    weight: reach === "nothing" ? weights.none : weights.interference,
    isIndirect: reach === "data",
    span: { from: logged.at, until: closing?.at ?? inquiry.now },
    explanation: { ...explanation, next: adviseAfterSession(inquiry.world, id, logged.at) },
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
    explanation: describe(logged, inquiry, `${workName(id, inquiry)} was told to scale to ${String(total)}`),
  };
};

const serviceOrder: Reader = (logged, inquiry) => {
  const { id, kind } = logged.event;
  const name = workName(id, inquiry);
  const isStopped = kind === "stop" && inquiry.world.get(services, id)?.row.isStopped === true;
  const explanation = describe(
    logged,
    inquiry,
    `${name} was told to ${String(kind)}`,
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
  VolumeDeletionOrdered: order(weights.data, "is being deleted", { VolumeDeleted: "was deleted", VolumeReleased: "was deleted" }),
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
    ({ id }, inquiry) => `an instance of ${workName(id, inquiry)} was told to stop or start`,
  ),
  WorkloadRestarted: workloadOrder(weights.restart, "was told to restart", "running"),
  WorkloadStopped: workloadOrder(weights.definition, "was told to stop", "stopped"),
  WorkloadRemoved: plain(weights.definition, ({ id }, inquiry) =>
    inquiry.world.get(workloads, id)?.row.spec.service === undefined ? `${workName(id, inquiry)} was removed` : undefined,
  ),
  PlacementLinesKept: plain(weights.none, ({ id }) => `${parentOf(id)} failed`),
  PlacementStopOrdered: plain(weights.interference, ({ id, reason }) => {
    const what = { moved: "was told to leave its node", preempted: "was preempted" }[String(reason)];
    return what && `${parentOf(id)} ${what}`;
  }),
  AgentLost: ofNode(longSilent, weights.restart),
  AgentReturned: ofNode("answered again"),
  AgentLabelled: ofNode("got other labels"),
  AgentDrainStarted: order(weights.none, "is being drained", {
    AgentDrained: "was drained",
    AgentDrainCancelled: "began a drain that was cancelled",
    AgentLeft: "began a drain, and has left",
  }),
  AgentRevoked: plain(weights.none, ({ id, reason }) => {
    // The order to replace the machine is in the same entry.
    if (reason === revokedForReplacement) return undefined;
    return `node ${id} ${reason === revokedAfterReplacement ? "joined from a new machine" : "was revoked"}`;
  }),
  InstanceReplacementOrdered: order(weights.none, "is getting a new machine", { InstanceEnrolled: "got a new machine" }),
  AgentShutdownStarted: order(weights.none, "is shutting down", { AgentLeft: "was shut down" }),
  NodeLost: ofNode(longSilent),
  FenceRequested: order(weights.none, "is to be fenced", {
    FenceProven: "was fenced",
    FenceCancelled: "had a fence that was cancelled",
    FenceClosed: "had a fence that was closed without a proof",
  }),
  PowerRequested: plain(weights.restart, ({ id, action }) => `power ${String(action)} was requested for node ${id}`),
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

/** What has happened near the things of a chain at about the time of its symptom. Nothing here is claimed to be a cause. */
import { ServiceReleased } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import { passwordPathsOf } from "../../delivery/routing/guards.ts";
import { routings } from "../../delivery/routing/state.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { isOwn, serviceIdOf } from "../../network/status/refusals.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { AccessOpened } from "../../workloads/exec/events.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { placements } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { changedReleaseKeys, formatKeys } from "../changes/keys.ts";
import { isTenant, link, type Inquiry } from "./chain.ts";
import { describeDeclaration, describeRelease, eventsOfService, eventsOfWorkload } from "./definitions.ts";
import { clusterTopic, nodeTopic, nounOf, topicOf, workTopic, type Logged } from "./history.ts";
import { secretName } from "./needs.ts";
import type { Link } from "./shapes.ts";

/** How far before and after a symptom something counts as at the same time. Without a symptom, the last hour counts. */
const window = { beforeMs: 15 * 60_000, afterMs: 30_000, withoutSymptomMs: 3_600_000 };
const shownMax = 6;
const neighboursMax = 8;

type Wording = (logged: Logged, inquiry: Inquiry) => string | undefined;

const ofNode =
  (what: string): Wording =>
  ({ event }) =>
    `node ${event.id} ${what}`;
const ofWork =
  (what: string): Wording =>
  ({ event }, { world }) =>
    `${fullNameOf(world, serviceIdOf(world, event.id))} ${what}`;
const ofSecret =
  (what: string): Wording =>
  ({ event }, inquiry) =>
    `the secret ${secretName(inquiry, event.id)} ${what}`;
const withoutVerdict = (text?: string): string | undefined => text?.replace(", and has not worked yet", "");

/** Downloads and forwarded ports change nothing in an instance. */
const accessTexts: Readonly<Record<string, (target: string) => string>> = {
  exec: (program) => `${program} was run in`,
  upload: (path) => `files were copied to ${path} in`,
  shell: () => "a shell was opened in",
  console: () => "the console was opened of",
};

const wordings: Readonly<Record<string, Wording>> = {
  DeploymentRequested: ({ event }, inquiry) => {
    const deployment = inquiry.world.get(deployments, event.id);
    return deployment && withoutVerdict(describeRelease(inquiry, deployment).explanation.links[0]?.text);
  },
  WorkloadDeclared: ({ event, index }, inquiry) => {
    const workload = inquiry.world.get(workloads, event.id);
    if (workload === undefined || workload.row.spec.service !== undefined) return undefined;
    const declared = eventsOfWorkload(inquiry, workload, WorkloadDeclared).filter((each) => each.index <= index);
    return withoutVerdict(describeDeclaration(inquiry, workload, declared)?.explanation.links[0]?.text);
  },
  // A person's release is one that needs no new instances, such as one with other routes.
  ServiceReleased: ({ event, actor, index }, inquiry) => {
    const [amended, before] = eventsOfService(inquiry, event.id, ServiceReleased).filter((each) => each.index <= index);
    if (actor.role !== "operator" || amended === undefined || before === undefined) return undefined;
    const keys = changedReleaseKeys(before.event.release, amended.event.release);
    return keys.length === 0 ? undefined : `a deployment of ${fullNameOf(inquiry.world, event.id)} changed ${formatKeys(keys)}`;
  },
  ServiceScaled: (logged, inquiry) => ofWork(`was scaled to ${String(logged.event["total"])}`)(logged, inquiry),
  ServiceOrderBegun: (logged, inquiry) => ofWork(`was ordered to ${String(logged.event["kind"])}`)(logged, inquiry),
  WorkloadRestarted: ofWork("was restarted"),
  WorkloadStopped: ofWork("was stopped"),
  PlacementLinesKept: ({ event }) => `${event.id.replace(/\.[^.]+$/, "")} failed`,
  PlacementStopOrdered: ({ event }) => {
    const what = { moved: "left its node", preempted: "was preempted" }[String(event["reason"])];
    return what && `${event.id.replace(/\.[^.]+$/, "")} ${what}`;
  },
  AccessOpened: (logged, { world }) => {
    const { kind, target, placement, by } = logged.event as typeof AccessOpened.Type;
    const what = accessTexts[kind]?.(JSON.stringify(target));
    const instance = placement.replace(/\.[^.]+$/, "");
    return what && `${what} ${fullNameOfPart(world, instance) ?? instance}, by ${by}`;
  },
  SecretSet: ofSecret("was set"),
  SecretRemoved: ofSecret("was removed"),
  AgentLost: ofNode("was lost"),
  AgentReturned: ofNode("answered again"),
  AgentLabelled: ofNode("got other labels"),
  AgentDrainStarted: ofNode("was drained"),
  AgentRevoked: ofNode("was revoked"),
  AgentShutdownStarted: ofNode("was shut down"),
  NodeLost: ofNode("was lost"),
  FenceRequested: ofNode("was fenced"),
  PowerRequested: ({ event }) => `node ${event.id} was switched (${String(event["action"])})`,
  NodeTrialBegun: ofNode("began to try a new system"),
  TargetEnded: ({ event }, { world }) => {
    const [id = "", node] = event.id.split("/");
    return `${world.get(operations, id)?.row.kind ?? "operation"} ${id} ended on node ${node}: ${String(event["outcome"])}`;
  },
  ClusterConfigured: () => "the cluster's file was applied",
  UpgradeStarted: () => "an upgrade of the cluster began",
  SettingChanged: ({ event }) => `the setting ${event.id} was set to ${JSON.stringify(event["value"])}`,
  ThresholdsSet: ({ event }) => `the thresholds of ${event.id} were set`,
  AlertRuleSet: ({ event }) => `the alert rule ${event.id} was changed`,
};

/** `things` are NOUN/ID. Entries that the chain has are left out. */
export function listCoincidences(things: readonly string[], chain: readonly Link[], inquiry: Inquiry): readonly Link[] {
  const times = chain.flatMap(({ at }) => at ?? []);
  const from = times.length === 0 ? inquiry.now - window.withoutSymptomMs : Math.max(...times) - window.beforeMs;
  const until = times.length === 0 ? Infinity : Math.max(...times) + window.afterMs;
  const inChain = new Set(chain.map(({ index }) => index));
  const isInChain = (noun: string, topic: string): boolean =>
    chain.some(({ thing }) => thing.startsWith(`${noun}/`) && topicOfThing(thing) === topic);
  const rootIndex = chain.length > 1 ? (chain.at(-1)?.index ?? Infinity) : Infinity;
  // The chain says already that these instances have failed, or that this node is silent. And what the cluster did about it is no cause.
  const repeatsChain = ({ event: { type, id }, actor, index }: Logged): boolean => {
    if (type === "PlacementLinesKept") return isInChain("placement", workTopic(id));
    if (actor.role !== "member") return false;
    return isInChain("agent", nodeTopic(id)) || (index > rootIndex && /^(?:Workload|Placement|Service)/.test(type));
  };
  const events = [...listTopics(things, inquiry)]
    .flatMap(([topic, since]) => inquiry.history.about(topic).filter(({ index }) => index >= since))
    .filter(
      (logged) =>
        logged.event.type in wordings &&
        logged.at >= from &&
        logged.at <= until &&
        !inChain.has(logged.index) &&
        !repeatsChain(logged),
    )
    .toSorted((a, b) => b.index - a.index);
  const found = new Map<string, Link>();
  for (const logged of events) {
    if (found.size === shownMax) break;
    const text = wordings[logged.event.type]?.(logged, inquiry);
    if (text === undefined || found.has(text)) continue;
    const by = logged.actor.role === "operator" ? `, by ${logged.actor.name}` : "";
    found.set(text, link(`${nounOf(logged.event)}/${logged.event.id}`, text + by, logged));
  }
  return [...found.values()];
}

const topicOfThing = (thing: string): string => topicOf(thing.slice(0, thing.indexOf("/")), thing.slice(thing.indexOf("/") + 1));

/** Each topic with the index from which its events are the reader's. A tenant's people get nothing of nodes or of the cluster. */
function listTopics(things: readonly string[], inquiry: Inquiry): ReadonlyMap<string, number> {
  const { world } = inquiry;
  const topics = new Map<string, number>();
  const addOfCluster = (topic: string): unknown => isTenant(inquiry) || topics.set(topic, 0);
  addOfCluster(clusterTopic);
  for (const thing of things) {
    const topic = topicOfThing(thing);
    const node = thing.startsWith("volume/") ? world.get(volumes, thing.slice("volume/".length))?.row.node : undefined;
    if (!topic.startsWith("work/")) addOfCluster(node === undefined ? topic : nodeTopic(node));
    const own = topic.startsWith("work/") ? addWork(topic.slice("work/".length), topics, inquiry) : [];
    for (const { id, row } of own) {
      const { template, tenant, service } = row.spec;
      topics.set(`access/${id}`, row.created);
      const routing = world.get(routings, service ?? "")?.row.routing;
      for (const path of [...secretPathsOf(template, tenant), ...(routing ? passwordPathsOf(routing) : [])])
        topics.set(`secret/${path}`, 0);
      for (const each of world.by(placements, "workload", id).slice(0, neighboursMax)) addOfCluster(nodeTopic(each.row.node));
      // The services of a Compose project reach each other without `uses`.
      const application =
        template.container?.networks === undefined ? undefined : world.get(services, service ?? "")?.row.application;
      const siblings = application === undefined ? [] : world.by(services, "application", application).map((each) => each.id);
      for (const other of [...listNeededServices(template), ...siblings].slice(0, neighboursMax))
        for (const {
          row: { spec },
        } of addWork(other, topics, inquiry))
          for (const path of secretPathsOf(spec.template, spec.tenant)) topics.set(`secret/${path}`, 0);
    }
  }
  return topics;
}

/** Adds a service with its releases, or a workload, if it is the reader's. Returns the workloads. */
function addWork(name: string, topics: Map<string, number>, inquiry: Inquiry): readonly Workload[] {
  const { world, caller } = inquiry;
  const id = serviceIdOf(world, serviceOf(`${name}.`));
  if (!isOwn(world, caller, id)) return [];
  const isService = world.get(services, id) !== undefined;
  const own = isService ? world.by(workloads, "service", id) : [world.get(workloads, id) ?? []].flat();
  for (const workload of own) topics.set(workTopic(workload.id), workload.row.created);
  const removal = inquiry.history
    .about(workTopic(id))
    .find(({ event }) => event.type === "ServiceRemoved" || event.type === "WorkloadPurged");
  if (isService) topics.set(workTopic(id), (removal?.index ?? 0) + 1);
  return own;
}

/** The row of an agent, which binds a node's name to the key of one host, and how events change it. */
import { stopMs } from "../agent-protocol/times.ts";
import { defaultProfile, type Profile } from "../../kernel/labels.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { Contact, Duty } from "../member/transitions.ts";
import type { AgentEvent, Report } from "./events.ts";
import { agentTransitions, allows, type DutyEvent } from "./transitions.ts";
import { levelSupports, type AgentFeature } from "../../kernel/features.ts";
import { isBelowFloor } from "../../old-data/floor.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";

export interface AgentRow {
  /** SHA-256 of its public key; null while it is expected. */
  readonly key: string | null;
  /** Index of the entry that gave the name to this key. A host that replaces another has a higher one. */
  readonly incarnation: number;
  /** The time of that entry, if another host may have had the name before. */
  readonly nameReusedAt?: number;
  /** Id of the token that it joined with, and the IP address that it came from. */
  readonly token: string | null;
  readonly address: string | null;
  /** Made by the cluster's provider, for `cluster scale --agents`. */
  readonly managed: boolean;
  /** Something else manages its host: nothing is placed on it, ordered of it, or done to it. */
  readonly observeOnly?: true;
  readonly profile: Profile;
  readonly duty: Duty;
  /** It drains, and still has instances. */
  readonly evacuating: boolean;
  /** When the evacuation ends, whatever still runs. */
  readonly deadline?: number;
  /** While its drain moves its volumes away: the index of the entry that ordered that. */
  readonly volumeMoves?: number;
  /** The entry that ordered this duty. */
  readonly since: { readonly index: number; readonly at: number };
  /** Why it is drained, shut down or revoked. */
  readonly reason: string;
  readonly left: boolean;
  /** It has left, and said itself that nothing runs on it. */
  readonly vacated: boolean;
  readonly revoked: boolean;
  readonly contact: Contact;
  /** Index of the entry that last recorded a change of contact. */
  readonly contactIndex: number;
  /** Index of the entry that last allowed a failover from it. */
  readonly failoverIndex?: number;
  readonly report: { readonly stamp: Stamp; readonly state: Report } | null;
  /** While another boot or host may still hold the lease of this name: index of the entry with which it lost the name. */
  readonly handover: number | null;
  /** The last IP addresses that workloads of this name answered at, each with the entry from which they no longer do. */
  readonly formerHosts?: readonly { readonly host: string; readonly index: number }[];
  /** The last host that had this node's name before, if it has told its own. Its locks may still be in a repository. */
  readonly replacedHost?: { readonly name: string; readonly incarnation: number };
}

export type AgentLifecycle = "expected" | "active" | "revoked" | "left";

export function agentLifecycle(row: AgentRow): AgentLifecycle {
  if (row.left) return "left";
  if (row.revoked) return "revoked";
  return row.key === null ? "expected" : "active";
}

/** While the row of an agent that left is there, a restore cannot bring its key back. */
const leftKeptMs = 366 * 86_400_000;

/** When `ExpireAgent` is due: to end a shutdown that has no receipt, to forget an agent that has left, or to end an evacuation. */
export const dueOf = ({ duty, since, left, deadline }: AgentRow): number | null =>
  duty === "shutting-down" ? since.at + (left ? leftKeptMs : stopMs) : (deadline ?? null);

/**
 * Whether the leader listens for it. Also for one that is revoked or was shut down without its confirmation: `lost` says that its lease is
 * over.
 */
export const isMonitored = ({ key, vacated }: AgentRow): boolean => key !== null && !vacated;

/** It has left, and holds no lease any more. */
export const isGone = ({ left, vacated, contact }: AgentRow): boolean => left && (vacated || contact === "lost");

/** The generation in which it has said all that runs on it, or 0. */
export const reportedIn = ({ report }: Pick<AgentRow, "report">): number =>
  report === null || report.state.partial ? 0 : report.stamp.epoch.generation;

const ifActive = (key: (row: AgentRow) => string) => (row: AgentRow) => (agentLifecycle(row) === "active" ? [key(row)] : []);

/** Members are called n1, n2, …, also those to come. */
export const isMemberName = (name: string): boolean => /^n\d+$/.test(name);

/** The keys of the index `managed`. "member" marks an agent that the provider did not make and that has a member's name. */
function managedKeys({ left, managed, revoked, duty }: AgentRow, id: string): readonly string[] {
  if (left) return [];
  if (!managed) return isMemberName(id) ? ["member"] : [];
  return [revoked || duty === "shutting-down" ? "leaving" : "staying"];
}

/**
 * The keys of the index `has` that tell when ports and addresses may be used again (port-reuse-horizon.ts). A lost node has "stale-routes": it may
 * serve by its last view, also after it was switched off and on, until an operator says that it is gone. An outdated agent has
 * "frozen-routes": it is told of no change. A drained one has neither, because it has said that it runs nothing.
 */
function routingKeys(row: AgentRow): readonly string[] {
  if (agentLifecycle(row) !== "active" || row.duty === "decommissioned" || row.observeOnly) return [];
  return [...(row.contact === "lost" ? ["stale-routes"] : []), ...(isOutdated(row) ? ["frozen-routes"] : [])];
}

/** Its agent is too old to take orders. It keeps its work running, and can only be upgraded. */
export const isOutdated = (row: AgentRow): boolean => agentLifecycle(row) === "active" && isBelowFloor(row.report?.state.level);

export const agents: Table<
  AgentRow,
  "standing" | "contact" | "silent" | "generation" | "managed" | "bay" | "has" | "promoted" | "host" | "version"
> = {
  name: "agent",
  indexes: {
    standing: (row) => [agentLifecycle(row)],
    contact: ifActive((row) => row.contact),
    silent: (row) => (isMonitored(row) && (row.contact === "suspected" || row.contact === "lost") ? [row.contact] : []),
    generation: ifActive((row) => String(reportedIn(row))),
    version: ifActive((row) => row.report?.state.version ?? ""),
    managed: managedKeys,
    // Its place in a chassis, as CHASSIS/SLOT.
    bay: ({ profile: { labels } }) => (labels["chassis"] === undefined ? [] : [`${labels["chassis"]}/${Number(labels["slot"])}`]),
    host: ({ report, formerHosts = [] }) => [...new Set([report?.state.host ?? [], formerHosts.map(({ host }) => host)].flat())],
    promoted: (row) =>
      agentLifecycle(row) === "active" ? [...new Set(row.report?.state.promotions?.map(({ volume }) => volume))] : [],
    has: (row) => [
      ...(row.evacuating ? ["evacuation"] : []),
      ...(row.volumeMoves === undefined ? [] : ["volume-moves"]),
      ...(!row.vacated && row.report !== null && row.report.state.strays.length > 0 ? ["strays"] : []),
      ...(agentLifecycle(row) === "active" && !row.observeOnly && (row.duty !== "on-duty" || row.contact !== "reachable")
        ? ["unavailable"]
        : []),
      ...(isOutdated(row) ? ["outdated"] : []),
      ...((row.report?.state.warnings ?? []).length > 0 ? ["warnings"] : []),
      ...(agentLifecycle(row) === "active" && row.report?.state.drbd !== undefined ? ["drbd"] : []),
      ...(agentLifecycle(row) === "active" && row.report?.state.volumeUsage !== undefined ? ["volume-usage"] : []),
      ...(row.report?.state.hostName === undefined ? [] : [`host-name/${row.report.state.hostName}`]),
      ...(agentLifecycle(row) === "active" && !row.observeOnly && row.report !== null && row.report.state.hostName === undefined
        ? ["no-host-name"]
        : []),
      ...(row.replacedHost === undefined ? [] : ["replaced-host"]),
      ...logSinkKeys(row),
      ...routingKeys(row),
    ],
  },
  due: dueOf,
  isRoutineChange: isRecount,
};

/** An agent that only observes runs no workloads, and so has no lines. */
function logSinkKeys(row: AgentRow): readonly string[] {
  if (agentLifecycle(row) !== "active" || row.observeOnly === true || row.report === null) return [];
  return row.report.state.logSinks === undefined ? [] : ["log-sink-trouble"];
}

const restoredDuty = { "on-duty": "on-duty", drained: "draining", gone: "shutting-down" } as const;
const contactAfter = { AgentSuspected: "suspected", AgentLost: "lost", AgentReturned: "reachable" } as const;

/** Whether the node's agent knows the feature. False for an agent that has never reported. */
export const agentSupports = (world: World, node: string, feature: AgentFeature): boolean =>
  levelSupports(world.get(agents, node)?.row.report?.state.level, feature);

/** Whether the agent has reported a level below the feature's. False for an agent that has never reported. */
export function isKnownToLack(row: AgentRow | undefined, feature: AgentFeature): boolean {
  const level = row?.report?.state.level;
  return level !== undefined && !levelSupports(level, feature);
}

export const isObserveOnly = (world: World, node: string): boolean => {
  const row = world.get(agents, node)?.row;
  return row?.observeOnly === true && !row.left;
};

export const observeOnlyRefusal = (world: World, node: string): Rejection | null =>
  isObserveOnly(world, node)
    ? reject(
        "conflict",
        `node ${node} only observes: nothing is placed on it or ordered of it`,
        "for Aether to manage the host, run there: aether agent leave; then join without --observe-only",
      )
    : null;

/** Throws on an event that the transition table does not allow: decide must not have made it. */
export function evolveAgent(row: AgentRow | undefined, event: AgentEvent, context: EventContext): AgentRow | undefined {
  if (event.type === "AgentExpected") return { ...fresh(row, context), managed: true };
  if (event.type === "AgentJoined") {
    const { key, token, profile, address } = event;
    const managed = row !== undefined && row.managed && !row.left;
    return {
      ...fresh(row, context),
      key,
      token,
      profile,
      address,
      managed,
      ...(event.reusesName && { nameReusedAt: context.at }),
    };
  }
  if (event.type === "AgentRestored") {
    const { key, profile, duty, reason, revoked } = event;
    return { ...fresh(row, context), key, profile, duty: restoredDuty[duty], reason, revoked, left: duty === "gone" };
  }
  if (row === undefined) throw new Error(`${event.type} of agent ${event.id}, which does not exist`);
  const since = { index: context.index, at: context.at };
  switch (event.type) {
    case "AgentReported": {
      const handover = takesLease(row, event.stamp.boot) ? context.index : row.handover;
      const moved = event.state.host === row.report?.state.host ? {} : withFormerHost(row, context.index);
      return { ...row, ...moved, report: { stamp: event.stamp, state: event.state }, handover };
    }
    case "AgentLimitedToObserving":
      return { ...row, observeOnly: true };
    case "HostFixOrdered":
      return row;
    case "AgentHandedOver":
      return { ...row, handover: null };
    case "AgentLabelled":
      return { ...row, profile: event.profile };
    case "AgentAdmitted":
      return { ...step(row, event.type), contact: row.contact === "unknown" ? "reachable" : row.contact };
    case "AgentDrainStarted":
      return { ...step(row, event.type), since, reason: event.reason, evacuating: event.evacuates === true };
    case "AgentDrainLimited":
      return { ...row, deadline: event.deadline };
    case "AgentVolumeMovesOrdered":
      return { ...row, volumeMoves: context.index };
    case "AgentVolumeMovesCancelled":
      return withoutVolumeMoves(row);
    case "AgentEvacuated":
      return withoutEvacuation(row);
    case "AgentShutdownStarted":
      return { ...step(row, event.type), since, reason: event.reason };
    case "AgentDrained":
      return step(row, event.type);
    case "AgentDrainCancelled":
      return { ...step(row, event.type), since, reason: "" };
    case "AgentLeft":
      return { ...step(row, event.type), left: true, vacated: event.confirmed };
    case "AgentRevoked":
      return { ...row, revoked: true, reason: event.reason };
    case "AgentSuspected":
    case "AgentLost":
    case "AgentReturned":
      return { ...row, contact: contactAfter[event.type], contactIndex: context.index };
    case "AgentFailoverAllowed":
      return { ...row, failoverIndex: context.index };
    case "AgentForgotten":
      return undefined;
  }
}

function step(row: AgentRow, event: DutyEvent): AgentRow {
  if (!allows(row.duty, event)) throw new Error(`${event} is not legal for an agent that is ${row.duty}`);
  // A deadline can end the drain before the volumes have moved, and they go on moving.
  const next = event === "AgentDrained" ? row : withoutVolumeMoves(row);
  return { ...withoutEvacuation(next), duty: agentTransitions[event].to };
}

const withoutVolumeMoves = ({ volumeMoves: _volumeMoves, ...row }: AgentRow): AgentRow => row;

const withoutEvacuation = ({ deadline: _deadline, ...row }: AgentRow): AgentRow => ({ ...row, evacuating: false });

/** Whether giving the name to this boot takes it from another that may hold a lease. A `boot` of null stands for a new host. */
export const takesLease = (row: AgentRow, boot: string | null): boolean =>
  row.report !== null && row.report.stamp.boot !== boot && row.contact !== "lost";

const formerHostsMax = 4;

/** Adds the row's address to its former ones. A row that has never had an address gets no such field. */
function withFormerHost({ report, formerHosts }: AgentRow, index: number): Pick<AgentRow, "formerHosts"> {
  const host = report?.state.host;
  if (host === undefined) return formerHosts === undefined ? {} : { formerHosts };
  return { formerHosts: [...(formerHosts ?? []).filter((one) => one.host !== host), { host, index }].slice(-formerHostsMax) };
}

/** A row whose hosts have never told their names gets no such field. */
function withReplacedHost({ report, incarnation, replacedHost }: AgentRow): Pick<AgentRow, "replacedHost"> {
  const name = report?.state.hostName;
  if (name !== undefined) return { replacedHost: { name, incarnation } };
  return replacedHost === undefined ? {} : { replacedHost };
}

/** The row of a name that gets a new host. Of the row `before`, only a lease that may still be held and what names former hosts carry over. */
const fresh = (before: AgentRow | undefined, { index, at }: EventContext): AgentRow => ({
  key: null,
  incarnation: index,
  token: null,
  address: null,
  managed: false,
  profile: defaultProfile,
  duty: "joining",
  evacuating: false,
  since: { index, at },
  reason: "",
  left: false,
  vacated: false,
  revoked: false,
  contact: "unknown",
  contactIndex: index,
  report: null,
  handover: before !== undefined && takesLease(before, null) ? index : (before?.handover ?? null),
  ...(before && withFormerHost(before, before.left ? before.since.index : index)),
  ...(before && withReplacedHost(before)),
});

/**
 * Whether a later report of the same boot and generation has changed only how many things run, and neither from nor to none. An agent sends
 * such a report whenever an instance starts or ends on its node.
 */
function isRecount(before: AgentRow, after: AgentRow): boolean {
  if (before.report === null || after.report === null || before.report === after.report) return false;
  const { stamp, state } = before.report;
  if (state.running === 0 || after.report.state.running === 0) return false;
  if (stamp.boot !== after.report.stamp.boot || stamp.epoch.generation !== after.report.stamp.epoch.generation) return false;
  return isSameJson(before, { ...after, report: { stamp, state: { ...after.report.state, running: state.running } } });
}

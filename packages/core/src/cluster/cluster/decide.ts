/** The rules of the cluster row: initialising and scaling the cluster, raising its feature level, and recording what members report. */
import { reject, nothing, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { NodeExpected, NodeJoined } from "../member/events.ts";
import { InstanceRetried } from "../cloud-instance/events.ts";
import { cloudInstances, waits } from "../cloud-instance/state.ts";
import { allMembers, type NodeRow } from "../member/state.ts";
import { dutyWord } from "../member/transitions.ts";
import { SettingChanged } from "../setting/events.ts";
import { settings } from "../setting/state.ts";
import { thresholds } from "../setting/thresholds.ts";
import { isClusterBelowFloor } from "../old-data/pause.ts";
import { dropStagedRestorations } from "../restoration/state.ts";
import { upgradeOf } from "../upgrade/state.ts";
import * as commands from "./commands.ts";
import { decideConfigure } from "./configure.ts";
import * as events from "./events.ts";
import { featureLevel } from "./feature-level.ts";
import { clusters, theCluster, type ClusterRow } from "./state.ts";
import { decideRepairTime } from "./repair-time.ts";
import { decideTimesAhead } from "./times-ahead.ts";

/** The most rows of members, those that have left included. */
export const nodesMax = 1_000;

const noCluster = (name: string): Rejection =>
  reject("not_found", `there is no cluster ${name} here`, "aether cluster bootstrap FILE initialises it");
const rowOf = (world: World, name: string): ClusterRow | undefined => world.get(clusters, name)?.row;

export type FirstMember = (typeof commands.InitialiseCluster.Type)["members"][number];

export function decideInitialise(world: World, command: typeof commands.InitialiseCluster.Type): Decision {
  const { id, clusterId, size, provider, configuration, members } = command;
  const existing = theCluster(world);
  if (existing !== undefined) {
    if (existing.row.clusterId === clusterId && existing.id === id) return nothing;
    const message = `these nodes are cluster ${existing.id} (${existing.row.clusterId}), not ${id} (${clusterId})`;
    return reject("conflict", message, "choose other nodes, or destroy that cluster first");
  }
  const fault = memberFault(size, members);
  if (fault !== null)
    return reject("invalid", `members: ${fault}`, "give each of the first members its own name, number and address");
  const nextMember = Math.max(...members.map(({ member }) => member)) + 1;
  const initialEvents: DomainEvent[] = [
    events.ClusterInitialised.of(id, { clusterId, size, provider, featureLevel, nextMember, configuration }),
    events.ArtifactRootCreated.of(id, { root: `/artifacts/${clusterId}` }),
  ];
  for (const { key, default: value, description } of thresholds) {
    if (world.get(settings, key) === undefined) initialEvents.push(SettingChanged.of(key, { value, description }));
  }
  for (const { name, member, address } of members) {
    initialEvents.push(NodeExpected.of(name, { member }), NodeJoined.of(name, { member, address }));
  }
  return { events: initialEvents };
}

function memberFault(size: number, members: readonly FirstMember[]): string | null {
  if (members.length !== size) return `${members.length} are given for a cluster of ${size}`;
  for (const field of ["name", "member", "address"] as const) {
    if (new Set(members.map((one) => one[field])).size !== members.length) return `two have the same ${field}`;
  }
  return null;
}

export function decideReady(world: World, { id }: typeof commands.MarkClusterReady.Type): Decision {
  const row = rowOf(world, id);
  if (row === undefined) return noCluster(id);
  if (row.state === "ready") return nothing;
  const waiting = allMembers(world).filter((node) => !node.left && node.duty !== "on-duty");
  if (waiting.length === 0) return { events: [events.ClusterReady.of(id, {})] };
  const list = waiting.map(({ name, duty }) => `${name} is ${dutyWord(duty)}`).join(", ");
  return reject("not_ready", `cluster ${id}: ${list}`, "wait until every node is on duty");
}

/** What {@link decideScale} answers: whom to start, how many must go, and what to think about. */
export interface ScaleAnswer {
  readonly size: number;
  /** Nodes that the cluster waits for and that have never joined, those of an earlier run included. */
  readonly expected: readonly { readonly name: string; readonly member: number }[];
  /** Nodes that must be drained and shut down to come down to the size. */
  readonly surplus: number;
  readonly warnings: readonly string[];
}

/** Scaling also retries the machines of these nodes that the cloud has refused. */
function retried(world: World, names: readonly string[], { role, name }: Identity): readonly DomainEvent[] {
  const waiting = names.filter((node) => waits(world.get(cloudInstances, node)?.row));
  return waiting.map((node) => InstanceRetried.of(node, { by: `${role}:${name}` }));
}

export function decideScale(world: World, command: typeof commands.ScaleCluster.Type, { actor }: DecideContext): Decision {
  const { id, size } = command;
  const row = rowOf(world, id);
  if (row === undefined) return noCluster(id);
  if (row.state !== "ready")
    return reject("not_ready", `cluster ${id} is still forming`, "let its bootstrap finish first: aether cluster bootstrap FILE");
  const all = allMembers(world);
  const staying = all.filter((node) => !node.left && node.duty !== "shutting-down");
  const missing = Math.max(0, size - staying.length);
  if (all.length + missing > nodesMax) {
    return reject("too_many", `there are ${all.length} nodes on record, ${nodesMax} at most`, "forget some that have left");
  }
  const fresh = freshNames(all, missing).map((name, at) => ({ name, member: row.nextMember + at }));
  const expected = staying.filter(({ address }) => address === null).map(({ name, member }) => ({ name, member }));
  const answer: ScaleAnswer = {
    size,
    expected: [...expected, ...fresh],
    surplus: Math.max(0, staying.length - size),
    warnings: size % 2 === 0 ? [`${size} members survive no more failures than ${size - 1}: an odd size is better`] : [],
  };
  const retries = retried(
    world,
    answer.expected.map(({ name }) => name),
    actor,
  );
  if (size === row.size && missing === 0) return { events: retries, answer };
  const scaled = events.ClusterScaled.of(id, { from: row.size, size, nextMember: row.nextMember + missing });
  return { events: [scaled, ...fresh.map(({ name, member }) => NodeExpected.of(name, { member })), ...retries], answer };
}

/** The lowest names n1, n2, … that no row has. A node that has left keeps its name until it is forgotten. */
function freshNames(all: readonly NodeRow[], count: number): readonly string[] {
  const taken = new Set(all.map(({ name }) => name));
  const names: string[] = [];
  for (let at = 1; names.length < count; at++) if (!taken.has(`n${at}`)) names.push(`n${at}`);
  return names;
}

/** Records connections and requests that a member has refused for lack of access. */
export function decideRefusals(world: World, command: typeof commands.RecordRefusals.Type): Decision {
  if (rowOf(world, command.id) === undefined) return noCluster(command.id);
  const { id, refusals } = command;
  return {
    events: refusals.map(({ what, identity, address, count }) =>
      events.AccessRefused.of(id, { what, identity, address, count, gate: events.parseRefused(what).gate }),
    ),
  };
}

/** Records a checkpoint: a member's signature over the digests of the audit chain and of the world at the index `upTo`. */
export function decideCheckpoint(world: World, command: typeof commands.RecordCheckpoint.Type, context: DecideContext): Decision {
  const row = rowOf(world, command.id);
  if (row === undefined) return noCluster(command.id);
  const { id, upTo, chain, state, signer, certificate, signature } = command;
  if (signer !== context.actor.name) return notYours("sign", signer, context);
  const before = row.checkpoint;
  if (before !== null && upTo <= before.upTo) {
    if (upTo === before.upTo && chain === before.chain && state === before.state) return nothing;
    return reject("conflict", `there is a checkpoint up to ${before.upTo} already; this one ends at ${upTo}`, "take a newer one");
  }
  return { events: [events.CheckpointRecorded.of(id, { upTo, chain, state, signer, certificate, signature })] };
}

const notYours = (what: string, name: string, context: DecideContext): Rejection =>
  reject("forbidden", `${context.actor.name} cannot ${what} for ${name}`, "a member acts for itself only");

export function decideLeader(world: World, command: typeof commands.RecordLeader.Type, context: DecideContext): Decision {
  const row = rowOf(world, command.id);
  if (row === undefined) return noCluster(command.id);
  const { id, node, member, term } = command;
  if (node !== context.actor.name) return notYours("lead", node, context);
  const before = row.leader;
  if (before !== null && term <= before.term) {
    if (term === before.term && member === before.member && node === before.node) return nothing;
    return reject(
      "conflict",
      `${before.node} was recorded as leader in term ${before.term}`,
      "a term has one leader, and terms only grow",
    );
  }
  return { events: [events.LeaderElected.of(id, { node, member, term })] };
}

/** Levels only rise: what was written of a higher one stays in the log. */
export function decideRaise(world: World, { id, level, dataProtectionIndex }: typeof commands.RaiseFeatureLevel.Type): Decision {
  const row = rowOf(world, id);
  if (row === undefined) return noCluster(id);
  if (level <= row.featureLevel) return { events: [] };
  if (isRaiseHeldByUpgrade(world, id)) return reject("conflict", "an upgrade is running", "finish it: aether cluster upgrade");
  const raise = { from: row.featureLevel, level, ...(dataProtectionIndex !== undefined && { dataProtectionIndex }) };
  // No migration would reach the events that a restore has staged.
  if (level <= featureLevel) return { events: [...dropStagedRestorations(world), events.FeatureLevelRaised.of(id, raise)] };
  return reject(
    "invalid",
    `feature level ${level} is not known here; this build reads up to ${featureLevel}`,
    "upgrade this member first",
  );
}

/** An upgrade may lead to a release that reads only a lower level. A paused cluster waits only for one that does lead back. */
export function isRaiseHeldByUpgrade(world: World, id: string): boolean {
  const upgrade = upgradeOf(world, id);
  return upgrade?.state === "running" && (upgrade.back || !isClusterBelowFloor(world));
}

export const clusterRules = [
  commands.InitialiseCluster.decidedBy(decideInitialise),
  commands.MarkClusterReady.decidedBy(decideReady),
  commands.ConfigureCluster.decidedBy(decideConfigure),
  commands.ScaleCluster.decidedBy(decideScale),
  commands.RecordRefusals.decidedBy(decideRefusals),
  commands.RecordCheckpoint.decidedBy(decideCheckpoint),
  commands.RaiseFeatureLevel.decidedBy(decideRaise),
  commands.RecordLeader.decidedBy(decideLeader),
  commands.RecordLogTimeAhead.decidedBy(decideTimesAhead),
  commands.RepairLogTime.decidedBy(decideRepairTime),
];

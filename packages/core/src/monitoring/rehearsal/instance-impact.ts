/**
 * Reads from an aftermath what has become of a subject's own instances. One ready instance is enough to serve, but a group with `[peers]`
 * needs its majority, and a service with the role `primary` needs an instance that holds it.
 */
import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import { fences } from "../../fencing/fence/state.ts";
import type { World } from "../../kernel/world.ts";
import { isUnheard, tallyText } from "../../workloads/auction/reasons.ts";
import { auctions } from "../../workloads/auction/state.ts";
import { stopsWhenCutOff } from "../../workloads/placement/cut-off.ts";
import { isTiedByData } from "../../workloads/placement/decide.ts";
import { isExclusive, isReady } from "../../workloads/placement/instances.ts";
import { holdsPrimaryRole } from "../../workloads/placement/roles.ts";
import { isActive, placements, type Placement, hasCloudDisk } from "../../workloads/placement/state.ts";
import type { Aftermath } from "./aftermath.ts";
import type { SchedulerPlay } from "./play-scheduler.ts";
import { returns, serves, unknown, waits, type Impact, type Subject } from "./subjects.ts";
import { placementFailsOver } from "../../storage/failover/automatic.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { findDisk } from "../../storage/cloud-disk/users.ts";
import { zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { mayGetNode } from "../../migration/disk/drain.ts";
import { findDiskSet } from "../../scheduling/disks/disk-set.ts";
import { hasOnlyEmptyVolumes } from "../../storage/volume/empty-volumes.ts";
import { someOf } from "../../kernel/text/some-of.ts";

/** For the auction, the order and the receipts. */
const startMsMin = 5_000;
/** An instance that began to run later than this after its placement was restarted in between. */
const startMsMax = 300_000;
/** The program elects its primary by itself. Patroni and Redis Sentinel wait 30 s by default. */
const electionMs = 45_000;
/** Estimates of how long a vendor takes to move a disk, and to start a machine that has joined. */
const diskMoveMs = 30_000;
const newMachineMs = 180_000;
/** A promotion verifies and writes the whole copy. This is a slow disk's rate. */
const unpackedBytesPerMs = 50_000;

export const adviseFailover = (name: string): string => `give ${name} failover = "5m": docs/guides/fencing/failover.md`;
export const moreMembers = "have three or five members, and no majority of them in one place: aether cluster scale --help";
const moreRoom = "add a node that can run it, or reserve less: aether cluster scale --help";

export function listInstanceImpacts(subject: Subject, aftermath: Aftermath): readonly Impact[] {
  const { name, ready, workload } = subject;
  if (ready.length === 0)
    return [{ ...unknown(`${name} does not serve now`, `find the cause: aether why ${name}`), isDownAlready: true }];
  if (!aftermath.keepsQuorum) return assessWithoutQuorum(subject, aftermath);
  return aftermath.displaced.has(workload.id) ? aftermath.plays.flatMap((play) => assessPlay(subject, aftermath, play)) : [];
}

/** How long its instances have taken to start, and one round of its checks. */
export function estimateStartMs({ ready, workload }: Subject): number {
  const { health, readiness } = workload.row.spec.template;
  const measured = ready.map(({ row }) => row.since - row.placed.at).filter((ms) => ms <= startMsMax);
  return startMsMin + Math.max(0, ...measured) + ((readiness ?? health)?.intervalMs ?? 0);
}

function isEnough({ workload }: Subject, instances: readonly Placement[]): boolean {
  const { replicas, template } = workload.row.spec;
  return new Set(instances.map(({ row }) => row.slot)).size > (template.peers === undefined ? 0 : replicas / 2);
}

function assessWithoutQuorum(subject: Subject, { silent }: Aftermath): readonly Impact[] {
  const { name, ready } = subject;
  const alive = ready.filter((placement) => isReady(silent, placement));
  const left = alive.filter(({ row }) => !stopsWhenCutOff(row));
  if (isEnough(subject, left)) return assessSurvivors(subject, left, 0);
  const cause = isEnough(subject, alive) ? `${name} is a singleton, and stops` : `nothing starts ${name} elsewhere`;
  return [waits(`${cause} without a quorum`, moreMembers)];
}

function assessPlay(subject: Subject, aftermath: Aftermath, play: SchedulerPlay): readonly Impact[] {
  const { name, workload } = subject;
  const { world } = play.stage;
  const after = world.by(placements, "workload", workload.id);
  const left = after.filter((placement) => isReady(world, placement));
  const added = after.filter(({ id, row }) => isActive(row) && aftermath.before.get(placements, id) === undefined);
  if (isEnough(subject, left)) return assessSurvivors(subject, left, play.isComplete ? added.length : Infinity);
  if (!aftermath.plays.every(({ isComplete }) => isComplete))
    return [unknown(`the rehearsal reached its limit before it had placed ${name}`, "rehearse fewer nodes at once")];
  if (!isEnough(subject, [...left, ...added]))
    return [explainWaitingDisk(subject, aftermath, play) ?? explainWait(subject, aftermath, play)];
  if (aftermath.contestedPools.has(workload.row.spec.constraints.pool))
    return [waits(`the other nodes have no room for all instances, and ${name} may be the one that is left over`, moreRoom)];

  const { delayMs, how } = findDelay(subject, aftermath);
  const cause = `${name} runs on ${formatNodes(subject.ready)}, and ${how}`;
  return [returns(delayMs + estimateStartMs(subject), cause, adviseSpread(subject))];
}

function findDelay({ ready, workload }: Subject, aftermath: Aftermath): { readonly delayMs: number; readonly how: string } {
  const { before, untilLostMs, untilFencedMs, untilFailoverMs } = aftermath;
  const needsNoFence = ({ row }: Placement): boolean =>
    row.exclusive !== true || hasOnlyEmptyVolumes(before, workload.row.spec, row);
  if (ready.every(needsNoFence)) return { delayMs: untilLostMs, how: "starts elsewhere" };
  if (ready.some(({ row }) => hasCloudDisk(row)))
    return { delayMs: untilFencedMs + diskMoveMs, how: "starts elsewhere with its cloud disk after a fence, and loses nothing" };
  const copied = volumesOfWorkload(before, workload.id).filter(({ row }) => row.replica?.standbySince === undefined);
  const copiedBytes = copied.reduce((sum, { row }) => sum + (row.replica?.copy?.bytes ?? 0), 0);
  const unpackMs = Math.floor(copiedBytes / unpackedBytesPerMs);
  if (ready.every(({ row }) => placementFailsOver(before, row)))
    return { delayMs: untilFailoverMs + unpackMs, how: "fails over" };
  return { delayMs: untilFencedMs + unpackMs, how: "starts elsewhere after a fence" };
}

function assessSurvivors({ name, ready, workload }: Subject, left: readonly Placement[], replaced: number): readonly Impact[] {
  const { type, template } = workload.row.spec;
  const hasPrimary = (instances: readonly Placement[]): boolean => instances.some(({ row }) => holdsPrimaryRole(row));
  if (hasPrimary(ready) && !hasPrimary(left)) {
    const cause = `${name} loses its primary with any writes that only it has, and its program must choose another`;
    return [template.peers === undefined ? unknown(cause) : returns(electionMs, cause, null)];
  }
  const count = left.length + replaced;
  return count >= ready.length || type === "daemon" ? [] : [serves(`${name} is left with ${count} of ${ready.length} instances`)];
}

/** Undefined unless no node that is left takes its cloud disk. */
function explainWaitingDisk(
  subject: Subject,
  { zones = [], untilFencedMs }: Aftermath,
  { stage: { world } }: SchedulerPlay,
): Impact | undefined {
  const disks = volumesOfWorkload(world, subject.workload.id).flatMap(({ row }) => findDisk(world, row) ?? []);
  const disk = disks.find(({ row }) => row.delay !== undefined);
  if (disk === undefined) return undefined;
  const zone = zoneOfDisk(world, disk.row);
  const cause = `${subject.name} loses nothing, and its cloud disk waits for`;
  if (zones.includes(zone))
    return waits(`${cause} the zone ${zone}`, "for a copy in another zone, see: docs/guides/fencing/failover.md");
  const set = findDiskSet(world, disk);
  if (set.tie !== undefined || !mayGetNode(world, set, zone))
    return waits(`${cause} a node in ${zone}: ${disk.row.delay}`, moreRoom);
  const afterMs = untilFencedMs + newMachineMs + diskMoveMs + estimateStartMs(subject);
  return returns(afterMs, `${cause} the node that its pool adds in ${zone}`, `keep a second node in ${zone}`);
}

function explainWait(subject: Subject, { nodes, silent }: Aftermath, { stage: { world }, plans }: SchedulerPlay): Impact {
  const { name, ready, workload } = subject;
  const { type, template } = workload.row.spec;
  const lost = ready.filter(({ row }) => nodes.includes(row.node));
  const where = formatNodes(lost);
  const { vacancies = [], obstacles = [] } = plans.get(workload.id) ?? {};
  if (vacancies.length > 0) {
    const reasons = world.get(auctions, workload.id)?.row.reasons ?? [];
    const detail = reasons.map(tallyText).join("; ") || "none is left";
    if (reasons.some(isUnheard)) return unknown(`not all nodes have said whether they could run ${name} (${detail})`);
    return waits(`no other node can run ${name} (${detail})`, moreRoom);
  }
  if (template.peers !== undefined)
    return waits(
      `${name} loses the majority of its peers, with any writes that only they have`,
      "run three or five peers that fail apart: aether volume migrate --help",
    );
  if (type === "daemon" || hasHomeNode(workload.row.spec))
    return waits(`${name} stays on ${where}`, `run ${name} on a further node`);
  if (lost.some(({ row }) => isTiedByData(silent, row)))
    return waits(`${name} needs its data on ${where}`, adviseFailover(subject.application));
  const unproven = lost.find(({ id }) => world.get(placements, id)?.row.ended === null);
  if (unproven !== undefined) return explainFence(world, subject, unproven.row.node);
  const replicas = volumesOfWorkload(world, workload.id).flatMap(({ row }) =>
    nodes.includes(row.node) ? (row.replica ?? []) : [],
  );
  const full = replicas.find(({ lacksRoom }) => lacksRoom === true)?.node;
  if (full !== undefined)
    return waits(`${full} has no room to unpack the replicas of ${name}`, `free space there: aether node disk ${full}`);
  if (template.failoverMs === 0 && template.volumes.length > 0)
    return waits(`${name} has no standby of a PostgreSQL that is in sync`, "find the cause: aether health");
  if (template.failoverMs !== undefined && template.volumes.length > 0)
    return waits(`${name} has no replica that is recent enough to take over`, "find the cause: aether volume list");
  if (template.volumes.some(({ replication }) => replication !== undefined))
    return waits(`no replica of ${name} takes over by itself`, "set a max_loss that covers replicate_every and two more minutes");
  return waits(`${name} cannot start: ${obstacles[0]?.detail ?? "its instances are not replaced"}`);
}

function explainFence(world: World, { name, application, workload }: Subject, node: string): Impact {
  const { hold, failures = [], proof } = world.get(fences, node)?.row ?? {};
  const cause = `nothing proves that ${name} has stopped on ${node}`;
  if (hold != null)
    return waits(
      `${cause}, whose fence is held: ${hold.evidence}`,
      `lift the guard "${hold.hold}": docs/guides/fencing/fencing.md#guards`,
    );
  if (effectiveFenceLevels(world, node).length === 0) {
    const { whenCutOff, volumes } = workload.row.spec.template;
    const couldFailOver = whenCutOff !== "run" && volumes.every(({ replication }) => replication !== undefined);
    const advice = couldFailOver ? adviseFailover(application) : `give ${node} a fence level: aether fence levels --help`;
    return waits(`${cause}, which has no fence level`, advice);
  }
  const detail = proof == null ? failures.at(-1)?.evidence : "it runs on without a lease";
  return waits(
    `${cause}: ${detail ?? "no level gives a proof"}`,
    `give ${node} a verified fence device: docs/guides/fencing/fencing.md#4-verify-the-device`,
  );
}

/** Null for a service that more instances would not help. */
function adviseSpread({ name, ready, workload }: Subject): string | null {
  const { spec } = workload.row;
  if (isExclusive(spec)) return null;
  if (spec.replicas === 1) return `run two instances of ${name}, unless it keeps data that both would need`;
  if (new Set(ready.map(({ row }) => row.node)).size > 1) return `give ${name} a spread by the label that these nodes share`;
  return "spread its instances: aether workload rebalance --spread";
}

const formatNodes = (instances: readonly Placement[]): string =>
  someOf([...new Set(instances.map(({ row }) => row.node))].toSorted(), 3);

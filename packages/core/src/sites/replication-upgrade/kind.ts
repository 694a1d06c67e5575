/**
 * The operation that gives DRBD volumes more copies (docs/internals/sites.md). A target is a primary's node, and goes
 * through the steps once for each of its volumes. The steps give no orders: they write to the volume's row, which all its nodes see.
 *
 * Invariants: no step changes the primary's data. A new copy is on trial, and so is never awaited or promoted, until the primary has
 * compared all its blocks. It is deleted on the way back only while the primary has all the data.
 */
import { hash } from "node:crypto";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { again, beginning, done, failed, waiting } from "../../maintenance/operation/kind.ts";
import type { Kind, Step, StepContext, Verdict } from "../../maintenance/operation/kind.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { request } from "../../storage/backup/request.ts";
import { jobId } from "../../storage/backup/review.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import { whyPrimaryUnsure } from "../../storage/drbd/decide.ts";
import * as events from "../../storage/drbd/events.ts";
import { isPresent } from "../../storage/drbd/review.ts";
import { copiesOf, copyOn, isCurrent, linkTo, needsResync, peersOf, reportOf, whyDegraded } from "../../storage/drbd/state.ts";
import { parentOf, restoreOf, volumeJobs } from "../../storage/job/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { auditGate } from "../audit-sink/state.ts";
import { drbdOfNode, whyNotPeer, whyOverQuota } from "./plan.ts";
import { UpgradeSpec, type PlannedVolume } from "./spec.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { isMirrored } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

type Context = StepContext<UpgradeSpec>;
/** The volume whose turn it is. */
type Turn = Context & { readonly planned: PlannedVolume; readonly volume: Volume };

const ports = { first: 17_000, count: 1_000 };
const minuteMs = 60_000;

const plannedFor = ({ spec, target }: Context) => spec.volumes.filter(({ from }) => from === target.node);
const snapshotName = ({ target }: Context): string => `upgrade-${target.operation}`;
const snapshotJob = ({ planned, target }: Turn): string => jobId(planned.id, target.operation);

/** A volume that has adopted its new copies is done, even if it has lost another since. */
function findNext(context: Context): PlannedVolume | undefined {
  return plannedFor(context).find(({ id, to }) => {
    const row = context.world.get(volumes, id)?.row;
    if (row === undefined) return true;
    const adopted = peersOf(row).filter(({ node, trial }) => trial === undefined && to.includes(node));
    return copiesOf(row) < context.spec.copies && adopted.length < to.length;
  });
}

/** The turn, or why it cannot go on. */
function findTurn(context: Context): Turn | string {
  const { world, target } = context;
  const planned = findNext(context);
  const volume = planned && world.get(volumes, planned.id);
  const stop = world.get(operations, target.operation)?.row.stopped;
  if (stop != null) return stop.why || `it was ${stop.as}`;
  if (planned === undefined) return "its volumes have their copies already";
  if (volume?.row.wanted !== "kept" || !isMirrored(volume.row.driver)) return `${nameOfVolume(world, planned.id)} was deleted`;
  if (volume.row.node !== planned.from) return `${nameOfVolume(world, planned.id)} has moved to ${volume.row.node}`;
  // The snapshot proves that the host has the data. One that has joined since must not be recorded as having a current copy.
  const snapshotAt = world.get(volumeJobs, jobId(planned.id, target.operation))?.row.requested.index ?? Infinity;
  if (volume.row.drbd === undefined && (findCandidate(world, planned.from)?.incarnation ?? 0) > snapshotAt)
    return `${planned.from} is another host now`;
  const isPlanned =
    copiesOf(volume.row) + planned.to.length === context.spec.copies && volume.row.sizeBytes === planned.sizeBytes;
  return isPlanned ? { ...context, planned, volume } : `${nameOfVolume(world, planned.id)} has changed since the plan`;
}

interface VolumeStep {
  readonly name: string;
  /** The deadline is half an hour, and so many times what the volume takes at the full rate. */
  readonly passes: number;
  /** A text is what it waits for. */
  begin?(turn: Turn): readonly DomainEvent[] | string;
  observe(turn: Turn): Verdict;
}

const stepOf = ({ name, passes, ...step }: VolumeStep): Step<UpgradeSpec> => ({
  name,
  effect: "change",
  deadlineMs: (context) =>
    30 * minuteMs + Math.ceil((passes * 1_000 * (findNext(context)?.sizeBytes ?? 0)) / context.spec.limits.bytesPerSecond),
  begin(context) {
    // A fault is left to `observe`, so that it counts for this step and not for the one before.
    const turn = findTurn(context);
    const begun = typeof turn === "string" ? [] : (step.begin?.(turn) ?? []);
    return typeof begun === "string" ? waiting(begun) : beginning(begun);
  },
  observe(context) {
    const turn = findTurn(context);
    if (typeof turn === "string") return failed(turn);
    const verdict = step.observe(turn);
    return verdict.is === "done" ? verdict : { ...verdict, why: `${turn.planned.id}: ${verdict.why}` };
  },
});

/** A link whose bond is being flipped gets no new copy. */
function findBlocker(world: World, spec: UpgradeSpec, now: number): ReturnType<typeof auditGate> {
  const [why] = spec.volumes.flatMap(({ from, to }) => [from, ...to]).flatMap((node) => whyProtected(world, node) ?? []);
  return why === undefined ? auditGate(world, now) : { why, command: "aether operation list" };
}

/** Storage that is being repaired gets no further load. */
function whyBusy({ world, planned }: Turn): string | null {
  const neighbours = [planned.from, ...planned.to].flatMap((node) => world.by(volumes, "is", `drbd/on/${node}`));
  const degraded = neighbours.find((volume) => whyDegraded(world, volume) !== null);
  return degraded === undefined ? null : `${nameOfVolume(world, degraded.id)} is degraded: ${whyDegraded(world, degraded)}`;
}

const snapshot = stepOf({
  name: "snapshot",
  passes: 0,
  begin: (turn) => whyBusy(turn) ?? [request(turn.world, snapshotJob(turn), { kind: "snapshot", name: snapshotName(turn) })],
  observe(turn) {
    const job = turn.world.get(volumeJobs, snapshotJob(turn))?.row;
    if (job?.endedAt === null) return waiting(job.delay ?? "its snapshot is taken");
    const unfit = turn.planned.to.flatMap((node) => (findCandidate(turn.world, node) ? [] : `${node} has left the cluster`));
    if (unfit[0] !== undefined) return failed(unfit[0]);
    return hasSnapshot(turn, turn.planned.id) ? done : failed(`its snapshot has failed: ${job?.outcome.fault ?? "it is gone"}`);
  },
});

const hasSnapshot = (context: Context, id: string): boolean =>
  listSnapshots(context.world, id).some(({ name }) => name === snapshotName(context));

function addCopies({ world, spec: { limits, copies }, planned, volume }: Turn): readonly DomainEvent[] | string {
  const { id, row } = volume;
  const [obstacle] = planned.to.flatMap((node) => whyNotPeer(world, volume, node, copies) ?? []);
  const [flip] = [row.node, ...planned.to].flatMap((node) => whyProtected(world, node) ?? []);
  const excess = whyOverQuota(world, row.tenant, row.sizeBytes * planned.to.length);
  const why =
    obstacle ?? flip ?? excess ?? whyPrimaryUnsure(world, volume) ?? (restoreOf(world, parentOf(id)) && "it is being restored");
  if (why !== undefined) return `${nameOfVolume(world, id)}: ${why}`;
  const hostOf = (node: string) => ({
    incarnation: findCandidate(world, node)?.incarnation ?? 0,
    address: drbdOfNode(world, node)?.address ?? "",
  });
  if (hostOf(row.node).address === "") return `${row.node} has no DRBD`;
  const port = row.drbd?.port ?? findFreePort(world);
  if (port === undefined) return `the cluster has ${ports.count} volumes with several copies`;
  const slots = [1, 2, 0].filter((slot) =>
    (row.drbd?.copies ?? [{ slot: row.drbdSlot ?? 0 }]).every((copy) => copy.slot !== slot),
  );
  return [
    ...(row.drbd === undefined ? [events.DrbdConfigured.of(id, { ...hostOf(row.node), port, limits })] : []),
    ...planned.to.map((node, at) => events.DrbdCopyAdded.of(id, { node, ...hostOf(node), slot: slots[at] ?? 0, limits })),
  ];
}

function findFreePort(world: World): number | undefined {
  for (let port = ports.first; port < ports.first + ports.count; port++)
    if (world.countBy(volumes, "is", `drbd/port/${port}`) === 0) return port;
  return undefined;
}

/** Done when `check` is, for each new copy. */
const forEachCopy =
  (check: (turn: Turn, copy: NonNullable<ReturnType<typeof copyOn>>) => Verdict) =>
  (turn: Turn): Verdict => {
    const verdicts = turn.planned.to.map((node) => {
      const copy = copyOn(turn.volume.row, node);
      if (copy === undefined || copy.state === "leaving") return failed(`its copy on ${node} is gone`);
      if (copy.state === "diverged") {
        const remove = `aether volume remove ${nameOfVolume(turn.world, turn.planned.id)} --copy ${node}`;
        return failed(`its copy on ${node} was written to (split brain), and stays until: ${remove}`);
      }
      return isPresent(turn.world, copy) ? check(turn, copy) : waiting(`${node} does not answer`);
    });
    return verdicts.find(({ is }) => is === "failed") ?? verdicts.find(({ is }) => is === "waiting") ?? done;
  };

const add = stepOf({
  name: "add",
  passes: 2,
  begin: addCopies,
  observe: forEachCopy(({ world, volume }, { node, state }) => {
    const fault = reportOf(world, volume.row, node)?.fault ?? null;
    if (state !== "preparing") return done;
    return fault === null ? waiting(`${node} makes an empty copy`) : failed(`${node}: ${fault}`);
  }),
});

/** The primary's word counts only while it answers. A link that breaks is waited for: DRBD goes on where it was. */
function observeLink({ world, volume }: Turn, node: string): Verdict {
  const { row } = volume;
  const link = linkTo(world, volume.row, node);
  const unsure = whyPrimaryUnsure(world, volume);
  if (unsure !== null) return waiting(unsure);
  if (link?.state === "in-sync") return done;
  if (link?.state === "differs")
    return failed(`blocks on ${node} differ from those on ${row.node}; check both disks and the link`);
  if (link?.state === "syncing") return waiting(`${node} has ${link.percent ?? 0} %`);
  const [fault] = [row.node, node].flatMap((each) => reportOf(world, row, each)?.fault ?? []);
  return waiting(fault ?? `${row.node} is not connected to ${copyOn(row, node)?.address} port ${row.drbd?.port} yet`);
}

/** Back-pressure may pause the copy for two thirds of the time, and DRBD slows it down too. */
const sync = stepOf({ name: "sync", passes: 20, observe: forEachCopy((turn, { node }) => observeLink(turn, node)) });

const verify = stepOf({
  name: "verify",
  passes: 20,
  begin: ({ planned }) => planned.to.map((node) => events.DrbdVerificationOrdered.of(planned.id, { node })),
  observe: forEachCopy((turn, { node, verification }) => {
    const verdict = observeLink(turn, node);
    const link = linkTo(turn.world, turn.volume.row, node);
    const isVerified = verification !== undefined && link?.verified === verification;
    return verdict.is !== "done" || isVerified ? verdict : waiting(`all blocks are compared with ${node}`);
  }),
});

const snapshotRemovals = (context: Context, id: string): readonly DomainEvent[] => {
  // Job ids end in 8 hex digits, and the operation's own are taken.
  const job = jobId(id, hash("sha256", context.target.operation));
  // A volume's jobs run in order, so the removal also finds a snapshot that is still being taken.
  const isComing = context.world.get(volumeJobs, jobId(id, context.target.operation))?.row.endedAt === null;
  const isDue = (isComing || hasSnapshot(context, id)) && context.world.get(volumeJobs, job) === undefined;
  return isDue ? [request(context.world, job, { kind: "remove-snapshot", name: snapshotName(context) })] : [];
};

/** From its first entry on the next volume has the turn. It waits for the copies to become current, and during a pause. */
const switchOver: Step<UpgradeSpec> = {
  ...stepOf({
    name: "switch",
    passes: 0,
    begin: (turn) => [
      ...turn.planned.to.map((node) => events.DrbdCopyAdopted.of(turn.planned.id, { node })),
      ...snapshotRemovals(turn, turn.planned.id),
    ],
    observe: () => done,
  }),
  deadlineMs: () => 7 * 24 * 60 * minuteMs,
  observe(context) {
    const { world, target } = context;
    const next = findNext(context);
    const { paused = null, stopped = null } = world.get(operations, target.operation)?.row ?? {};
    const rows = plannedFor(context).flatMap(({ id }) => world.get(volumes, id) ?? []);
    const late = rows.find(({ row }) => peersOf(row).some((copy) => copy.trial === undefined && !isCurrent(world, copy)));
    if (stopped !== null) return next === undefined ? done : again;
    // The operation holds the volume, so nobody could resync the copy while it waits.
    const [broken] = rows.flatMap(({ id, row }) =>
      peersOf(row).flatMap((copy) => (needsResync(world, row, copy) ? { id, ...copy } : [])),
    );
    if (broken !== undefined)
      return failed(
        `the copy on ${broken.node} differs from its primary; afterwards: aether volume resync ${nameOfVolume(world, broken.id)} ${broken.node}`,
      );
    if (late !== undefined) return waiting(`${nameOfVolume(world, late.id)}: ${whyDegraded(world, late)}`);
    if (next === undefined) return done;
    const why = paused === null ? findBlocker(world, context.spec, context.now)?.why : "the operation is paused";
    return why === undefined ? again : waiting(why);
  },
};

/** Without those that have diverged: only a person discards these. */
const trialsOf = (context: Context) =>
  plannedFor(context).flatMap(({ id }) => {
    const volume = context.world.get(volumes, id);
    const copies = volume?.row.wanted === "kept" ? volume.row.drbd?.copies : undefined;
    return (
      copies?.flatMap((copy) =>
        copy.trial === undefined || copy.state === "diverged" || volume === undefined ? [] : { volume, copy },
      ) ?? []
    );
  });

/** Volumes that were switched keep their copies. A silent node deletes its copy when it is back. */
const detach: Step<UpgradeSpec> = {
  name: "detach",
  effect: "change",
  deadlineMs: () => 60 * minuteMs,
  begin(context) {
    const trials = trialsOf(context).filter(({ copy }) => copy.state !== "leaving");
    for (const { volume } of trials) {
      const why = whyPrimaryUnsure(context.world, volume);
      if (why !== null) return waiting(`the new copy of ${nameOfVolume(context.world, volume.id)} stays while ${why}`);
    }
    return beginning([
      ...trials.map(({ volume, copy: { node } }) => events.DrbdCopyMarked.of(volume.id, { node, state: "leaving" })),
      ...plannedFor(context).flatMap(({ id }) => snapshotRemovals(context, id)),
    ]);
  },
  observe(context) {
    const left = trialsOf(context).find(({ copy }) => isPresent(context.world, copy));
    return left === undefined
      ? done
      : waiting(`${left.copy.node} deletes its copy of ${nameOfVolume(context.world, left.volume.id)}`);
  },
};

export const replicationUpgrade: Kind<UpgradeSpec> = {
  name: "replication-upgrade",
  spec: UpgradeSpec,
  title: ({ copies, volumes: all }) => `${all.length === 1 ? all[0]?.id : `${all.length} volumes`} to ${copies} copies`,
  holds: (spec) => spec.volumes.map(({ id }) => `volume/${id}`),
  needsTwoPeople: () => true,
  blocker: findBlocker,
  steps: [snapshot, add, sync, verify, switchOver],
  wayBack: [detach],
  attemptsMax: 1,
};

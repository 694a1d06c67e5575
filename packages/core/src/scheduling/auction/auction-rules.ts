/** Decides a batch of auctions. It takes only the answers from the command: who needs a node and who has room come from the rows. */
import { DecideAuctions, type Lot, type Outcome, type Selection } from "../../workloads/auction/commands.ts";
import { AuctionClosed } from "../../workloads/auction/events.ts";
import { hasNewReason, isUnheard, Tallies, type Reason } from "../../workloads/auction/reasons.ts";
import { auctions, knownReasons } from "../../workloads/auction/state.ts";
import { isTrialRecordOutdated } from "../../workloads/auction/trial-wait.ts";
import type { World } from "../../kernel/world.ts";
import { attachedDisks } from "../../workloads/placement/disks.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { WorkloadAuction } from "./auction.ts";
import { Batch } from "./batch.ts";
import { unlistedInstances, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findPendingInstance, type PendingInstance } from "../plan/pending-instance.ts";
import { planWorkload } from "../plan/plan.ts";
import { claimedIds } from "../../storage/claim/volume-claims.ts";
import { applicationVolumeIds } from "../../workloads/spec/storage.ts";

export const auctionRules = [
  DecideAuctions.decidedBy((world, command, { at, bits }) => {
    const batch = new Batch(world, command, bits, at);
    const seen = new Set<string>();
    const undecided = new Array<number>();
    for (const lot of command.lots) {
      const selection = command.selections[lot.selection];
      if (batch.isFull || selection === undefined || seen.has(lot.workload)) break;
      const result = decideLot(batch, lot, selection, at);
      if (result === "cut") break;
      if (result === "undecided") undecided.push(seen.size);
      seen.add(lot.workload);
    }
    return { events: batch.events, answer: { served: seen.size, undecided } satisfies Outcome };
  }),
];

/** Auctions one workload's vacancies, the instances that need a node. `cut`: some have got one, and then the batch was full. */
function decideLot(batch: Batch, lot: Lot, selection: Selection, now: number): "decided" | "undecided" | "cut" {
  const workload = batch.world.get(workloads, lot.workload);
  if (workload?.version !== lot.version) return "undecided";
  const { instances, vacancies } = planWorkload(batch.world, workload, now);
  // An earlier lot has won one of its volumes. The next batch sees that writer in the rows.
  const wanted = vacancies.flatMap(({ slot }) => claimedIds({ workload: workload.id, slot, spec: workload.row.spec }));
  if (wanted.some((volume) => batch.claimed.has(volume))) return "undecided";
  const auction = new WorkloadAuction(batch, workload, instances, selection);
  const tallies = new Tallies();
  const counted = new Set<string | undefined>();
  const hopeless = new Set<string>();
  let hasWinner = false;
  let asked = 0;
  let awaitsTrial = false;
  const listed = new Set(vacancies);
  for (const pending of withUnlisted(batch.world, workload, instances, vacancies, now)) {
    if (batch.isFull && hasWinner) return "cut";
    if (batch.isFull && counted.size > 0) break;
    // An earlier instance has changed the row of a volume that all share. The next batch sees that.
    if (applicationVolumeIds(workload.row.spec.template).some((volume) => batch.claimed.has(volume))) return "undecided";
    // A vacancy with the same requirements as one that has failed would fail too, so it is not auctioned.
    const hasDisks = attachedDisks(batch.world, `${workload.id}.${pending.slot}`).length > 0;
    const likeness = [
      pending.node,
      pending.replaces?.row.node,
      pending.seeks === "successor" && pending.replaces?.row.revision,
      pending.held?.row.node,
      ...pending.avoid,
      ...pending.needs,
      hasDisks && pending.slot,
      pending.keptRelease?.row.revision,
    ].join();
    if (hopeless.has(likeness) && !listed.has(pending)) break;
    if (hopeless.has(likeness)) continue;
    const ownAuction = auction.forRelease(pending.keptRelease);
    const failure = ownAuction.place(pending, lot.patient);
    hasWinner ||= failure === null;
    if (failure === null) continue;
    awaitsTrial ||= failure.awaitsTrial;
    const preemption = ownAuction.preempt(pending, failure, !lot.patient || !failure.others.some(isUnheard));
    if (preemption === null) hopeless.add(likeness);
    else tallies.add(preemption, 0);
    if (counted.has(pending.node)) continue;
    counted.add(pending.node);
    asked += failure.asked;
    for (const tally of failure.others) tallies.add(tally, tally.nodes);
  }
  const record = batch.world.get(auctions, workload.id);
  const before = record?.row;
  const reasons = tallies.list();
  if (lot.patient && reasons.some(isUnheard)) return "undecided";
  if (counted.size === 0 && before !== undefined) batch.add(AuctionClosed.of(workload.id, {}));
  // A drain waits while the record says that a node is late, so it must learn when all have answered.
  const endsWait = vacancies.some(({ seeks }) => seeks === "successor") && hasLateNode(before?.reasons) && !hasLateNode(reasons);
  const isOutdated = record !== undefined && isTrialRecordOutdated(record, reasons, now);
  const hasChanged = endsWait || isOutdated || hasNewReason(before && knownReasons(before), reasons);
  if (counted.size > 0 && hasChanged) auction.recordFailure(asked, reasons);
  // The end of a trial changes no row, and a decided lot would rest until the next period of retries.
  return awaitsTrial ? "undecided" : "decided";
}

const hasLateNode = (reasons: readonly Reason[] = []): boolean => reasons.some(({ reason }) => reason === "late");

/** The plan's vacancies, then the blank instances that it leaves out. These must have their turn before a less important workload has. */
function* withUnlisted(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  vacancies: readonly PendingInstance[],
  now: number,
): Generator<PendingInstance> {
  yield* vacancies;
  // Without a vacancy that has never had a placement, the workload is stopped or its blank instances have an obstacle.
  if (vacancies.every(({ serial }) => serial > 1)) return;
  for (const instance of unlistedInstances(workload.row.spec, instances)) {
    const found = findPendingInstance(world, workload, instance, now);
    if (found === null || !("slot" in found)) return;
    yield found;
  }
}

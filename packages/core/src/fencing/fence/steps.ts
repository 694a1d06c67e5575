/**
 * The leader's commands that take a fence through the node's levels, its methods of fencing, and record their evidence.
 *
 * Invariant: a fence is proven only when the host can no longer do the work that then starts elsewhere: by two readings of "off", apart
 * in time, while the node is silent; or by the end of its lease. The guards are asked again right before the power is cut.
 */
import { agents, isMonitored, reportedIn } from "../../cluster/agent/state.ts";
import { effectiveFenceLevels, deviceName, hasPassedReset, isVerified } from "../../cluster/fence-levels/effective-levels.ts";
import type { LeaseFenceLevel, PowerFenceLevel } from "../../cluster/fence-levels/levels.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { reject, type Command, type Decide, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { isTiedByData } from "../../workloads/placement/decide.ts";
import type { PlacementRow } from "../../workloads/placement/state.ts";
import { contactOf, incarnationOf, memberContactOf } from "../../cluster/agent/contact.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { Guards } from "./guards.ts";
import { interruption, mayRunOn, review, runningOn, nextStartTime } from "./review.ts";
import { fences, type FenceRow } from "./state.ts";
import { leaseProofMs, readingsApartMs, retryMs, tooSoon } from "./times.ts";

/** A level that has started: a switch to use, or a time to wait. `hasPassedReset`: a reset has shown that the switch is the node's. */
export type Step = { readonly step: number } & (
  | { readonly power: PowerFenceLevel; readonly hasPassedReset?: true }
  | { readonly waitMs: number }
);

type Trying = FenceRow & { readonly trying: NonNullable<FenceRow["trying"]> };

export const stepRules = [
  commands.ReviewFences.decidedBy((world, { names }, { at }) => {
    const guards = new Guards(world);
    return { events: [...new Set(names)].flatMap((node) => review(world, guards, node, at) ?? []) };
  }),
  commands.StartFenceLevel.decidedBy((world, { id }, { at }) => {
    const row = world.get(fences, id)?.row;
    if (row === undefined || at < nextStartTime(world, id, row)) return { events: [] };
    // An interruption is an event that closes, holds or resumes the fence, in place of its next step.
    const instead = interruption(world, new Guards(world), id, row, at);
    if (instead !== null) return { events: [instead] };
    const level = effectiveFenceLevels(world, id)[row.position];
    const step = row.step + 1;
    if (level === undefined) return { events: [events.FenceUnproven.of(id, { notBefore: at + retryMs(row.rounds) })] };
    const started = events.FenceLevelStarted.of(id, { step, position: row.position, level: level.type });
    if (level.type !== "lease") {
      const hasPassed = hasPassedReset(world, id, deviceName(world, id, level));
      return { events: [started], answer: { step, power: level, ...(hasPassed && { hasPassedReset: true }) } satisfies Step };
    }
    const waitOrObstacle = leaseObstacle(world, id, row) ?? requiredLeaseWait(world, id, level);
    return typeof waitOrObstacle === "number"
      ? { events: [started], answer: { step, waitMs: waitOrObstacle } satisfies Step }
      : { events: [started, events.FenceLevelFailed.of(id, { level: "lease", evidence: waitOrObstacle })] };
  }),
  // Answers true if the leader may now cut the power.
  commands.OrderFencePowerOff.decidedBy(
    inStep((world, row, { id, evidence }, at) => {
      const instead = interruption(world, new Guards(world), id, row, at);
      return { events: [instead ?? events.FencePowerOffOrdered.of(id, { evidence })], answer: instead === null };
    }),
  ),
  // Answers true if this reading of "off" ends the level.
  commands.RecordFenceOff.decidedBy(
    inStep((world, row, { id, evidence, isUnverified }, at) => {
      const { level, offAt } = row.trying;
      if (offAt === null) return { events: [events.FenceReadOff.of(id, { evidence })], answer: false };
      const isHeard = contactOf(world, id) === "reachable" || memberContactOf(world, id) === "reachable";
      if (at - offAt < readingsApartMs) return { events: [], answer: tooSoon };
      if (isHeard) return { events: [], answer: false };
      // If the device is another host's, the node still runs. Once it is lost its lease is over, and it has ended its singletons by itself.
      if (isUnverified === true && contactOf(world, id) === "suspected") return { events: [], answer: false };
      if (isUnverified === true && mayRunOn(world, id)) return { events: [endUnverifiedLevel(world, id, row)], answer: true };
      return { events: [events.FenceProven.of(id, { by: level, evidence })], answer: true };
    }),
  ),
  commands.RecordLeaseExpiry.decidedBy(
    inStep((world, { position }, { id, waitedMs }) => {
      const level = effectiveFenceLevels(world, id)[position];
      const failed = (evidence: string) => ({ events: [events.FenceLevelFailed.of(id, { level: "lease", evidence })] });
      if (level?.type !== "lease") return failed("its levels have changed");
      const waitMs = requiredLeaseWait(world, id, level);
      if (typeof waitMs === "string") return failed(waitMs);
      if (waitedMs < waitMs) return failed("the timeout of its watchdog has grown");
      const ground = level.by === "watchdog" ? "a watchdog stands behind its deadman" : "its resources refuse older epochs";
      const evidence = `no lease for ${(waitedMs / 1_000).toFixed(1)} s, and ${ground}`;
      return { events: [events.FenceProven.of(id, { by: "lease", evidence })] };
    }),
  ),
  commands.FailFenceLevel.decidedBy(
    inStep((_world, { trying: { level } }, { id, evidence }) => ({
      events: [events.FenceLevelFailed.of(id, { level, evidence })],
    })),
  ),
];

/**
 * An unverified device says nothing of work that runs on, so all that the fence knows is that the lease is over. That proof ends the fence,
 * so later devices get one round first, and a verified device gets several. Healing has no use for it.
 */
function endUnverifiedLevel(world: World, node: string, row: Trying): events.FenceEvent {
  const { level } = row.trying;
  const doubt = "reads off, but it is not verified and may be another host's";
  const awaitsLaterDevice = row.rounds === 0 && hasLaterDevice(world, node, row.position);
  const awaitsVerifiedDevice = row.rounds < verifiedRoundsMax && hasOtherVerifiedDevice(world, node, row.position);
  if (row.cause === "healing" || awaitsLaterDevice || awaitsVerifiedDevice)
    return events.FenceLevelFailed.of(node, { level, evidence: `it ${doubt}` });
  return events.FenceProven.of(node, { by: "lease", evidence: `only the lease is known to be over: ${level} ${doubt}` });
}

/** Few, because the singletons that stop by their lease wait meanwhile. */
const verifiedRoundsMax = 2;

const hasOtherVerifiedDevice = (world: World, node: string, position: number): boolean =>
  effectiveFenceLevels(world, node).some(
    (level, at) => at !== position && level.type !== "lease" && isVerified(world, node, level),
  );

const hasLaterDevice = (world: World, node: string, position: number): boolean =>
  effectiveFenceLevels(world, node).some(({ type }, at) => at > position && type !== "lease");

/**
 * Why a `lease` level must fail now, or null. Its proof would end the fence while singletons that outlive the lease still run, so later
 * fence devices get one round first. Only one, because other singletons wait for the lease.
 */
function leaseObstacle(world: World, node: string, { cause, rounds, position }: FenceRow): string | null {
  if (cause === "healing") return "a lease does not show that its machine is off";
  // Nobody's power is cut for an instance that could not move, unless an operator asks.
  const counts = (row: PlacementRow): boolean => cause === "operator" || !isTiedByData(world, row);
  const waiting = rounds === 0 && hasLaterDevice(world, node, position) ? runningOn(world, node).find(counts) : undefined;
  return waiting === undefined
    ? null
    : `${waiting.workload}.${waiting.slot} runs on without a lease, so the fence devices go first`;
}

/** How long the node must be without a lease, or why that would prove nothing. */
export function requiredLeaseWait(world: World, node: string, { by }: LeaseFenceLevel): number | string {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || !isMonitored(agent)) return "it has no agent";
  if (reportedIn(agent) !== currentGeneration(world)?.generation)
    return "it has not reported since the recovery, so the cluster before may still renew its lease";
  if (by === "epochs") return leaseProofMs(0);
  const watchdog = agent.report?.state.watchdog;
  return watchdog === undefined ? "its agent has reported no watchdog" : leaseProofMs(watchdog.timeoutMs);
}

/** Evidence counts only for the step and the host that it was gathered for. */
function inStep<C extends Command & { readonly step: number }>(
  rule: (world: World, row: Trying, command: C, at: number) => Decision,
): Decide<C> {
  return (world, command, { at }) => {
    const { id, step } = command;
    const row = world.get(fences, id)?.row;
    if (row?.step !== step || row.trying === null || row.incarnation !== incarnationOf(world, id))
      return reject("stale", `the fence of ${id} is past step ${step}`);
    return rule(world, { ...row, trying: row.trying }, command, at);
  };
}

/**
 * The flip of a bond's mode at both ends of a link (docs/internals/sites.md). The ends settle the outcome between themselves.
 *
 * Invariant: the coordinator is told to confirm only when both ends have verified. The participant is told only an outcome that the
 * coordinator can no longer contradict, or to go back when the coordinator has left the cluster.
 */
import { isInherited } from "../../cluster/cluster/state.ts";
import { isInSubnet, parseIp, parseSubnet } from "../../kernel/ip.ts";
import { isRecord } from "../../kernel/json.ts";
import type { World } from "../../kernel/world.ts";
import { beginning, done, failed, waiting, type Kind, type Step, type StepContext } from "../../maintenance/operation/kind.ts";
import { departureOf } from "../../maintenance/operation/node-state.ts";
import { operations, targets, type TargetRow } from "../../maintenance/operation/state.ts";
import { observeReceipt, orderStep } from "../../maintenance/operation/steps.ts";
import { companionsOf } from "../../maintenance/operation/together.ts";
import { ProtectionBegun, ProtectionEnded } from "../../maintenance/protection/events.ts";
import { protections } from "../../maintenance/protection/state.ts";
import { auditGate, auditGateTimes } from "../audit-sink/state.ts";
import { findObstacle, findOtherWork } from "./gates.ts";
import { armWithinMs, bondFlipKind, type FlipOrder } from "./protocol.ts";
import { FlipSpec } from "./spec.ts";

type Context = StepContext<FlipSpec>;
type Rows = Pick<Context, "world" | "spec" | "target">;

/** After its timer, for the ends to meet again and for their agents to return. */
const recoveryMs = 60_000;
/** An end that is rebooting does not answer for so long. Until then the outcome is unknown, and is not guessed. */
const answerWithinMs = 30 * 60_000;

const isCoordinator = ({ spec, target }: Rows): boolean => spec.ends[0]?.node === target.node;

function order(context: Rows): FlipOrder {
  const { ends, ...shared } = context.spec;
  const { ports = [], primary = null } = ends.find(({ node }) => node === context.target.node) ?? {};
  return { ...shared, role: isCoordinator(context) ? "coordinator" : "participant", ports, primary, path: findPath(context) };
}

/** The first two addresses that share a subnet. Both ends must get the same pair, so the coordinator's order decides. */
function findPath(context: Rows): FlipOrder["path"] {
  const own = addressesOf(context.target);
  const peer = companionsOf(context).flatMap(addressesOf);
  const coordinatorAddresses = isCoordinator(context) ? own : peer;
  const participantAddresses = isCoordinator(context) ? peer : own;
  const hostOf = (address: string): string => address.replace(/\/.*/, "");
  for (const one of coordinatorAddresses) {
    const subnet = parseSubnet(one);
    const other = participantAddresses
      .map(hostOf)
      .find((each) => subnet !== null && each !== hostOf(one) && isInSubnet(parseIp(each), subnet));
    if (other !== undefined)
      return isCoordinator(context) ? { own: hostOf(one), peer: other } : { own: other, peer: hostOf(one) };
  }
  return null;
}

function addressesOf({ facts: { stage } }: TargetRow): readonly string[] {
  const addresses: unknown = isRecord(stage) ? stage["addresses"] : [];
  return Array.isArray(addresses) ? addresses.filter((each) => typeof each === "string") : [];
}

const protect = ({ target: { node, operation }, now }: Context, forMs: number) =>
  beginning([ProtectionBegun.of(node, { operation, until: now + forMs + recoveryMs })]);

/** Until the confirmation, a cancellation takes both ends back. */
function observeUnlessStopped(context: Context) {
  const stopped = context.world.get(operations, context.target.operation)?.row.stopped ?? null;
  return stopped === null ? observeReceipt(context) : failed(stopped.why);
}

const stage = orderStep<FlipSpec, unknown>({ name: "stage", effect: "none", deadlineMs: () => armWithinMs, order });

const arm: Step<FlipSpec> = {
  name: "arm",
  effect: "change",
  deadlineMs: () => armWithinMs,
  order,
  begin(context) {
    const { world, spec } = context;
    const obstacle = findObstacle(world, spec);
    if (obstacle !== null) return obstacle.isUnknown ? waiting(obstacle.why) : failed(obstacle.why);
    if (findPath(context) === null) return failed(`the two ends have no subnet in common on ${spec.bond}`);
    const work = findOtherWork(world, spec);
    return work === null ? protect(context, armWithinMs) : waiting(work);
  },
  observe: observeUnlessStopped,
};

const flipMs = ({ spec }: Context): number => spec.confirmWithinMs + recoveryMs;

const flip: Step<FlipSpec> = {
  name: "flip",
  effect: "change",
  deadlineMs: flipMs,
  order,
  begin: (context) => protect(context, flipMs(context)),
  observe: observeUnlessStopped,
};

const confirm: Step<FlipSpec> = {
  name: "confirm",
  effect: "change",
  deadlineMs: () => answerWithinMs,
  order,
  observe: (context) => (isCoordinator(context) ? observeReceipt(context) : done),
};

const persist: Step<FlipSpec> = {
  name: "persist",
  effect: "change",
  deadlineMs: () => answerWithinMs,
  order,
  observe: (context) => (isCoordinator(context) ? done : observeReceipt(context)),
};

const revert = orderStep<FlipSpec, unknown>({
  name: "revert",
  effect: "change",
  deadlineMs: () => answerWithinMs,
  order,
  begin(context) {
    const [other] = companionsOf(context);
    if (isCoordinator(context) || other === undefined || other.state === "rolled-back") return beginning();
    // No answer can come any more. A coordinator that still runs is heard over the bond, and the participant then follows it.
    if (departureOf(context.world, {}, other) !== null) return beginning();
    // A recovery may have lost the entry that told the coordinator to confirm.
    const requested = context.world.get(operations, other.operation)?.row.requested.index ?? 0;
    if (other.why !== "" && !hasBegunConfirm(other) && !isInherited(context.world, requested)) return beginning();
    const why = `only ${other.node} knows whether the flip stands, and the host follows it by itself`;
    return other.state === "active" ? waiting(why) : failed(why);
  },
});

const hasBegunConfirm = ({ begunAt }: TargetRow): boolean => begunAt[confirm.name] !== undefined;

const release = (world: World, operation: string, spec: FlipSpec) =>
  spec.ends.flatMap(({ node }) =>
    world.get(protections, node)?.row.operation === operation ? ProtectionEnded.of(node, {}) : [],
  );

export const bondFlip: Kind<FlipSpec> = {
  name: bondFlipKind,
  spec: FlipSpec,
  title: ({ bond, from, to, ends }) => `${bond} of ${ends.map(({ node }) => node).join(" and ")} from ${from} to ${to}`,
  together: true,
  needsTwoPeople: () => true,
  blocker: (world, _spec, now) => auditGate(world, now),
  blockerTimes: auditGateTimes,
  steps: [stage, arm, flip, confirm, persist],
  commitPoint: confirm.name,
  wayBack: [revert],
  attemptsMax: 1,
  whyPastCancel: (world, id) =>
    world.by(targets, "operation", id).some(({ row }) => hasBegunConfirm(row)) ? "its confirmation is under way" : null,
  onEnd: (world, { id, spec }) => release(world, id, spec),
};

/** The steps that kinds share. To change one, spread it: `{ ...drainStep(ms), applies }`. */
import { AgentDrainStarted } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { isDrained } from "../../cluster/agent/transitions.ts";
import { decideDrain } from "../../cluster/member/decide.ts";
import { dutyWord } from "../../cluster/member/transitions.ts";
import { placements } from "../../workloads/placement/state.ts";
import { explainHeldDrain } from "../../scheduling/plan/held-drain.ts";
import { missingAmong, readyInstancesOn } from "./instances.ts";
import { beginning, done, failed, waiting, type Failed, type Step, type StepContext, type Verdict } from "./kind.ts";
import { bootOf, drainReason, dutyOf, endDrain, findBlocker, isInContact, isMember } from "./node-state.ts";
import { isBehindBalancer } from "../../cluster/agent/drain.ts";

type Duration<S, P> = (context: StepContext<S, P>) => number;

export const secondsText = (ms: number): string => `${Math.round(ms / 1_000)} s`;

/** Gives the node's executor an order, and ends by its receipt. */
export const orderStep = <S, P>(step: Omit<Step<S, P>, "observe"> & Required<Pick<Step<S, P>, "order">>): Step<S, P> => ({
  observe: observeReceipt,
  ...step,
});

export function observeReceipt({ world, target: { node, report }, isLate }: StepContext): Verdict {
  // Every step begins without a receipt. That is worth a warning only when the node is away, or the time is over.
  if (report === null)
    return waiting(isLate || !isInContact(world, node) ? "it has not answered" : "it has been given the order");
  if (report.outcome === "working") return waiting(report.why ?? "it works on it");
  return report.outcome === "done" ? done : failed(report.why ?? "it has given no reason");
}

/** The runner ends this drain with the target, unless that needs an operator. A node that was drained before stays so. */
export const drainStep = <S, P>(deadlineMs: Duration<S, P>): Step<S, P> => ({
  name: "drain",
  effect: "drain",
  deadlineMs,
  begin({ world, target }) {
    const { node, operation } = target;
    const blocker = findBlocker(world, node);
    if (blocker !== null) return waiting(blocker);
    if (dutyOf(world, node) !== "on-duty") return { ...beginning(), undrains: false };
    const reason = drainReason(world, operation);
    const evacuates = world.countBy(placements, "node", node) > 0 || isBehindBalancer(world, node);
    const drain = isMember(world, node)
      ? decideDrain(world, node, reason)
      : { events: [AgentDrainStarted.of(node, { reason, evacuates })] };
    if ("rejected" in drain) return waiting(drain.message);
    // A drain on the way back keeps the list of the instances that were ready before the change.
    return {
      ...beginning(drain.events),
      undrains: true,
      ...(!target.hasChanged && { instances: readyInstancesOn(world, node) }),
    };
  },
  observe(context) {
    const { world, target, isLate } = context;
    const agent = world.get(agents, target.node)?.row;
    const ended = drainEnded(context);
    if (ended !== null) return ended;
    if (agent?.contact === "lost") return failed("its agent was lost during the drain");
    // "decommissioned" means drained. On a member `dutyOf` gives the member's duty, so its agent is checked too.
    if (dutyOf(world, target.node) === "decommissioned" && agent?.duty === "decommissioned" && agent.contact === "reachable")
      return done;
    const held = explainHeldDrain(world, target.node, context.now);
    const because = held === null ? "" : `; ${held}`;
    if (isLate) return failed(`it was not drained within ${secondsText(deadlineMs(context))}${because}`);
    return waiting(`it is not drained yet${because}`);
  },
});

/** A failure if somebody has ended the node's drain, or null. It is for the steps that need the node drained. */
export function drainEnded({ world, target }: StepContext): Failed | null {
  const duty = dutyOf(world, target.node);
  return isDrained(duty) ? null : failed(`somebody ended its drain: it is ${dutyWord(duty)}`);
}

/** Reboots a drained node. The step is done when the node is in contact with a new boot id. It fails if the node's receipt reports a failure. */
export const rebootStep = <S, P>(step: Omit<Step<S, P>, "observe" | "effect">): Step<S, P> => ({
  ...step,
  effect: "down",
  observe(context) {
    const { world, target, isLate } = context;
    const refusal = drainEnded(context) ?? observeReceipt(context);
    if (refusal.is === "failed") return refusal;
    const hasBooted = bootOf(world, target.node) !== target.boot;
    const speaks = isInContact(world, target.node);
    if (hasBooted && speaks) return done;
    const withoutBoot = speaks ? "it has not rebooted" : "it is not back";
    const what = hasBooted ? "it has booted, but is not in contact" : withoutBoot;
    return isLate ? failed(`${what} ${secondsText(step.deadlineMs(context))} after the order`) : waiting(what);
  },
});

/** After this time the state shows it if a member has not started with its host. */
const memberSettleMs = 15_000;

/** After `rebootStep`: the node must stay in contact for `forMs`, in the same boot. Reaching this step's deadline is its success. */
export const settleStep = <S, P>(
  forMs: Duration<S, P>,
  dutyFault: (context: StepContext<S, P>) => Failed | null = drainEnded,
): Step<S, P> => ({
  name: "settle",
  effect: "down",
  deadlineMs: (context) => Math.max(forMs(context), isMember(context.world, context.target.node) ? memberSettleMs : 0),
  observe(context) {
    const fault = dutyFault(context) ?? bootedAgain(context);
    if (fault !== null) return fault;
    if (!isInContact(context.world, context.target.node)) return failed("it fell silent after its boot");
    return context.isLate ? done : waiting("it must stay in contact");
  },
});

export const bootedAgain = ({ world, target }: StepContext): Failed | null =>
  bootOf(world, target.node) === target.boot ? null : failed("it has booted a second time");

/** Ends the drain, and waits for the daemons and singletons that were ready on the node. Without any it is left out. */
export const undrainStep = <S, P>(deadlineMs: Duration<S, P>): Step<S, P> => ({
  name: "undrain",
  effect: "none",
  deadlineMs,
  applies: ({ world, target }) => target.instances.length > 0 && endDrain(world, target).length > 0,
  begin: ({ world, target }) => beginning(endDrain(world, target)),
  observe(context) {
    const { world, target, isLate } = context;
    const duty = dutyOf(world, target.node);
    const again = bootedAgain(context);
    if (again !== null) return again;
    if (duty !== "on-duty") return failed(`somebody took it off duty: it is ${dutyWord(duty)}`);
    const missing = missingAmong(world, target.instances).join(", ");
    if (missing === "") return done;
    return isLate
      ? failed(`not ready ${secondsText(deadlineMs(context))} after its return to duty: ${missing}`)
      : waiting(`not ready yet: ${missing}`);
  },
});

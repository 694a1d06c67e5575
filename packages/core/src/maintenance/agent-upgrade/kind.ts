/** The operation that takes agents to another release. It drains nothing (docs/internals/cluster.md). */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import { hasSingleton } from "../../cluster/member/removal-risks.ts";
import { allMembers } from "../../cluster/member/state.ts";
import { versionOf } from "../../cluster/upgrade/versions.ts";
import { needsProof } from "../../fencing/fence/review.ts";
import type { World } from "../../kernel/world.ts";
import { done, waiting, type Kind, type Step } from "../operation/kind.ts";
import { orderStep } from "../operation/steps.ts";
import { ordersFor } from "../operation/view.ts";
import { orderFields } from "./commands.ts";
import { agentUpgradeKind, type AgentUpgradeOrder } from "./order.ts";
import { ordersLevel, whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";

/** For a bundle of 50 MiB on a line of 256 kbit/s, and its test. */
const stageMs = 45 * 60_000;
/** Added to the trial's own time, so that a machine that lost power meanwhile can boot. */
const bootMs = 10 * 60_000;

const stage = orderStep<AgentUpgradeOrder, unknown>({
  name: "stage",
  effect: "none",
  deadlineMs: () => stageMs,
  order: ({ spec }) => spec,
});

const trial = orderStep<AgentUpgradeOrder, unknown>({
  name: "trial",
  effect: "change",
  applies: ({ spec }) => spec.stageOnly !== true,
  deadlineMs: ({ spec }) => spec.withinMs + bootMs,
  order: ({ spec }) => spec,
});

/** It orders nothing: the old release returns by itself, and is the one that reports the failure. */
const comeBack: Step<AgentUpgradeOrder> = {
  name: "return",
  effect: "change",
  deadlineMs: () => 60_000,
  observe({ world, target, spec }) {
    const agent = world.get(agents, target.node)?.row;
    const isBack = agent?.contact === "reachable" && agent.report?.state.release?.id !== spec.release;
    return isBack ? done : waiting("its old agent has not reported");
  },
};

export const agentUpgrade: Kind<AgentUpgradeOrder> = {
  name: agentUpgradeKind,
  spec: Schema.Struct(orderFields),
  title: ({ release, stageOnly }) => `agents ${stageOnly ? "fetch" : "to"} ${versionOf(release)}`,
  steps: [stage, trial],
  wayBack: [comeBack],
  agentLevel: ordersLevel,
  // An agent below the floor allows its trial too little time to share a busy machine with another.
  sparesMember: (world, node) => !canSilenceCostQuorum(world, node) && whyAgentIsUnfit(world, node) === null,
};

/**
 * An agent on trial may be silent. A watchdog then resets the machine for a singleton, and a fence switches it off for any movable work.
 * A fence spares the members that the quorum needs (fencing/fence/guards.ts), but it cannot foresee that a watchdog will reset one of them.
 */
function canSilenceCostQuorum(world: World, node: string): boolean {
  if (hasSingleton(world, node)) return true;
  if (!allMembers(world).some(({ name }) => hasSingleton(world, name))) return false;
  const hasPowerSwitch = effectiveFenceLevels(world, node).some(({ type }) => type !== "lease");
  return hasPowerSwitch && needsProof(world, node);
}

/** Whether the agent's order names this artifact. */
export const mayReadBundle = (world: World, node: string, digest: string): boolean =>
  ordersFor(world, agentUpgrade, node).some(({ order }) =>
    (order as AgentUpgradeOrder).bundles.some((one) => one.digest === digest),
  );

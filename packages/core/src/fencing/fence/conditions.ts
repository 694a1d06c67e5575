import { post, traceToNode, type Condition } from "../../kernel/condition.ts";
import { isUnsettled, showFence } from "./show.ts";
import { withReturnFirst } from "../../cluster/member/conditions.ts";
import { recoveryRemedy } from "../../cluster/member/recovery-remedy.ts";
import { statement } from "../../workloads/placement/fence-progress.ts";

function commandToAction(node: string, command: string) {
  const path = `/v1/fences/${node}`;
  const action = new Map([
    [`aether fence confirm ${node} --reason TEXT`, post("Confirm that it is off", `${path}/confirm`, {}, "because")],
    [`aether fence cancel ${node} --reason TEXT`, post("Cancel the fence", `${path}/cancel`, {}, "because")],
    [`aether fence unlock ${node}`, post("Unlock", `${path}/unlock`)],
    [`aether fence start --reason TEXT ${node}`, post("Switch it off", path, {}, "because")],
  ]).get(command);
  return action && { action };
}

const check: Condition["check"] = (_row, node, world) => {
  const fence = isUnsettled(world, node) ? showFence(world, node) : null;
  if (fence?.needsPerson !== true) return null;
  const next = fence.next ?? { when: "to see it", command: `aether fence show ${node}` };
  const waiting = fence.instances.length === 0 ? "" : `; ${fence.instances.slice(0, 3).join(", ")} cannot start elsewhere`;
  // While the levels are tried again, the status changes every few seconds.
  const status =
    fence.rounds > 0 && fence.hold === null && fence.state !== "cancelled" ? "no level has proven it off" : fence.status;
  const own = { ...next, ...commandToAction(node, next.command) };
  // A confirmation alone would leave the instances waiting for their data. A recovery includes it.
  const recovery = next.command === statement(node).command ? recoveryRemedy(world, node) : undefined;
  return {
    summary: `the fence of ${node} waits for a person: ${status}${waiting}`,
    ...(recovery === undefined ? { next: own } : withReturnFirst(world, node, recovery, own)),
    needsPerson: true,
  };
};

export const fenceUnproven: Condition = {
  name: "fence-unproven",
  about: "a fence waits for a person",
  severity: "critical",
  forMs: 0,
  trace: traceToNode,
  effect: "redundancy",
  recheckMs: 30_000,
  // Singletons may wait for an earlier host of a name that never had a fence.
  alsoOf: "agent",
  check,
};

/**
 * Who gets the budget for disruptions, and when it is free again. The rules stand apart from the row, because they read the nouns that
 * hold it.
 *
 * Invariant: at most one member is taken down on purpose at a time, and only if the quorum can spare it. The budget also ends at its
 * deadline; a member that is still down then counts as missing in the quorum rule.
 */
import { BeginDisruption, EndDisruption } from "../../cluster/disruption/commands.ts";
import { DisruptionEnded } from "../../cluster/disruption/events.ts";
import { budgetId, budgetRefusal, disruptionOf, takeBudget, type DisruptionRow } from "../../cluster/disruption/state.ts";
import { quorumShortfall } from "../../fencing/fence/guards.ts";
import { reject } from "../../kernel/command.ts";
import type { Controller } from "../../kernel/controller.ts";
import type { World } from "../../kernel/world.ts";
import { machines } from "../../metal/machine/state.ts";
import { members } from "../../cluster/member/state.ts";
import { powers } from "../../fencing/power/state.ts";
import { targets } from "../operation/state.ts";
import { nodeReboots } from "../reboot/state.ts";
import { runningRotation } from "../../identity/rotation/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";

export const disruptionRules = [
  BeginDisruption.decidedBy((world, { type: _type, id: _id, forMs, ...asked }, context) => {
    const { purpose, node } = asked;
    const { actor, at } = context;
    const member = world.get(members, node)?.row;
    if (member === undefined) return reject("not_found", `there is no member ${node}`, "aether cluster status shows the members");
    const held = disruptionOf(world);
    // A replacement may take over the budget that is held for the same member: if that member has not come back, or if the same person
    // repeats an interrupted replacement.
    const takesOver =
      held?.node === node &&
      purpose === "replace" &&
      (member.contact !== "reachable" || (held.purpose === purpose && held.by === actor.name));
    if (held !== undefined && !takesOver) return budgetRefusal(held);
    const shortfall = quorumShortfall(world, node, purpose === "replace" ? "stop" : "restart");
    if (shortfall !== null)
      return reject("quorum_at_risk", `${node} cannot be spared: ${shortfall}`, "aether cluster status shows who is missing");
    return actorRefusal(world, context) ?? { events: takeBudget(world, { ...asked, by: actor.name, until: at + forMs }) };
  }),
  EndDisruption.decidedBy((world, { id, index }) => ({
    events: disruptionOf(world)?.index === index ? [DisruptionEnded.of(id, {})] : [],
  })),
];

/** A restarted or upgraded member ends its disruption itself, once it has caught up. A replacement on own hosts is ended by its command. */
function isOver(world: World, { purpose, node, index }: DisruptionRow): boolean {
  if (node === null) return runningRotation(world)?.phase !== "retiring";
  const member = world.get(members, node)?.row;
  if (member === undefined || member.left) return true;
  // Once the rows show that it is off, the quorum's rule counts it as missing.
  const speaks = member.contact === "reachable";
  const goesToRescue = speaks && world.by(machines, "node", node).some(({ row }) => row.reboot !== null);
  if (purpose === "replace") return speaks && member.duty === "on-duty" && hasMachineSince(world, node, index);
  if (purpose === "reboot") return world.countBy(nodeReboots, "down", node) === 0 && !goesToRescue;
  if (purpose === "operation") return world.countBy(targets, "node", `${node}/down`) === 0;
  return purpose === "power" && (world.countBy(powers, "down", node) === 0 || !speaks);
}

function hasMachineSince(world: World, node: string, index: number): boolean {
  const machine = world.get(cloudInstances, node);
  return machine?.row.state === "enrolled" && machine.index > index;
}

export const disruptionController: Controller = {
  name: "disruptions",
  reconcile: (world, _wakeup, now) => {
    const row = disruptionOf(world);
    return row !== undefined && (now >= row.until || isOver(world, row))
      ? [EndDisruption.of(budgetId, { index: row.index })]
      : [];
  },
};

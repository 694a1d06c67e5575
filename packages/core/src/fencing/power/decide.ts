/**
 * When a node's power may be switched. An operator makes a *request*, and the leader records an *order* before it calls the fence device.
 * The guards are checked at the request, and again before each order.
 */
import { isInherited } from "../../cluster/cluster/state.ts";
import { budgetRefusal, disruptionBeside, takeBudget } from "../../cluster/disruption/state.ts";
import { nodeOfMachine } from "../../cluster/fence-levels/effective-levels.ts";
import { Evidence } from "../fence/events.ts";
import { Guards, isGoingDown } from "../fence/guards.ts";
import { fences } from "../fence/state.ts";
import { noSuchNode } from "../levels/decide.ts";
import { isSwitchable } from "../levels/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type Decide, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { truncated } from "../../kernel/fields.ts";
import type { World } from "../../kernel/world.ts";
import { joinedMembers, members } from "../../cluster/member/state.ts";
import { incarnationOf } from "../../cluster/agent/contact.ts";
import {
  FailPower,
  ForgetPower,
  OrderPower,
  RecordPower,
  RequestBoot,
  RequestPower,
  SettlePower,
  VerifyFenceDevice,
} from "./commands.ts";
import {
  PowerBootChosen,
  PowerFailed,
  PowerForgotten,
  PowerObserved,
  PowerOrdered,
  PowerRequested,
  PowerSettled,
  type Action,
  type BootOrder,
} from "./events.ts";
import { settlesAt } from "./settling.ts";
import { isPending, powers, powerFenceLevels, type PowerRow } from "./state.ts";
import { passTrial, startTrial } from "./trial.ts";
import { isObserveOnly, observeOnlyRefusal } from "../../cluster/agent/state.ts";

/** A request expires, so that one which an outage has delayed does not switch a node by surprise. */
const validMinutes = 10;

export const powerRules = [
  RequestPower.decidedBy((world, { id, action }, context) => request(world, context, id, action)),
  // Booting from a device takes a reset. Ejecting a medium needs none, and is carried as "on".
  RequestBoot.decidedBy((world, { id, boot }, context) =>
    request(world, context, id, boot.from === "eject" ? "on" : "reset", boot),
  ),
  // Answers true if the leader may now call the device.
  OrderPower.decidedBy(
    ofRequest((world, row, { id, level, evidence, device }, at) => {
      const trial = device === undefined || level === "provider" ? [] : startTrial(world, id, row, device);
      const blocker = findBlocker(world, id, row, at);
      return blocker === undefined
        ? { events: [PowerOrdered.of(id, { level, evidence }), ...trial], answer: true }
        : { events: [PowerFailed.of(id, { evidence: String(truncated(Evidence, blocker)) })], answer: false };
    }),
  ),
  RecordPower.decidedBy(
    ofRequest((_world, _row, { id, level, evidence }) => ({ events: [PowerObserved.of(id, { level, evidence })] })),
  ),
  FailPower.decidedBy(ofRequest((_world, _row, { id, evidence }) => ({ events: [PowerFailed.of(id, { evidence })] }))),
  SettlePower.decidedBy((world, { id }, { at }) => {
    const row = world.get(powers, id)?.row;
    return { events: row === undefined || at < settlesAt(world, id, row) ? [] : [PowerSettled.of(id, {})] };
  }),
  VerifyFenceDevice.decidedBy((world, { id }, { at }) => {
    const row = world.get(powers, id)?.row;
    const verified = row === undefined ? null : passTrial(world, id, row, at);
    return { events: verified === null ? [] : [verified] };
  }),
  ForgetPower.decidedBy((world, { id }) => {
    const row = world.get(powers, id)?.row;
    return { events: row === undefined || isPending(row) ? [] : [PowerForgotten.of(id, {})] };
  }),
];

function request(world: World, { actor, at }: DecideContext, id: string, action: Action, boot?: BootOrder): Decision {
  const row = world.get(powers, id)?.row;
  if (row === undefined || !isPending(row)) {
    const requested = PowerRequested.of(id, { action, incarnation: incarnationOf(world, id) });
    const until = at + validMinutes * 60_000;
    const taken = disrupts(world, id, action) ? takeBudget(world, { purpose: "power", node: id, by: actor.name, until }) : [];
    return (
      validateOrder(world, id, action) ?? { events: [requested, ...(boot ? [PowerBootChosen.of(id, { boot })] : []), ...taken] }
    );
  }
  if (row.action === action && isSameJson(row.boot, boot)) return { events: [] };
  const hint = `try again when it has ended; see: aether node power ${id} status`;
  return reject("conflict", `power ${row.action} of node ${id} is under way`, hint);
}

/** Whether the action takes a running member down. It then needs the disruption budget, which lets one member be down on purpose at a time. */
const disrupts = (world: World, node: string, action: Action): boolean =>
  action !== "on" && world.get(members, node)?.row.contact === "reachable";

/** Why a request that was accepted must not be carried out now, or undefined. */
function findBlocker(world: World, node: string, row: PowerRow, now: number): string | undefined {
  if (row.action === "reset" && row.state === "ordered")
    return "the reset was interrupted and may have happened, so it is not repeated";
  if (row.incarnation !== incarnationOf(world, node)) return "another host has its name now";
  if (isInherited(world, row.requested.index)) return "the cluster has been recovered since the request";
  if (now > row.requested.at + validMinutes * 60_000) return `the request is older than ${validMinutes} minutes`;
  return validateOrder(world, node, row.action)?.message;
}

export function validateOrder(world: World, node: string, action: Action): Rejection | null {
  if (!isSwitchable(world, node)) return noSuchNode(node);
  if (isObserveOnly(world, node)) return observeOnlyRefusal(world, node);
  const refusal = (why: string, hint: string) => reject("conflict", `node ${node} cannot be switched: ${why}`, hint);
  const nodeOnIt = nodeOfMachine(world, node);
  if (nodeOnIt !== undefined)
    return refusal(`it is the machine of node ${nodeOnIt}`, `use that name: aether node power ${nodeOnIt} status`);
  if (powerFenceLevels(world, node).length === 0)
    return refusal("it has no fence device", "declare one; see: aether fence levels --help");
  // The guards of fences apply here too. A lock stops every action, and the other guards stop all but "on".
  const held = new Guards(world).holdOf(node, "operator");
  if (held?.hold === "lock") return refusal(held.evidence, `unlock it first: aether fence unlock ${node}`);
  if (action !== "off" && world.get(fences, node)?.row.state === "acting")
    return refusal("it is being fenced", `wait for the proof; see: aether fence show ${node}`);
  if (action === "on") return null;
  const disruption = disrupts(world, node, action) ? disruptionBeside(world, node) : undefined;
  if (disruption !== undefined) return { ...budgetRefusal(disruption), reason: "conflict" };
  const other = joinedMembers(world).find(
    ({ name, contact }) => name !== node && contact === "reachable" && isGoingDown(world, name),
  );
  if (other !== undefined && world.get(members, node) !== undefined)
    return refusal(`member ${other.name} is being switched, so the quorum is in doubt`, "try again in half a minute");
  return held === null ? null : refusal(held.evidence, "aether cluster status shows the members");
}

/** Wraps a rule about the pending request, which the command names by its index. For any other request the command is stale. */
function ofRequest<C extends Command & { readonly request: number }>(
  rule: (world: World, row: PowerRow, command: C, at: number) => Decision,
): Decide<C> {
  return (world, command, { at }) => {
    const row = world.get(powers, command.id)?.row;
    return row?.requested.index === command.request && isPending(row)
      ? rule(world, row, command, at)
      : reject("stale", `that request to switch ${command.id} has ended`);
  };
}

/** Operations and the work on machines drain a node for their own purpose, and end that drain themselves. A restore does neither for them. */
import { isClusterItself, type Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { spareReason } from "../../maintenance/node-scaling/state.ts";
import { targets } from "../../maintenance/operation/state.ts";
import { nodeReboots } from "../../maintenance/reboot/state.ts";
import { machines } from "../../metal/machine/state.ts";
import { reasonCharsMax } from "./events.ts";

/** These forms of a reason are codes: logs and backups have nothing else that tells whose drain it is, so they never change. */
export const operationOfDrain = (reason: string): string | undefined => /^(?:reboot|operation) ([0-9a-f]{8})$/.exec(reason)?.[1];
export const isOperationDrain = (reason: string): boolean => operationOfDrain(reason) !== undefined;
export const isMachineDrain = (reason: string): boolean => /^(?:[a-z]+ of machine \S+|machine \S+ failed)$/.test(reason);

/** A person's words may have the form of a code, as "reboot 20270110" has. Unmarked, the cluster would end that drain as its own. */
export function reasonToStore(actor: Identity, reason = ""): string {
  const isCode = isOperationDrain(reason) || isMachineDrain(reason) || reason === spareReason;
  return isCode && !isClusterItself(actor) ? `by hand: ${reason}`.slice(0, reasonCharsMax).toWellFormed() : reason;
}

/** Why a restore leaves this drained node as it is, or null. */
export function drainObstacle(world: World | undefined, node: string, isWantedOnDuty: boolean): string | null {
  const then = isWantedOnDuty ? `afterwards: aether node undrain ${node}` : `afterwards: aether node drain ${node}`;
  const operation = world === undefined ? null : whyOperationDrains(world, node);
  if (operation !== null) return `${operation}; ${then}`;
  const machine = world?.by(machines, "node", node).find(({ row }) => row.request !== null || row.phase === "failed");
  return machine === undefined ? null : `work on machine ${machine.id} has it drained; ${then}`;
}

/** Names the reboot or other operation that works on the node now, or is null. */
export function whyOperationDrains(world: World, node: string): string | null {
  const part = world.get(nodeReboots, node)?.row;
  if (part !== undefined && ["draining", "rebooting", "booted"].includes(part.state))
    return `reboot ${part.reboot} has it drained`;
  const [target] = world.by(targets, "node", `${node}/active`);
  return target === undefined ? null : `operation ${target.row.operation} has it drained`;
}

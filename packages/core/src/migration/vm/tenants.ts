/** What confines a migration that a tenant's person asks for. When they may ask is the site's gate (sites/profile/gates.ts). */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { reject, type Command, type DecideContext, type Rejection } from "../../kernel/command.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { nextOpening } from "../../metal/pace/windows.ts";

/** The other fields choose nodes and storage, or how long the migration keeps others waiting and its copy takes room. */
const openToTenants = new Set(["type", "id", "ifVersion", "placement", "volume", "cold", "verify"]);

export function tenantChoiceRefusal(world: World, request: Partial<Command>, context: Pick<DecideContext, "actor" | "at">) {
  if (tenantOf(context.actor) === undefined) return null;
  const chosen = Object.keys(request).filter((field) => request[field] !== undefined && !openToTenants.has(field));
  if (chosen.length === 0) return actorRefusal(world, { ...context, bits: "" });
  return operatorsOnly("choose a migration's node, storage or limits");
}

export const operatorsOnly = (act: string): Rejection => ({
  ...reject("forbidden", `gate operator: only the site's operators may ${act}`, "leave that out, or ask an operator"),
  gate: "operator",
});

/** A migration may wait long for its turn. One that was allowed for a window does not begin after it. */
export const windowFault = (world: World, operation: string, now: number): string | null =>
  nextOpening(world.get(operations, operation)?.row.policy.windows ?? [], now) > now ? "its window has closed" : null;

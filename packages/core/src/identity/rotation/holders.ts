/**
 * A holder is a member, an agent or a person that a rotation still waits for in its present phase, or the secrets that are yet to be sealed
 * again.
 */
import { agents } from "../../cluster/agent/state.ts";
import { disruptionOf } from "../../cluster/disruption/state.ts";
import type { World } from "../../kernel/world.ts";
import { allMembers, hasJoined } from "../../cluster/member/state.ts";
import { allOperators } from "../../cluster/cluster/access.ts";
import { sites } from "../../sites/fleet/state.ts";
import { hubId, hubs } from "../../sites/hub/state.ts";
import { countSealedBy } from "../../workloads/secret/state.ts";
import { hasReceipt, holderId, rotationReceipts, type HolderKind, type RotationRow } from "./state.ts";
import { isRunning } from "./transitions.ts";

export interface Holder {
  readonly kind: HolderKind | "secrets" | "hub" | "sites";
  /** For `secrets`, how many the old CA still seals. For `sites`, how many report to this cluster. */
  readonly name: string;
  /** The leader does not hear it. */
  readonly absent: boolean;
  /** It holds the rotation up also after the overlap. */
  readonly required: boolean;
}

/** Everybody whose receipt is missing, the cheapest to find first. */
export function* findPendingHolders(world: World, row: RotationRow, now: number): Generator<Holder> {
  if (!isRunning(row.phase)) return;
  yield* memberHolders(world, row);
  const sealed = row.phase === "reissuing" || row.phase === "switching" ? countSealedBy(world, row.previousKeyId) : 0;
  if (sealed > 0) yield { kind: "secrets", name: String(sealed), absent: false, required: true };
  if (row.phase !== "reissuing") return;
  yield* fleetHolders(world, row);
  const people = allOperators(world);
  // After a recovery nobody is on record, and the operator has a certificate of the old CA again.
  if (people.length === 0) yield { kind: "person", name: row.by, absent: false, required: true };
  for (const { id: name, row: person } of people) {
    if (person.revoked !== null || person.until <= now || hasReceipt(world, row, holderId("person", name), person.issue))
      continue;
    yield { kind: "person", name, absent: false, required: name === row.by };
  }
  for (const status of ["expected", "active"]) {
    for (const { id: name, row: agent } of world.by(agents, "standing", status)) {
      if (hasReceipt(world, row, holderId("agent", name), agent.incarnation)) continue;
      // An agent that is heard may hold a lease, so it is never cut off.
      const absent = agent.key === null || agent.contact === "lost";
      yield { kind: "agent", name, absent, required: !absent };
    }
  }
}

/** A hub and its sites know each other by their CAs. A site does not confirm the hub's new one, so a hub waits for the overlap's end. */
function* fleetHolders(world: World, { next }: RotationRow): Generator<Holder> {
  const hub = world.get(hubs, hubId)?.row;
  const count = world.count(sites);
  if (hub !== undefined && hub.delivery?.pins.includes(next.pin) !== true)
    yield { kind: "hub", name: hub.addresses[0] ?? "", absent: hub.delivery?.fault !== "", required: false };
  if (count > 0) yield { kind: "sites", name: String(count), absent: false, required: false };
}

/** A member that is still to join was given the old CA only: the others do not switch before it is there. */
export function memberHolders(world: World, row: RotationRow): readonly Holder[] {
  const countsExpected = row.phase === "distributing" || row.phase === "reissuing";
  return allMembers(world)
    .filter((one) => !one.left && (hasJoined(one) || countsExpected))
    .filter(({ name, member }) => !hasReceipt(world, row, holderId("member", name), member))
    .map(({ name, contact }) => ({ kind: "member", name, absent: contact !== "reachable", required: true }));
}

export function isHeld(world: World, row: RotationRow, now: number): boolean {
  // Spares the walk through thousands of agents while the overlap lasts.
  const lacksAgents = world.countBy(rotationReceipts, "agents", String(row.number)) < world.countBy(agents, "standing", "active");
  if (row.phase === "reissuing" && !row.overlapEnded && lacksAgents) return true;
  for (const { required } of findPendingHolders(world, row, now)) if (required || !row.overlapEnded) return true;
  return false;
}

/** The phase after `switching` closes the connections between members, so it needs the budget for disruptions. */
export const awaitsBudget = (world: World, { phase }: RotationRow): boolean =>
  phase === "switching" && disruptionOf(world) !== undefined;

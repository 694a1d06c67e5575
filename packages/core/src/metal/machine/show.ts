/** A machine as operators read it. */
import { diskText, explainDisks, type DiskWipe } from "../objects/disks.ts";
import { explainRules, matchRules } from "../objects/enrollment-rule-matching.ts";
import { resolveClass } from "../objects/state.ts";
import { isProven } from "../../fencing/fence/state.ts";
import { diffInventories, inventoryDigest } from "../hardware/changes.ts";
import { runsDesiredSystem } from "../../maintenance/rollout/state.ts";
import { systemDigest } from "../install-protocol/calls.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { powers } from "../../fencing/power/state.ts";
import { advance } from "./advance.ts";
import { assign } from "./assignment.ts";
import { MachineTx } from "./transaction.ts";
import { duplicateHold } from "./identity.ts";
import { inventories } from "./inventories.ts";
import { agentOf, isHeard, isNodeDrained, nodeOf } from "./its-node.ts";
import type { Explanation, InventoryShown, MachineShown } from "./shapes.ts";
import { phaseDeadline, shellUntil, type MachineRow } from "./state.ts";
import { isWait } from "./waits.ts";

/** What the machine waits for; null when it is at rest, or about to take a step. */
export function describeWait(world: World, id: string, now: number): MachineShown["waits"] {
  const tx = MachineTx.toRead(world, id, now);
  const { row } = tx;
  // This only asks what would happen: the events of `tx` are never committed.
  const wait = advance(tx);
  if (wait === null || tx.events.length > 0) return null;
  const until = row.phase === "rescue" && !row.rescueEnded ? shellUntil(row) : phaseDeadline(row);
  return { for: wait.for, since: Math.max(row.since, row.request?.at ?? 0, row.attempt?.at ?? 0), until, next: wait.next };
}

/** `world` must have the machine. */
export function showMachine(world: World, { id, row, version }: Stored<MachineRow>, now: number): MachineShown {
  const tx = MachineTx.toRead(world, id, now);
  const { phase, since, identity, assignment, boot, request, failure, attempt, disks, inventory, system, report } = row;
  const agent = agentOf(tx);
  const waits = describeWait(world, id, now);
  const hasFault = report !== null && report.fault !== null;
  const runsOtherSystem = report !== null && system !== null && report.system !== system.digest;
  const isDegraded = row.hardwareChanged || hasFault || runsOtherSystem;
  return {
    name: id,
    phase,
    since,
    node: assignment?.node ?? null,
    class: (agent?.profile ?? assignment)?.class ?? null,
    pool: (agent?.profile ?? assignment)?.pool ?? null,
    address: assignment?.address ?? boot?.address ?? agent?.address ?? null,
    identity,
    power: derivePowerState(tx),
    link: boot !== null && !isHeard(tx) ? "installer" : (agent?.contact ?? "none"),
    health: isDegraded ? "degraded" : isHeard(tx) && report !== null ? "healthy" : "unknown",
    rollout: describeRollout(world, row),
    maintenance: isNodeDrained(tx),
    waits,
    // By the convention of waits.ts, a wait that only a person can end begins with these words.
    held: waits?.for.startsWith("an operator") === true,
    request: request && {
      purpose: request.purpose,
      by: request.by,
      at: request.at,
      reason: request.reason,
      force: request.force,
    },
    failure,
    progress: attempt && { attempt: attempt.number, step: attempt.step, at: attempt.at, error: attempt.error },
    disks,
    inventory: inventory && { ...inventory, changed: row.hardwareChanged },
    system,
    ...(row.claim && { claim: row.claim.name }),
    boot: report?.stamp.boot ?? null,
    version,
  };
}

function derivePowerState(tx: MachineTx): MachineShown["power"] {
  const agent = agentOf(tx);
  if (agent === undefined) return "unknown";
  const ordered = tx.world.get(powers, nodeOf(tx));
  const isOff = ordered?.row.state === "done" && ordered.row.action === "off" && (ordered.row.settling || !isHeard(tx));
  if (isOff || isProven(tx.world, nodeOf(tx), agent.incarnation)) return "off";
  return isHeard(tx) ? "on" : "unknown";
}

function describeRollout(world: World, { system, assignment }: MachineRow): MachineShown["rollout"] {
  const resolved = resolveClass(world, assignment?.class ?? "");
  if (system === null || typeof resolved === "string") return "none";
  const isCurrent =
    runsDesiredSystem(world, assignment?.node ?? "", system.digest) ?? systemDigest(resolved.profile.system) === system.digest;
  return isCurrent ? "current" : "outdated";
}

export const shownWipes = (wipes: readonly DiskWipe[]): Explanation["wipes"] =>
  wipes.map(({ id, wipe, holdsData, disk }) => ({ id, wipe, holdsData, text: diskText(disk) }));

const noFacts = (id: string): Rejection =>
  reject("not_found", `machine ${id} has not sent its facts yet`, `aether machine show ${id}`);

export function explainMachine(world: World, id: string, now: number): Omit<Explanation, "index"> | Rejection {
  const tx = MachineTx.toRead(world, id, now);
  const { facts, row } = tx;
  if (facts === undefined) return noFacts(id);
  const matched = matchRules(world, facts);
  const resolved = resolveClass(world, row.choice?.class ?? (matched.outcome === "matched" ? matched.class : ""));
  const verdicts = typeof resolved === "string" ? [] : explainDisks(resolved.diskPolicy, facts.disks);
  const assigned = duplicateHold(tx) ?? assign(tx);
  // The rules have no say in what a machine in service is.
  const isInService = row.serves && row.request === null && row.phase !== "failed";
  const wouldGet = isWait(assigned) ? null : assigned.assignment;
  return {
    machine: id,
    rules: explainRules(world, facts),
    chosen: row.choice?.class ?? null,
    disks: verdicts.map(({ disk, against }) => ({ text: diskText(disk), against })),
    assignment: isInService ? row.assignment : wouldGet,
    wipes: isWait(assigned) ? [] : shownWipes(assigned.disks.wipes),
    held: isWait(assigned) && !isInService ? assigned.for.replace(/^an operator: /, "") : null,
  };
}

/** By default the newest version, against the one before it. */
export function showInventory(
  world: World,
  machine: string,
  asked: { readonly version?: number; readonly against?: number },
): Omit<InventoryShown, "index"> | Rejection {
  const all = world
    .by(inventories, "machine", machine)
    .map(({ id, row }) => ({ ...row, version: Number(id.slice(machine.length + 1)), digest: inventoryDigest(row.facts) }))
    .toSorted((a, b) => a.version - b.version);
  const oldest = all[0]?.version;
  const newest = all.at(-1)?.version;
  if (newest === undefined) return noFacts(machine);
  const version = asked.version ?? newest;
  const [shown, before] = [version, asked.against ?? version - 1].map((wanted) => all.find((each) => each.version === wanted));
  if (shown === undefined || (before === undefined && asked.against !== undefined))
    return reject(
      "not_found",
      `machine ${machine} has no inventory ${shown === undefined ? version : asked.against}`,
      `versions ${oldest} to ${newest} are kept`,
    );
  return {
    machine,
    ...shown,
    against: before?.version ?? null,
    changes: before === undefined ? [] : diffInventories(before.facts, shown.facts),
    versions: all.map((each) => ({ version: each.version, at: each.at, source: each.source, digest: each.digest })),
  };
}

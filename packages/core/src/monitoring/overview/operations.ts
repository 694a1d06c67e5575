/**
 * What is under way, as one line for each thing. An operation, here, is any such work: a deployment, a fence or a drain as well as a
 * rollout.
 */
import { agents, agentLifecycle } from "../../cluster/agent/state.ts";
import { diskPolicies, enrollmentRules, fixedNodes, installProfiles, networks, nodeClasses } from "../../metal/objects/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { isFinal, type WaitReason } from "../../delivery/deployment/transitions.ts";
import { fences } from "../../fencing/fence/state.ts";
import { pendingStates } from "../../fencing/fence/transitions.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { describeWait } from "../../metal/machine/show.ts";
import { machines } from "../../metal/machine/state.ts";
import { members } from "../../cluster/member/state.ts";
import { stateOf } from "../../maintenance/operation/show.ts";
import { operations, targets } from "../../maintenance/operation/state.ts";
import { nodeReboots, reboots } from "../../maintenance/reboot/state.ts";
import { percentText } from "../../delivery/release/rollout.ts";
import { restorations } from "../../cluster/restoration/state.ts";
import { rotations } from "../../identity/rotation/state.ts";
import { isRunning } from "../../identity/rotation/transitions.ts";
import { upgrades } from "../../cluster/upgrade/state.ts";
import type { Operation, OverviewParts } from "./shapes.ts";

type Line = Pick<Operation, "state" | "text"> & Partial<Pick<Operation, "since" | "progress" | "command">>;
type Source = (world: World, id: string) => Operation | null;

/** Makes an entry of `operationSources`. `describe` gives null for a thing on which nothing is under way. It should read few rows. */
function source<R>(
  kind: Operation["kind"],
  table: Table<R>,
  describe: (stored: Stored<R>, world: World) => Line | null,
): [string, Source] {
  return [
    table.name,
    (world, id) => {
      const stored = world.get(table, id);
      const line = stored && describe(stored, world);
      return line ? { kind, thing: `${table.name}/${id}`, since: stored.at, progress: null, command: null, ...line } : null;
    },
  ];
}

/** By noun. */
export const operationSources: ReadonlyMap<string, Source> = new Map([
  source("deployment", deployments, ({ id, row }) => {
    if (isFinal(row.state)) return null;
    const split = row.split === null ? "" : `, ${percentText(row.split)} of the traffic`;
    const promote = `aether app promote ${id}`;
    const commands: Record<WaitReason, string | null> = {
      gate: promote,
      "little-traffic": promote,
      paused: `aether app resume ${id}`,
      "stable-unhealthy": `aether app status ${id}`,
      "proxy-behind": null,
    };
    return {
      state: row.state,
      text: `deployment ${id} is ${row.state}${split}${row.reason === "" ? "" : `: ${row.reason}`}`,
      since: row.requestedAt,
      progress: { done: row.step, total: row.rollout.steps.length },
      command: row.waiting === null ? null : commands[row.waiting.for],
    };
  }),
  source("fence", fences, ({ id, row }) => {
    if (!pendingStates.includes(row.state)) return null;
    return {
      state: row.state,
      text: `the fence of ${id} is ${row.hold === null ? row.state : `held: ${row.hold.evidence}`}`,
      since: row.requested.at,
      command: row.state === "unproven" || row.hold?.hold === "lock" ? `aether fence show ${id}` : null,
    };
  }),
  source("upgrade", upgrades, ({ row }, world) => {
    if (row.state === "completed") return null;
    const total = Math.max(row.upgraded.length, [...world.all(members)].filter((member) => !member.row.left).length);
    return {
      state: row.state,
      text: `the ${row.back ? "rollback" : "upgrade"} to ${row.to} ${row.state === "running" ? "is running" : `has stopped: ${row.why}`}`,
      progress: { done: row.upgraded.length, total },
      command: row.state === "stopped" ? "aether cluster status" : null,
    };
  }),
  source("drain", members, ({ id, row }) =>
    row.duty === "draining" ? { state: row.duty, text: draining(id, row.reason) } : null,
  ),
  // A node with both roles gets one line: the member's, while that drains.
  source("drain", agents, ({ id, row }, world) =>
    row.duty === "draining" && agentLifecycle(row) === "active" && world.get(members, id)?.row.duty !== "draining"
      ? { state: row.duty, text: draining(id, row.reason), since: row.since.at }
      : null,
  ),
  source("install", machines, ({ id, row }, world) => {
    if (row.phase === "retired" || (row.request === null && (row.phase === "active" || row.phase === "draining"))) return null;
    // The time at which its phase began stands in for now, so that no deadline counts as passed.
    const waits = describeWait(world, id, row.since);
    const step = row.phase === "installing" && row.attempt !== null ? `, at step ${row.attempt.step}` : "";
    const isHeld = row.phase === "failed" || waits?.for.startsWith("an operator") === true;
    return {
      state: row.phase,
      text: `machine ${id} is ${row.phase}${step || (waits === null ? "" : `, and waits for ${waits.for}`)}`,
      since: row.since,
      command: isHeld ? (waits?.next ?? `aether machine show ${id}`) : null,
    };
  }),
  source("reboot", reboots, ({ id, row }, world) => {
    if (row.ended !== null) return null;
    const done = world.countBy(nodeReboots, "state", `${id}/done`);
    const total = world.countBy(nodeReboots, "reboot", id);
    return {
      state: row.stopped?.as ?? "running",
      text: `reboot ${id} has rebooted ${done} of ${total} nodes${row.stopped === null ? "" : `, and is ending: ${row.stopped.why}`}`,
      since: row.requested.at,
      progress: { done, total },
    };
  }),
  source("operation", operations, ({ id, row }, world) => {
    if (row.ended !== null) return null;
    const done = world.countBy(targets, "state", `${id}/done`);
    const total = row.waves.reduce((sum, size) => sum + size, 0);
    const state = stateOf(row);
    const why = row.stopped === null ? "" : `: ${row.stopped.why}`;
    return {
      state,
      text: `${row.kind} ${id} (${row.title}) is ${state}, in wave ${row.wave + 1} of ${row.waves.length}${why}`,
      since: row.requested.at,
      progress: { done, total },
      command: state === "unapproved" || state === "paused" ? `aether operation show ${id}` : null,
    };
  }),
  source("restore", restorations, ({ row }) =>
    row.state === "staging"
      ? {
          state: row.state,
          text: `a restore of ${row.things} things is being staged`,
          progress: { done: row.staged.length, total: row.parts },
        }
      : null,
  ),
  source("rotation", rotations, ({ row }) =>
    isRunning(row.phase)
      ? { state: row.phase, text: `the rotation of the cluster secret is ${row.phase}`, since: row.since }
      : null,
  ),
]);

/** The other nouns that a noun's operations read. When a row of one changes, those that run are described again. */
export const operationInputs: Readonly<Record<string, readonly string[]>> = {
  [upgrades.name]: [members.name],
  [agents.name]: [members.name],
  [reboots.name]: [nodeReboots.name],
  [operations.name]: [targets.name],
  [machines.name]: [enrollmentRules, fixedNodes, nodeClasses, diskPolicies, installProfiles, networks].map(({ name }) => name),
};

const operationsMax = 200;

/** Those that wait for a person first, then the oldest. */
export function listOperations(all: Iterable<Operation>): Pick<OverviewParts, "operations" | "operationsOmitted"> {
  const sorted = [...all].toSorted(
    (a, b) => Number(a.command === null) - Number(b.command === null) || a.since - b.since || (a.thing < b.thing ? -1 : 1),
  );
  return { operations: sorted.slice(0, operationsMax), operationsOmitted: Math.max(0, sorted.length - operationsMax) };
}

const draining = (node: string, reason: string): string => `${node} is draining${reason === "" ? "" : `: ${reason}`}`;

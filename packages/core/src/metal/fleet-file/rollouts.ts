/**
 * Applying a new or changed host deployment with `rollOut` starts its rollout. This makes those events, and the warnings that the plan
 * shows first.
 */
import { agents } from "../../cluster/agent/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { RolloutRequested } from "../../maintenance/rollout/events.ts";
import { byPrecedence, revisionOf, rollouts, selects } from "../../maintenance/rollout/state.ts";
import { poolAmong } from "../../workloads/pool/state.ts";
import type { HostDeployment } from "../objects/host-deployment.ts";
import { specsIn, type FleetSpec } from "./kinds.ts";
import type { Change } from "./change.ts";

const changedDeployments = (changes: readonly Change[]) =>
  changes.flatMap(({ kind, name, after }) =>
    kind === "hostDeployments" && after !== null ? [{ name, deployment: after as HostDeployment }] : [],
  );

export const requestRollouts = (changes: readonly Change[]): readonly DomainEvent[] =>
  changedDeployments(changes).map(({ name, deployment }) => RolloutRequested.of(name, { revision: revisionOf(deployment) }));

/** A deployment that selects no node yet gets no warning. Undefined: there is nothing to roll out. */
export function rolloutWarnings(world: World, changes: readonly Change[], after: FleetSpec): readonly string[] | undefined {
  const changed = changedDeployments(changes);
  if (changed.length === 0) return undefined;
  const ordered = byPrecedence(specsIn(after, "hostDeployments"));
  const selecting = specsIn(after, "pools").flatMap(([id, row]) => (Object.keys(row.selector).length > 0 ? { id, row } : []));
  const choices = world.by(agents, "standing", "active").map(({ row: { profile } }) => {
    const pool = poolAmong(selecting, profile);
    return ordered.flatMap(([name, deployment]) => (selects(deployment, profile, pool) ? name : []));
  });
  return changed.flatMap(({ name, deployment: { approval, system } }) => {
    const selected = choices.filter((names) => names.includes(name));
    const lost = selected.flatMap(([winner]) => (winner === name ? [] : (winner ?? [])));
    const own = selected.length - lost.length;
    const waits = approval === true ? " and waits for approval" : "";
    const acts = system.driver === "bundle" ? "changes" : "drains and changes";
    const starts = [
      `a rollout of ${name} starts${waits}: it ${acts} those of its ${nodesText(own)} that lack the system`,
      world.get(rollouts, name)?.row.state === "rolling" ? "the rollout that is under way ends first" : [],
      system.driver === "packages" ? "packages cannot be rolled back" : [],
    ];
    const shadowed = `${name} leaves ${nodesText(lost.length)} to ${[...new Set(lost)].join(", ")}: ${precedenceRule}`;
    return [...(own > 0 ? [starts.flat().join("; ")] : []), ...(lost.length > 0 ? [shadowed] : [])];
  });
}

const precedenceRule = "the deployment with the most conditions has a node, then the first by name";
const nodesText = (count: number): string => `${count} ${count === 1 ? "node" : "nodes"}`;

/** Answers the lookups of many lost agents' machines from one list. A list can show that a machine exists, but never that it is gone. */
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { World } from "@aether/core/internal/kernel/world";
import { pollsByList } from "@aether/core/internal/maintenance/provisioning/silent-nodes";
import { ask, type Asked } from "../../cluster/provider/ask.ts";
import type { CallParts } from "./calls.ts";
import { map } from "effect/Effect";

export interface SharedListParts {
  readonly cluster: string;
  readonly world: World;
  readonly compute: Pick<CloudProvider["compute"], "list">;
  readonly now: () => number;
}

/** Long enough for the lookups that fall due together. */
const validMs = 10_000;

export function shareList({ cluster, world, compute, now }: SharedListParts): NonNullable<CallParts["findListed"]> {
  let recent: { readonly until: number; readonly machines: Promise<Asked<ReadonlyMap<string, Instance>>> } | undefined;
  const byId = (machines: readonly Instance[]) => new Map(machines.map((machine) => [machine.id, machine]));
  const list = (signal: AbortSignal) => ask(map(compute.list(clusterLabels(cluster)), byId), signal);
  return async ({ node, instance }, signal) => {
    if (!pollsByList(world) || world.get(agents, node)?.row.contact !== "lost") return undefined;
    if (recent === undefined || now() >= recent.until) recent = { until: now() + validMs, machines: list(signal) };
    const listed = await recent.machines;
    // A vendor that refuses one list must not get a lookup for each agent instead.
    if (!listed.ok) return listed;
    const machine = listed.value.get(instance);
    return machine && { ok: true, value: machine };
  };
}

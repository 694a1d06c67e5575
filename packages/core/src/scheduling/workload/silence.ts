/** Lost contact never means failed: an instance on a silent node may serve on, until its host is known to be off. */
import { agents } from "../../cluster/agent/state.ts";
import { describeDeletedMachine } from "../../cluster/member/deleted-machine.ts";
import { isProven } from "../../fencing/fence/state.ts";
import { someOf } from "../../kernel/text/some-of.ts";
import type { World } from "../../kernel/world.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { isActive, isServing, placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { wantedWorkloads } from "./trace.ts";

/** Undefined unless the service or workload has instances that were last reported ready, and all of them are on silent nodes. */
export function describeSilence(world: World, id: string): string | undefined {
  const lastReady = wantedWorkloads(world, id)
    .flatMap((workload) => world.by(placements, "workload", workload.id))
    .map(({ row }) => row)
    .filter((row) => isActive(row) && isServing(row));
  if (lastReady.some(({ node }) => world.get(agents, node)?.row.contact === "reachable")) return undefined;
  const nodes = new Set(lastReady.filter((row) => mayRun(world, row)).map(({ node }) => node));
  return nodes.size === 0 ? undefined : `nothing is heard of it on ${someOf([...nodes], 3)}`;
}

const mayRun = (world: World, row: PlacementRow): boolean =>
  placementPresence(world, row) !== "gone" &&
  !isProven(world, row.node, row.incarnation) &&
  describeDeletedMachine(world, row.node) === undefined;

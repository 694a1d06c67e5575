/** What instances have used over time, and the load of all nodes. Neither needs a quorum. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { reject } from "@aether/core/internal/kernel/command";
import { recentTimes } from "@aether/core/internal/kernel/recent-series";
import type { World } from "@aether/core/internal/kernel/world";
import type { SampleRound } from "@aether/core/internal/monitoring/telemetry/measures";
import { Column, telemetryRoutes, type NodeLoad } from "@aether/core/internal/monitoring/telemetry/routes";
import { nameOfWorkload } from "@aether/core/internal/workloads/names/resolve";
import { withoutRelease } from "@aether/core/internal/workloads/names/words";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { noWorkload, visibleWorkload } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import {
  seriesPerQuestion,
  usageSeriesTopic,
  type UsageSeriesQuestion,
} from "@aether/core/internal/workloads/placement/usage-topic";
import { readTurns } from "@aether/store/internal/turns";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

export interface UsageParts {
  readonly world: World;
  readonly ask: (question: Question) => Promise<readonly Reply[]>;
  readonly latest: SampleRound | null;
  /** Cluster time. */
  readonly now: number;
}

const decode = Schema.decodeUnknownOption(Schema.Tuple([Column, Column]));
const namedPerNode = 3;

export const usageSeriesHandlers: readonly Handler<UsageParts>[] = [
  handle(telemetryRoutes.routes.instances, async ({ world, ask, now }, { params: { name }, query, caller }) => {
    if (visibleWorkload(worldFor(world, caller), caller, name) === undefined) return noWorkload(name);
    const ids = [...new Set(query.placements.split(","))];
    const { lastMs = 3_600_000 } = query;
    if (ids.length > seriesPerQuestion)
      return reject("invalid", `these are more than ${seriesPerQuestion} placements`, "ask for the others in another request");
    const own = ids.flatMap((id) => world.get(placements, id) ?? []).filter(({ row }) => row.workload === name);
    const body: UsageSeriesQuestion = { placements: own.map(({ id }) => id), lastMs };
    const names = [...new Set(own.map(({ row }) => row.node))];
    const replies = names.length === 0 ? [] : await ask({ names, topic: usageSeriesTopic, body, withinMs: 2_000 });
    const { stepMs, times } = recentTimes(now, lastMs);
    const instances = own.map(({ id, row }) => {
      // A node speaks only for the instances that it has.
      const answer = Object(replies.find((reply) => reply.name === row.node)?.body) as Record<string, unknown>;
      const columns = Option.getOrNull(decode(answer[id]));
      const column = (at: 0 | 1) => times.map((_, step) => columns?.[at][step] ?? null);
      return { placement: id, name: `${name}.${row.slot}`, cpuMillis: column(0), memoryBytes: column(1) };
    });
    return { workload: name, stepMs, times, instances };
  }),
  handle(telemetryRoutes.routes.loads, async ({ world, latest }) => ({ nodes: await readTurns.run(listLoads(world, latest)) })),
];

/** Yields after each node, and the world may change then. */
function* listLoads(world: World, latest: SampleRound | null): Generator<void, readonly NodeLoad[], undefined> {
  const loads: NodeLoad[] = [];
  for (const { id: name } of world.by(agents, "standing", "active")) {
    const { cpu = null, memory = null } = latest?.samples.get(name)?.measures ?? {};
    const placed = world.by(placements, "node", name);
    const workloads = [...new Set(placed.map(({ row }) => withoutRelease(nameOfWorkload(world, row.workload))))];
    const named = workloads.toSorted().slice(0, namedPerNode);
    loads.push({
      name,
      cpu,
      memory,
      instances: placed.length,
      workloads: named,
      otherWorkloads: workloads.length - named.length,
    });
    yield;
  }
  return loads;
}

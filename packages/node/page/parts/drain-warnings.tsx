/** The volumes that a drain would move, and the instances that it would stop and leave down, as `aether node drain` names them. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import {
  formatMove,
  listWarnings,
  planSteps,
  type DrainReads,
  type DrainScope,
} from "@aether/core/internal/maintenance/drain-plan/steps";
import type { DrainFit } from "@aether/core/internal/sources/apply/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { call } from "../data/api.ts";
import { usePlan } from "../data/use-read.ts";
import { counted } from "../text/words.ts";
import { Callout, Loaded } from "./basics.tsx";

/** Each node costs a round of bids. */
const nodesMax = 20;

const reads: DrainReads = {
  instancesOn: async (node) => (await call<Pick<WorkloadShown, "instances">>(apiPaths.workloads.onNode(node))).instances,
  workload: (name) => call(apiPaths.workloads.get(name)),
  fit: (node) => call<DrainFit>(apiPaths.plans.drain(node)).catch(() => null),
};

export function DrainWarnings({ nodes, keepsVolumes }: Pick<DrainScope, "nodes" | "keepsVolumes">) {
  const read = usePlan(() => planSteps(reads, { nodes: nodes.slice(0, nodesMax), keepsVolumes }));
  return (
    <>
      <Loaded read={read}>
        {({ steps, volumeMoves }) => [
          ...volumeMoves.map((move) => <p>{formatMove(move)}.</p>),
          ...listWarnings(steps).map((warning) => <Callout tone="warn" text={`In a drain, ${warning}.`} />),
        ]}
      </Loaded>
      {nodes.length > nodesMax && <p>The instances on {counted(nodes.length - nodesMax, "more node")} were not checked.</p>}
    </>
  );
}

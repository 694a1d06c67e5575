/** How a node's drain goes. The button "Put back on duty" in the heading undoes it. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { NodeAnswer } from "@aether/core/internal/maintenance/nodes/node";
import type { NodeInstances } from "@aether/core/internal/scheduling/workload/routes";
import { useWorld } from "../data/use-read.ts";
import { describeDrain } from "../text/acts.ts";
import { ActLine, Acts } from "./act.tsx";

export function DrainAct({ node: { name, duty, left, agent } }: { readonly node: NodeAnswer }) {
  const work = useWorld<typeof NodeInstances.Type>(duty === "draining" ? apiPaths.workloads.onNode(name) : null, ["placement"]);
  const act = left ? null : describeDrain(duty, agent?.drainWaits ?? null, work.value?.instances.length ?? 0);
  return <Acts>{act && <ActLine of={act} serves={{}} />}</Acts>;
}

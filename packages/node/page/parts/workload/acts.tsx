/** How the scaling or the removal of a workload goes. The button "Recover" in the heading undoes a removal. */
import { shownState } from "@aether/core/internal/monitoring/finding/shown-state";
import { finalPhases } from "@aether/core/internal/workloads/placement/transitions";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { describeScale, removalId, type Act } from "../../text/acts.ts";
import { counted } from "../../text/words.ts";
import { ActLine, Acts, askedAct } from "../act.tsx";

export function WorkloadActs({ workload }: { readonly workload: WorkloadShown }) {
  const act = workload.state === "removed" ? describeRemoved(workload) : describeSize(workload);
  return <Acts>{act.id === askedAct() && <ActLine key={act.id} of={act} />}</Acts>;
}

function describeRemoved({ name, instances }: WorkloadShown): Act {
  const act = { id: removalId([name]), title: `Removal of ${name}` };
  // A job lists the instances of its last run too.
  const left = instances.filter(({ state }) => !finalPhases.some((phase) => phase === state));
  if (left.length === 0) return { ...act, state: "succeeded", details: ["Its volumes stay"] };
  return { ...act, state: "running", details: [`It still has ${counted(left.length, "instance")}`] };
}

function describeSize(workload: WorkloadShown): Act {
  const { name, spec, desired, ready, waiting } = workload;
  return describeScale({
    id: name,
    name,
    total: spec.replicas,
    wanted: desired,
    ready,
    reason: waiting?.reasons[0]?.text,
    isFailing: shownState(workload) === "failing",
  });
}

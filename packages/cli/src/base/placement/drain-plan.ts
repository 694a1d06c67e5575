/** What a drain would do to each instance, as far as the cluster knows before any auction. */
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/scheduler/shapes";
import type { Api } from "../context/api.ts";
import { allItems } from "../context/list-items.ts";
import { printable } from "../terminal/printable.ts";
import { orNull, readCarried, readWorkload, tiesTo, workloadsRoute } from "./read.ts";

export interface DrainStep {
  readonly instance: string;
  readonly kind: WorkloadShown["kind"];
  /** `move`: another instance replaces it. `wait`: it runs on, and holds up the drain. `finish`: it runs to its end. */
  readonly action: "migrate" | "move" | "stop" | "wait" | "finish";
  /** The same for people, with the reason. */
  readonly text: string;
}

/** Of the instances on these nodes, and of the machines in the pool. */
export async function planDrain(api: Api, nodes: readonly string[], pool?: string): Promise<readonly DrainStep[]> {
  const [names, steps] = [new Set<string>(), new Array<DrainStep>()];
  for (const node of nodes) for (const { workload } of (await readCarried(api, node)).instances) names.add(workload);
  if (pool !== undefined)
    for (const { name, kind } of (await allItems(api, workloadsRoute)).items) if (kind === "vm") names.add(name);
  for (const name of [...names].toSorted()) {
    const workload = await readWorkload(api, name);
    const isDrained = ({ node }: InstanceShown): boolean => nodes.includes(node) || workload.spec.constraints.pool === pool;
    for (const instance of workload.instances.filter((each) => isDrained(each) && !hasEnded(each)))
      steps.push({ instance: instance.name, kind: workload.kind, ...planStep(instance, workload) });
  }
  return steps;
}

/** A line for each machine that would be switched off. It is only a courtesy, so a plan that cannot be read gives none. */
export async function warnOfStops(api: Api, nodes: readonly string[], pool?: string): Promise<string> {
  const stops = (await orNull(planDrain(api, nodes, pool)))?.filter(({ kind, action }) => kind === "vm" && action === "stop");
  return (stops ?? []).map(({ instance, text }) => `warning: the machine ${instance} ${printable(text)}\n`).join("");
}

const hasEnded = ({ state }: InstanceShown): boolean => ["succeeded", "failed", "stopped"].includes(state);

function planStep({ node, migration }: InstanceShown, workload: WorkloadShown): Pick<DrainStep, "action" | "text"> {
  const { type, kind, spec, volumes } = workload;
  if (type === "job") return { action: "finish", text: "runs to its end" };
  if (type === "daemon") return { action: "stop", text: "stops last, since it is a daemon" };
  const stays = spec.template.stay === true || volumes.some((each) => tiesTo(node, each));
  const stop = stays ? `stops until ${node} is back on duty` : "stops, and boots on another node";
  if (kind !== "vm") return stays ? { action: "stop", text: stop } : { action: "move", text: "moves to another node" };
  const loss = migration?.rootDisk === "lost" ? "; its root disk is lost" : "";
  if (spec.onDrain === "stop") return { action: "stop", text: `${stop}, since on_drain is "stop"${loss}` };
  // Members before 0.6.0 send no `migration`.
  const { blocker, holdsUpDrain } = migration ?? { blocker: "the members are older than 0.6.0", holdsUpDrain: false };
  if (blocker === null)
    return { action: "migrate", text: `migrates live; if that fails, ${holdsUpDrain ? "the drain waits" : `it ${stop}${loss}`}` };
  return holdsUpDrain
    ? { action: "wait", text: `runs on, and the drain waits: ${blocker}` }
    : { action: "stop", text: `${stop}, since it cannot migrate: ${blocker}${loss}` };
}

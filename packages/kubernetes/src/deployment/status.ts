/** A workload, as its object shows it. Nothing in it changes by time alone, so an idle cluster causes no writes. */
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { vmProviderId } from "../base/provider-id.ts";
import { ready, unknown, working, type Outcome } from "../reconcile/outcome.ts";
import { labelKeys } from "./marks.ts";

const listedMax = 100;

export const noWorkload = { state: undefined, replicas: 0, readyReplicas: 0, instances: undefined };

export function describeWorkload(workload: WorkloadShown, isStopWanted: boolean, clusterId: string): Outcome {
  const { name, state, instances, waiting } = workload;
  const more = { status: { ...showWorkload(workload), clusterId } };
  const count = formatCount(workload);
  const details = [count, ...instanceMessages(instances)].join("; ");
  if (state === "running") return ready("Running", count, more);
  if (state === "stopped" && isStopWanted) return ready("Stopped", "it is stopped, as its spec says", more);
  if (state === "stopped")
    return working("Stopped", `it is stopped; set desiredState: Running, or: aether workload start ${name}`, more);
  if (isOnlyLost(workload)) return unknown("NodeLost", waiting === null ? details : `${details}; ${waitingText(workload)}`, more);
  const refused = waiting === null ? undefined : findRefused(workload);
  if (refused !== undefined) return working("StartRefused", `${refused.node} has refused it: ${refused.message}`, more);
  if (waiting !== null) return working("Unschedulable", waitingText(workload), more);
  if (state === "starting") return working("Starting", details, more);
  if (state === "stopping") return working("Stopping", stoppingText(workload), more);
  return working("Degraded", `${details}; see: aether logs ${name}`, more);
}

/** After a scale-down, the instances that are to go count as ready until they have stopped. */
function formatCount({ ready: readyCount, desired }: WorkloadShown): string {
  const count = `${Math.min(readyCount, desired)} of ${desired} instances are ready`;
  return readyCount > desired ? `${count}; ${readyCount - desired} more being stopped` : count;
}

/** An instance on a lost node may still run, also while its successor waits, as it does for a volume on that node. */
function isOnlyLost({ state, instances, waiting }: WorkloadShown): boolean {
  const lost = instances.filter((each) => each.state === "unknown").length;
  const areOthersReady = instances.every((each) => each.ready || each.state === "unknown");
  return (state === "degraded" || state === "waiting") && lost > 0 && areOthersReady && (waiting?.instances ?? 0) <= lost;
}

function waitingText({ waiting, instances, revision }: WorkloadShown): string {
  const reasons = waiting?.reasons.map(({ text }) => text) ?? [];
  const isChangeWaiting = instances.some((each) => each.ready && each.revision !== revision);
  return [...reasons, ...(isChangeWaiting ? ["the instances that wait run on unchanged"] : [])].join("; ");
}

/** An instance that waits because its node could not start it. The scheduler's reason is then only that it avoids that node. */
const findRefused = ({ instances, earlier, revision, run }: WorkloadShown): InstanceShown | undefined =>
  earlier
    .filter((each) => each.revision === revision && each.run === run && !instances.some(({ name }) => name === each.name))
    .find((each, at, all) => each.state === "refused" && all.findIndex(({ name }) => name === each.name) === at);

export const stoppingText = ({ instances }: WorkloadShown): string =>
  ["its instances are being stopped", ...instanceMessages(instances)].join("; ");

const instanceMessages = (instances: readonly InstanceShown[]): readonly string[] =>
  instances
    .filter((each) => !each.ready)
    .slice(0, 3)
    .map(({ name, state, message }) => `${name} is ${state}${message === "" ? "" : `: ${message}`}`);

export const showWorkload = ({ name, spec, state, ready: readyReplicas, instances, volumes }: WorkloadShown) => ({
  workload: name,
  person: spec.labels[labelKeys.by],
  state,
  replicas: new Set(instances.map((each) => each.name)).size,
  readyReplicas,
  // While an instance moves it has two placements. The one that is ready stands first.
  instances: instances
    .toSorted((a, b) => slotOf(a) - slotOf(b) || Number(b.ready) - Number(a.ready))
    .slice(0, listedMax)
    .map(showInstance),
  volumes: volumes
    .map(({ id }) => id)
    .toSorted()
    .slice(0, listedMax),
});

const slotOf = ({ name, workload }: InstanceShown): number => Number(name.slice(workload.length + 1));

function showInstance(instance: InstanceShown) {
  const { name, workload, node, state, address, nic } = instance;
  const addresses = [
    { type: "Hostname", address: name.replace(".", "-") },
    ...(nic?.address == null ? [] : [{ type: "InternalIP", address: nic.address }]),
  ];
  const providerID = vmProviderId(workload, slotOf(instance));
  return { name, node, state, ready: instance.ready, providerID, address: address ?? undefined, addresses };
}

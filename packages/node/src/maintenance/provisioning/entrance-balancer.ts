/** Keeps the machines of entrances behind the cloud's load balancers that they name, and leaves others' targets alone. */
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { InstanceId } from "@aether/cloud/internal/contract/provider";
import { agents, agentLifecycle } from "@aether/core/internal/cluster/agent/state";
import { listBalancersOf, RecordBalancer, WantBalancerTargets } from "@aether/core/internal/delivery/ingress/balancer";
import { balancers, entrances } from "@aether/core/internal/delivery/ingress/state";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { World } from "@aether/core/internal/kernel/world";
import { pollEveryMs, type BalancerParts } from "./balancer.ts";
import { ask } from "../../cluster/provider/ask.ts";
import { later, nothing } from "./calls.ts";
import type { PeriodicTask } from "./executor.ts";

/** `membersBalancer`: that of `[cloud] load_balancer`. */
type Parts = Omit<BalancerParts, "balancer"> & { readonly membersBalancer: string | null };

export function entranceBalancers(p: Parts): PeriodicTask {
  let nextPoll = 0;
  return {
    name: "load balancers of entrances",
    nextAt: () => nextPoll,
    due: () => {
      const isPollDue = p.now() >= nextPoll;
      const open = [...desiredTargets(p.world)].filter(([name, targets]) => {
        const row = p.world.get(balancers, name)?.row;
        return isPollDue || row?.isDone !== true || !isSameJson(row.targets, targets);
      });
      if (open.length === 0) return null;
      return async (signal) => {
        let isDone = true;
        for (const [name, targets] of open) isDone = (await reconcile(p, name, targets, signal)) && isDone;
        if (isPollDue) nextPoll = p.now() + pollEveryMs;
        return isDone ? nothing : later(null);
      };
    },
  };
}

/**
 * The wanted machine ids, by balancer. A machine is added once its proxy serves, because a vendor may send visitors to a new target before
 * its first check. From then on it is left to the balancer's own health check whether the proxy answers: that is faster and needs no
 * leader. That check cannot see stale routes, so a lost entrance is taken out, unless all are lost.
 */
function desiredTargets(world: World): ReadonlyMap<string, readonly string[]> {
  const desired = new Map([...world.all(balancers)].map(({ id }) => [id, new Array<string>()]));
  const lost = new Set<string>();
  for (const { id: node, row } of world.all(entrances)) {
    const agent = world.get(agents, node)?.row;
    const machine = world.get(cloudInstances, node)?.row;
    const isOnDuty = !row.closing && agent?.duty === "on-duty" && agentLifecycle(agent) === "active";
    if (!isOnDuty || machine?.state !== "enrolled" || machine.id === null) continue;
    if (agent.contact === "lost") lost.add(machine.id);
    // The report may be that of the node's former machine.
    const isServing = row.report?.state.phase === "serving" && row.report.stamp.boot === agent.report?.stamp.boot;
    for (const name of listBalancersOf(world, row.settings)) {
      const isTarget = world.get(balancers, name)?.row.targets.includes(machine.id) === true;
      if (isServing || isTarget) desired.set(name, [...(desired.get(name) ?? []), machine.id].toSorted());
    }
  }
  for (const [name, targets] of desired) {
    const fresh = targets.filter((id) => !lost.has(id));
    if (fresh.length > 0) desired.set(name, fresh);
  }
  return desired;
}

/** Commits the wanted targets to the log, has the cloud set them, and records the result. Returns false if it must be retried. */
async function reconcile(p: Parts, name: string, targets: readonly string[], signal: AbortSignal): Promise<boolean> {
  const record = async (fault: string, isDone = fault === "" || (targets.length === 0 && name === p.membersBalancer)) =>
    (await p.submit(RecordBalancer.of(name, { targets, isDone, fault }))).ok && isDone;
  if (!(await p.submit(WantBalancerTargets.of(name, { targets }))).ok) return false;
  if (p.loadBalancers === undefined) return record(`${p.provider} has no load balancers`, targets.length === 0);
  if (name === p.membersBalancer) return record("it is the members' load balancer; the entrances need one of their own");
  const asked = await ask(p.loadBalancers.reconcile(name, clusterLabels(p.cluster), targets as readonly InstanceId[]), signal);
  return asked.ok ? record("") : record(asked.error.message, targets.length === 0 && asked.error._tag === "NotFound");
}

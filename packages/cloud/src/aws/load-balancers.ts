/**
 * Membership in target groups, by instance. The vendor drains by itself: a target that leaves gets no new connections, and its old ones
 * end within the group's deregistration delay.
 */
import { asEffect, failedAs } from "../contract/failure.ts";
import { labelFault } from "../contract/labels.ts";
import type { InstanceId, Labels, LbTarget, LoadBalancers, TargetHealth } from "../contract/provider.ts";
import type { Ec2 } from "./ec2.ts";
import type { Elb, Target, TargetGroup } from "./elb.ts";
import { fault } from "./failure.ts";
import { livingStates } from "./instance.ts";

export interface BalancerParts {
  readonly elb: Elb;
  readonly ec2: Ec2;
  readonly madeGroups?: (lb: string, signal: AbortSignal) => Promise<readonly string[]>;
}

export function makeLoadBalancers(parts: BalancerParts): LoadBalancers {
  const { elb } = parts;
  return {
    targets: (lb) =>
      asEffect(async (signal) => worstHealths(await inEachGroup(parts, lb, signal, (arn) => elb.targets(arn, signal)))),
    reconcile: (lb, owner, desired) =>
      asEffect(async (signal) => {
        const wrong = labelFault(owner);
        if (wrong !== null) throw fault({ _tag: "Invalid", op: `reconcile ${lb}`, message: wrong });
        const changes = await inEachGroup(parts, lb, signal, (arn) => reconcile(parts, arn, owner, desired, signal));
        return {
          added: new Set(changes.flatMap(({ missing }) => missing)).size,
          removed: new Set(changes.flatMap(({ surplus }) => surplus)).size,
        };
      }),
  };
}

/** `lb` names one target group, or a load balancer that Aether has made, which has a group for each port. */
async function inEachGroup<Result>(
  parts: BalancerParts,
  lb: string,
  signal: AbortSignal,
  act: (arn: string) => Promise<Result>,
): Promise<readonly Result[]> {
  const made = (await parts.madeGroups?.(lb, signal)) ?? [];
  const arns = made.length > 0 ? made : [(await fetchTargetGroup(parts, lb, signal)).arn];
  return Promise.all(arns.map(act));
}

/** A target is healthy only if it is so in every group. */
function worstHealths(groups: readonly (readonly Target[])[]): readonly LbTarget[] {
  const byInstance = new Map<string, LbTarget>();
  for (const target of groups.flat().map(describeTarget)) {
    if (!byInstance.has(target.instance) || target.health !== "healthy") byInstance.set(target.instance, target);
  }
  return [...byInstance.values()];
}

async function fetchTargetGroup({ elb }: BalancerParts, lb: string, signal: AbortSignal): Promise<TargetGroup> {
  const op = `target group ${lb}`;
  const group = await elb.group(lb, signal).catch((failure: unknown) => {
    if (failedAs(failure, "NotFound")) return null;
    throw failure;
  });
  if (group === null) throw fault({ _tag: "NotFound", eventual: false, op, message: `there is no target group ${lb}` });
  if (group.kind === "instance") return group;
  const message = `target group ${lb} has members of type ${group.kind}; only type instance can be kept`;
  throw fault({ _tag: "Unsupported", capability: "loadBalancers", op, message });
}

const isLeaving = ({ state }: Target): boolean => state === "draining" || state === "unhealthy.draining";

const stayingIds = (targets: readonly Target[]): readonly string[] =>
  targets.filter((target) => !isLeaving(target)).map(({ id }) => id);

const describeTarget = (target: Target): LbTarget => ({ instance: target.id as InstanceId, health: healthOf(target) });

function healthOf(target: Target): TargetHealth {
  if (isLeaving(target)) return "draining";
  return target.state === "healthy" || target.state === "unhealthy" ? target.state : "unknown";
}

/**
 * Adds the desired instances, and removes the other targets whose instances carry the labels `owner`. Those of other owners stay. Terminated
 * instances, which EC2 lists for an hour, are looked up too, because their targets stay in the group.
 */
async function reconcile(parts: BalancerParts, arn: string, owner: Labels, desired: readonly InstanceId[], signal: AbortSignal) {
  const { elb, ec2 } = parts;
  const members = stayingIds(await elb.targets(arn, signal));
  const keep = new Set<string>(desired);
  const present = new Set(members);
  const missing = [...keep].filter((id) => !present.has(id));
  const others = members.filter((id) => !keep.has(id));
  const ours = others.length === 0 ? [] : await ec2.instances({ labels: owner, states: [...livingStates, "terminated"] }, signal);
  const ownIds = new Set(ours.map(({ id }) => id));
  const surplus = others.filter((id) => ownIds.has(id));
  // Added before removed: the group is never without a target in between.
  await elb.register(arn, missing, signal);
  await elb.deregister(arn, surplus, signal);
  return { missing, surplus };
}

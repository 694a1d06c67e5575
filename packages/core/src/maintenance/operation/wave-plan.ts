/** How a kind's own command plans and starts an operation. */
import { hash } from "node:crypto";
import { agentLifecycle, agents, observeOnlyRefusal } from "../../cluster/agent/state.ts";
import { votersNeeded } from "../../cluster/disruption/quorum-can-spare.ts";
import { mayVote } from "../../cluster/member/quorum.ts";
import { joinedMembers, members } from "../../cluster/member/state.ts";
import { canonicalJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { jsonFault } from "../../kernel/json.ts";
import type { World } from "../../kernel/world.ts";
import { reboots } from "../reboot/state.ts";
import { OperationApproved, OperationRequested, paramsBytesMax, specBytesMax, TargetPlanned } from "./events.ts";
import { stopsInstances, type Kind } from "./kind.ts";
import { isDrainedBy, isMember, leaderOf } from "./node-state.ts";
import { defaultPolicy, type Policy } from "./policy.ts";
import { targetsMax } from "../../metal/pace/fields.ts";
import { carriesPrimary } from "./service-order.ts";
import { holderOf, holderOfThing, operations, targetId } from "./state.ts";
import { singleOperatorRefusal, twoPeopleFields } from "./two-people.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";
import { machineLabelsOf } from "../../cluster/agent/machine-labels.ts";

export interface OperationRequest<Spec = unknown, Params = unknown> {
  readonly spec: Spec;
  /** All targets share one entry. With thousands of them `params` has room for a few bytes: an index into the spec. */
  readonly targets: readonly { readonly node: string; readonly params?: Params }[];
  readonly policy?: Partial<Policy>;
  readonly reason?: string;
  /** Of the plan that the person has seen. Another plan is refused, and this counts as that person's approval. */
  readonly digest?: string | undefined;
}

export interface Plan {
  /** Of the kind, the spec, the policy, and the targets in their waves. */
  readonly digest: string;
  readonly policy: Policy;
  readonly waves: readonly (readonly PlannedTarget[])[];
}

export interface PlannedTarget {
  readonly node: string;
  readonly params?: unknown;
  readonly incarnation: number;
  /** Its failure domain: the node's value of the label that `policy.failureDomain` names, or "". */
  readonly domain: string;
}

/** Changes nothing, and does not ask whether the nodes are held. */
export function planOperation<S, P>(world: World, kind: Kind<S, P>, request: OperationRequest<S, P>): Plan | Rejection {
  const policy = policyOf(kind, request);
  const asked = new Map(request.targets.map((one) => [one.node, one]));
  if (asked.size === 0) return reject("invalid", `the ${kind.name} has no node to work on`, "aether node list shows the nodes");
  if (asked.size > targetsMax) return reject("too_large", `an operation has at most ${targetsMax} nodes`, "take a part of them");
  const planned: PlannedTarget[] = [];
  for (const { node, params } of asked.values()) {
    const refusal = targetRefusal(world, kind, node) ?? smallClusterRefusal(world, kind, request.spec, node);
    if (refusal !== null) return refusal;
    const agent = world.get(agents, node)?.row;
    const labels = { ...machineLabelsOf(world, node), ...agent?.profile.labels };
    const domain = policy.failureDomain === null ? "" : (labels[policy.failureDomain] ?? "");
    planned.push({ node, incarnation: agent?.incarnation ?? 0, domain, ...(params !== undefined && { params }) });
  }
  const putsPrimariesLast = stopsInstances(kind, request.spec);
  const waves = kind.together === true ? [planned] : cutIntoWaves(world, kind.name, planned, policy, putsPrimariesLast);
  return { digest: hash("sha256", canonicalJson([kind.name, request.spec, policy, waves])).slice(0, 16), policy, waves };
}

/** The policy that was asked for, made as strict as the kind demands. */
function policyOf<S, P>(kind: Kind<S, P>, { spec, policy }: OperationRequest<S, P>): Policy {
  const needsTwo = policy?.twoPeople === true || kind.needsTwoPeople?.(spec) === true;
  return { ...defaultPolicy, ...policy, ...(needsTwo && { approval: true, twoPeople: true }) };
}

/** What the entry may hold of the operation, as JSON, which is longer than its stored form. */
const plannedBytesMax = 960 * 1024;

/** The decision that starts it and takes all its holds. `id` is 8 hex digits, from the caller or from `context.bits`. */
export function startOperation<S, P>(
  world: World,
  kind: Kind<S, P>,
  id: string,
  request: OperationRequest<S, P>,
): { readonly events: readonly DomainEvent[]; readonly answer: { operation: string; digest: string } } | Rejection {
  if (world.get(operations, id) !== undefined || world.get(reboots, id) !== undefined)
    return reject("conflict", `operation ${id} exists`, `see: aether operation show ${id}`);
  const plan = planOperation(world, kind, request);
  if ("rejected" in plan) return plan;
  const { digest } = plan;
  const { spec, reason = "" } = request;
  if (request.digest !== undefined && request.digest !== digest)
    return reject("stale", `the plan has changed: its digest is ${digest}, not ${request.digest}`, "read the plan again");
  const all = plan.waves.flatMap((wave, number) => wave.map((target) => ({ ...target, wave: number })));
  const holds = kind.holds?.(spec);
  const nodes = all.map(({ node }) => node);
  const conflict = holdRefusal(world, holds === undefined ? { nodes } : { things: holds });
  if (conflict !== null) return conflict;
  const needsTwo = plan.policy.twoPeople === true;
  const alone = needsTwo ? singleOperatorRefusal(world, kind.name) : null;
  if (alone !== null) return alone;
  const domains = new Map([...new Set(all.map(({ domain }) => domain))].map((name, number) => [name, number]));
  const policy = { ...plan.policy, approval: plan.policy.approval && request.digest === undefined };
  const title = kind.title(spec).slice(0, 200);
  const waves = plan.waves.map((wave) => wave.length);
  const events = [
    OperationRequested.of(id, {
      kind: kind.name,
      title,
      spec,
      policy,
      digest,
      waves,
      reason,
      ...(holds && { holds }),
      ...(needsTwo && twoPeopleFields(world, policy)),
    }),
    ...(needsTwo && request.digest !== undefined ? [OperationApproved.of(id, { digest, isFirst: true })] : []),
    ...all.map(({ node, domain, ...target }, rank) =>
      TargetPlanned.of(targetId(id, node), {
        ...target,
        rank,
        ...(holds && { sharesNode: true }),
        ...(domains.size > 1 && { domain: domains.get(domain) ?? 0 }),
      }),
    ),
  ];
  const fits =
    jsonFault(spec, specBytesMax, 16) === null &&
    all.every(({ params = null }) => jsonFault(params, paramsBytesMax, 16) === null) &&
    JSON.stringify(events).length <= plannedBytesMax;
  return fits
    ? { events, answer: { operation: id, digest } }
    : reject("too_large", `the plan of the ${kind.name} is too large for one entry`, "take a part of the nodes");
}

/** A refusal if an open operation other than `own` holds one of the nodes or things; otherwise null. */
export function holdRefusal(
  world: World,
  { nodes = [], things = [] }: { readonly nodes?: readonly string[]; readonly things?: readonly string[] },
  own?: string,
): Rejection | null {
  const refusal = (what: string, holder: string | undefined): Rejection | null =>
    holder === undefined || holder === own
      ? null
      : reject("conflict", `${what} is part of operation ${holder}`, `follow that: aether operation show ${holder} --watch`);
  let found: Rejection | null = null;
  for (const node of nodes) found ??= refusal(`node ${node}`, holderOf(world, node));
  for (const thing of things) found ??= refusal(thing.replace("/", " "), holderOfThing(world, thing));
  return found;
}

/** Why the node cannot be a target of this kind. A silent one can: it is waited for. */
export function targetRefusal(
  world: World,
  kind: Pick<Kind, "name" | "executor" | "agentLevel">,
  node: string,
): Rejection | null {
  const agent = world.get(agents, node)?.row;
  const member = world.get(members, node)?.row;
  if (agent === undefined && member === undefined)
    return reject("not_found", `there is no node ${node}`, "aether node list shows the nodes");
  const refusal = (why: string) =>
    reject("conflict", `node ${node} cannot take part in the ${kind.name}: ${why}`, `see: aether node show ${node}`);
  if (kind.executor === "member") return member === undefined || member.left ? refusal("it is no member") : null;
  if (agent === undefined || agentLifecycle(agent) !== "active") return refusal("it has no agent");
  if (agent.observeOnly) return observeOnlyRefusal(world, node);
  const unfit = whyAgentIsUnfit(world, node, kind.agentLevel);
  return unfit === null ? null : refusal(`its agent ${unfit}`);
}

/** A member that is away is waited for. But one or two voters can never spare one, so that wait would have no end. */
function smallClusterRefusal<S, P>(world: World, kind: Kind<S, P>, spec: S, node: string): Rejection | null {
  if (!isMember(world, node) || kind.staysUp?.(spec) === true || kind.steps.every(({ effect }) => effect !== "down")) return null;
  const voters = joinedMembers(world).filter(mayVote);
  const others = voters.filter(({ name }) => name !== node).length;
  if (others >= votersNeeded(voters.length - 1, "stop")) return null;
  return reject(
    "conflict",
    `the ${kind.name} would take member ${node} down: without it ${others} of ${voters.length} members are left, which is no quorum`,
    `grow the cluster to three members, or ${kind.smallClusterHint?.(node) ?? `leave ${node} out`}`,
  );
}

/**
 * Nodes that are no members fill the waves of the policy, whose sizes are counts or percentages. The rest of them form one more wave, and
 * the members form the last. A node that carries a primary comes after the others, and is no canary.
 */
function cutIntoWaves(
  world: World,
  kind: string,
  planned: readonly PlannedTarget[],
  policy: Policy,
  putsPrimariesLast: boolean,
): readonly (readonly PlannedTarget[])[] {
  const goesLast = (node: string): boolean => putsPrimariesLast && carriesPrimary(world, node);
  const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b));
  const byName = planned.toSorted((a, b) => compare(a.domain, b.domain) || compare(a.node, b.node));
  // A node that an earlier failure has left drained uses the budget until its own turn, so nothing could go before it.
  const { left = [], others = [] } = Object.groupBy(byName, ({ node }) => (isDrainedBy(world, node, kind) ? "left" : "others"));
  const sorted = [...left, ...others.filter(({ node }) => !goesLast(node)), ...others.filter(({ node }) => goesLast(node))];
  const { plain = [], voters = [] } = Object.groupBy(sorted, ({ node }) => (isMember(world, node) ? "voters" : "plain"));
  // Where all are members, one that is not the leader is the canary.
  const canary = plain.length === 0 && policy.waves.length > 0 && voters.find(({ node }) => node !== leaderOf(world));
  if (canary) return [[canary], voters.filter((target) => target !== canary)].filter((wave) => wave.length > 0);
  const sizes = policy.waves.map((size) => (typeof size === "number" ? size : Math.ceil((plain.length * parseInt(size)) / 100)));
  // `splice` takes each wave out of `plain`, which then holds the rest.
  return [...sizes.map((size) => plain.splice(0, size)), plain, voters].filter((wave) => wave.length > 0);
}

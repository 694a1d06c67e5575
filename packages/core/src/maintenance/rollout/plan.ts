/**
 * Which nodes a rollout of a host deployment would take, and which not. The plan's route, a person's start and the controller all ask here.
 */
import { nodeRoles, roleOf } from "../../bundles/node-role/state.ts";
import { roleRemovals } from "../../bundles/role-removal/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { nearest } from "../../kernel/nearest.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { isFlakeLocked, unlockedFlakeHint } from "../../metal/objects/flake.ts";
import type { HostDeployment } from "../../metal/objects/host-deployment.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import type { OperationRequest } from "../operation/wave-plan.ts";
import { defaultPolicy, type Policy } from "../operation/policy.ts";
import { targetsMax } from "../../metal/pace/fields.ts";
import { holderOf } from "../operation/state.ts";
import { withBootPolicy } from "./boot-policy.ts";
import { desiredSystem, labelOf, reportOf, resolveSystem, runningSystem } from "./desired-system.ts";
import { type Direction } from "./events.ts";
import type { RolloutSpec } from "./kind.ts";
import type { Probe, System } from "./protocol.ts";
import { attemptsAt, nodeSystems, pins, revisionOf, rollouts, type NodeSystemRow } from "./state.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";

export interface PlanOptions {
  readonly direction?: Direction | undefined;
  readonly allowOlder?: boolean | undefined;
  readonly ignoreWindows?: boolean | undefined;
  /** Only the nodes that {@link isOwed}. */
  readonly isCatchingUp?: boolean;
}

export interface RolloutPlan {
  /** The id of the system that it brings, or takes away. */
  readonly system: string;
  readonly driver: System["driver"];
  /** It may have no targets. */
  readonly request: OperationRequest<RolloutSpec, number | null> & { readonly policy: Policy };
  /** How many nodes need no change. */
  readonly current: number;
  readonly leftOut: readonly { readonly node: string; readonly why: string }[];
}

const defaultSoakMs = 60_000;
const defaultAttempts = 3;

const trialTermsOf = (world: World, { attempts = defaultAttempts, confirmWithinMs, rollback }: HostDeployment) =>
  withBootPolicy(world, { attempts, confirmWithinMs, rollback });

export function findDeployment(world: World, name: string): HostDeployment | Rejection {
  const deployment = world.get(hostDeployments, name)?.row;
  if (deployment !== undefined) return deployment;
  const near = nearest(
    name.slice(0, 64),
    Array.from(world.all(hostDeployments), ({ id }) => id),
  );
  const hint = near === undefined ? "declare [host_deployments.NAME] in a fleet file, and apply it" : `did you mean ${near}?`;
  return reject("not_found", `there is no host deployment ${name.slice(0, 64)}`, hint);
}

export function planRollout(world: World, name: string, options: PlanOptions): RolloutPlan | Rejection {
  const deployment = findDeployment(world, name);
  if ("rejected" in deployment) return deployment;
  const deployed = resolveSystem(world, deployment.system);
  const { direction = "forward" } = options;
  const subject = direction === "back" ? subjectOfRollback(world, name, deployed) : subjectOfRollout(name, deployment, deployed);
  if ("rejected" in subject) return subject;
  const systems = new Map<string, { system: System; at: number }>();
  const leftOut = new Array<{ node: string; why: string }>();
  const targets: { node: string; params?: number }[] = [];
  let current = 0;
  for (const node of world.by(nodeSystems, "deployment", name)) {
    const next =
      direction === "back" ? stepBack(world, node, deployed, subject.system) : stepForward(world, node, deployment, deployed);
    if (next === null) current++;
    else if (typeof next === "string") leftOut.push({ node: node.id, why: next });
    else if (options.isCatchingUp === true && !isOwed(world, node, deployment, deployed)) continue;
    else if (targets.length === targetsMax)
      leftOut.push({ node: node.id, why: `a rollout takes ${targetsMax} nodes; the next follows` });
    else {
      // Each system is listed once in the spec. A target's `params` is its index there, and is left out for the first.
      const known = systems.get(next.id) ?? { system: next, at: systems.size };
      systems.set(next.id, known);
      targets.push({ node: node.id, ...(known.at > 0 && { params: known.at }) });
    }
  }
  const { confirmWithinMs, rollback, attempts } = trialTermsOf(world, deployment);
  const spec: RolloutSpec = {
    deployment: name,
    revision: revisionOf(deployment),
    direction,
    label: subject.label,
    systems: Array.from(systems.values(), ({ system }) => system),
    attempts,
    // The launcher never reboots a host.
    activation: deployed.driver === "bundle" ? "switch" : deployment.activation,
    confirmWithinMs,
    rollback,
    // A rollback runs no probes. They describe the deployment's system, and may test something that the previous system lacks.
    probes: direction === "back" ? [] : ((deployment.probes ?? []) as readonly Probe[]),
    allowOlder: direction === "back" || options.allowOlder === true,
  };
  return {
    system: subject.system,
    driver: deployed.driver,
    request: { spec, targets, policy: policyOf(deployment, options) },
    current,
    leftOut,
  };
}

/** What the rollout is about: the system that it brings or, in a rollback, the one that nodes leave. */
type Subject = Pick<RolloutPlan, "system"> & Pick<RolloutSpec, "label">;

function subjectOfRollout(name: string, { system }: HostDeployment, deployed: System): Subject | Rejection {
  const refusal = (why: string, hint: string) => reject("conflict", `${name} cannot be rolled out: ${why}`, hint);
  if (system.driver === "image" && system.contents === "cloud-init")
    return refusal("a cloud-init image can only be installed", 'update such nodes with driver = "packages"');
  if (system.driver === "nixos" && system.flake !== undefined && !isFlakeLocked(system.flake))
    return refusal("its flake names no commit, so nodes could get different systems", unlockedFlakeHint);
  if (deployed.driver === "image" && deployed.artifact === undefined)
    return refusal("the cluster does not have its artifact", "upload it again: aether artifact upload FILE");
  if (deployed.driver === "bundle" && deployed.bundle === undefined)
    return refusal("the depot does not have its role bundle", "push it again: aether bundle push FILE");
  return { system: deployed.id, label: labelOf(deployed) };
}

function subjectOfRollback(world: World, name: string, deployed: System): Subject | Rejection {
  if (deployed.driver === "packages")
    return reject(
      "conflict",
      "the driver packages cannot roll back",
      "write the earlier versions into the deployment, and apply it",
    );
  const forward = world.get(rollouts, name)?.row.history.filter(({ direction }) => direction === "forward") ?? [];
  const nodes = [...world.by(nodeSystems, "deployment", name)];
  const isRunByANode = (system: string) => nodes.some(({ id, row }) => runningSystem(world, id, row, deployed)?.id === system);
  // A system that reached no node, and was then taken out of the deployment, is not what a person wants to leave.
  const last = forward.find(({ system }, at) => system === deployed.id || (at === 0 && isRunByANode(system))) ?? forward[0];
  return last ?? reject("conflict", `${name} has had no rollout`, `see: aether rollout status ${name}`);
}

/** The system that the node is to get, null if it needs none, or why it is left out. */
export function stepForward(
  world: World,
  { id: node, row }: Stored<NodeSystemRow>,
  deployment: HostDeployment,
  deployed: System,
): System | string | null {
  const desired = desiredSystem(world, node, deployed);
  if (desired === null) return "it is pinned";
  const roleFault = deployed.driver === "bundle" ? findRoleFault(world, node, deployed.bundle?.role) : null;
  if (roleFault !== null) return roleFault;
  // apt and the launcher put back what was changed. An image or a NixOS generation is never changed.
  const hasDrifted = ["packages", "bundle"].includes(deployed.driver) && (reportOf(row, deployed)?.driftCount ?? 0) > 0;
  if (runningSystem(world, node, row, deployed)?.id === desired.id && !hasDrifted) return null;
  if (desired.driver === "image" && desired.artifact === undefined) return "the cluster does not have the artifact of its pin";
  const { attempts } = trialTermsOf(world, deployment);
  if (attemptsAt(row, desired.id) >= attempts && row.trialUntil === null) return "it has used its attempts at this system";
  return agentRefusal(world, node) ?? desired;
}

/** Why a rollout of this role leaves the node out. A bare host that has the role pulls it by itself, outside of the waves. */
function findRoleFault(world: World, node: string, role: string | undefined): string | null {
  const given = roleOf(world, node);
  const row = world.get(nodeRoles, node)?.row;
  if (role !== undefined && world.get(roleRemovals, node)?.row.role === role) return `the role ${role} is removed from it`;
  if (given === undefined) return null;
  if (role !== undefined && role !== given) return `it has the role ${given}`;
  return row?.bundle === null || row?.report?.installed
    ? null
    : `it has yet to install its role; see: aether bundle status ${node}`;
}

/** The node's previous system, null if the node does not run the system `from`, or why it is left out. */
function stepBack(
  world: World,
  { id: node, row }: Stored<NodeSystemRow>,
  deployed: System,
  from: string,
): System | string | null {
  if (runningSystem(world, node, row, deployed)?.id !== from) return null;
  if (world.get(pins, node) !== undefined) return "it is pinned";
  const { driver } = deployed;
  const previous = reportOf(row, deployed)?.previous ?? null;
  if (previous === null || driver === "packages") return "it keeps no earlier system";
  return agentRefusal(world, node) ?? { driver, id: previous.id };
}

function agentRefusal(world: World, node: string): string | null {
  const unfit = whyAgentIsUnfit(world, node);
  return unfit === null ? null : `its agent ${unfit}`;
}

/**
 * Whether the node is due to get its system without a new request: it is in service, lacks the system, and has had no part in a rollout of
 * it. Such a node is new, reinstalled, unpinned, or was silent.
 */
export function isOwed(world: World, node: Stored<NodeSystemRow>, deployment: HostDeployment, deployed: System): boolean {
  const agent = world.get(agents, node.id)?.row;
  if (agent?.contact !== "reachable" || agent.duty !== "on-duty" || agent.incarnation !== node.row.incarnation) return false;
  const running = runningSystem(world, node.id, node.row, deployed);
  const next = stepForward(world, node, deployment, deployed);
  if (running === null || next === null || typeof next === "string") return false;
  // A node tells of its first role bundle before it tells of its system again.
  if (world.get(nodeRoles, node.id)?.row.report?.installed?.id === next.id) return false;
  return next.id !== running.id && next.id !== node.row.last?.system && holderOf(world, node.id) === undefined;
}

/** A rollback is a person's answer to a fault, so it waits for no soak, window or approval. */
function policyOf(deployment: HostDeployment, { direction, ignoreWindows }: PlanOptions): Policy {
  const { waves = defaultPolicy.waves, failureDomain = "failure-domain", maxUnavailable } = deployment;
  const { soakMs = defaultSoakMs, windows = [], approval = false } = direction === "back" ? { soakMs: 0 } : deployment;
  return {
    ...defaultPolicy,
    waves,
    soakMs,
    failureDomain,
    maxUnavailable,
    windows: ignoreWindows === true ? [] : windows,
    approval,
  };
}

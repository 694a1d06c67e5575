/**
 * Adds and removes targets of Hetzner's load balancers. A target is named by server id, because Hetzner refuses the IP addresses of its own
 * servers. Hetzner cannot drain connections.
 */
import { asEffect, failedAs } from "../contract/failure.ts";
import { labelFault } from "../contract/labels.ts";
import type { CloudError, InstanceId, Labels, LbTarget, LoadBalancers, TargetHealth } from "../contract/provider.ts";
import type { ActionWaiter } from "./actions.ts";
import type { HetznerApi } from "./api.ts";
import { fault } from "./failure.ts";
import { serverId } from "./server.ts";
import type { Action, Balancer } from "./shapes.ts";

export interface BalancerParts {
  readonly api: HetznerApi;
  readonly actions: ActionWaiter;
}

export function makeLoadBalancers(parts: BalancerParts): LoadBalancers {
  return {
    targets: (lb) => asEffect(async (signal) => serverTargets(await fetchBalancer(parts, lb, signal))),
    reconcile: (lb, owner, desired) => asEffect((signal) => reconcile(parts, lb, owner, desired, signal)),
  };
}

async function reconcile(parts: BalancerParts, lb: string, owner: Labels, desired: readonly InstanceId[], signal: AbortSignal) {
  const wrong = labelFault(owner);
  if (wrong !== null) throw fault({ _tag: "Invalid", op: `reconcile ${lb}`, message: wrong });
  const balancer = await fetchBalancer(parts, lb, signal);
  const ours = new Set((await parts.api.servers({ selector: owner }, signal)).map((server) => String(server.id)));
  const keep = new Set<string>(desired);
  const missing = notYetTargets(balancer, desired);
  const isSurplus = (instance: InstanceId): boolean => ours.has(instance) && !keep.has(instance);
  const surplus = directTargets(balancer).flatMap(({ instance }) => (isSurplus(instance) ? [instance] : []));
  // Added before removed: the balancer is never without a target in between.
  await add(parts, balancer, missing, signal);
  await drop(parts, balancer, surplus, signal);
  return { added: missing.length, removed: surplus.length };
}

async function fetchBalancer({ api }: BalancerParts, lb: string, signal: AbortSignal): Promise<Balancer> {
  const found = await api.balancer(lb, signal);
  if (found !== null) return found;
  throw fault({ _tag: "NotFound", eventual: false, op: `load balancer ${lb}`, message: `there is no load balancer ${lb}` });
}

type Target = Pick<Balancer["targets"][number], "server" | "health_status">;

const toLbTargets = (targets: readonly Target[]): readonly LbTarget[] =>
  targets.flatMap(({ server, health_status }) => {
    if (server === undefined) return [];
    return [{ instance: String(server.id) as InstanceId, health: healthOf((health_status ?? []).map((port) => port.status)) }];
  });

/** The targets that were added by server id. Only these can be removed individually. */
const directTargets = (balancer: Balancer): readonly LbTarget[] => toLbTargets(balancer.targets);

/** All targets, including those that a label selector matches. Those leave when deleted or unlabelled, and are not added again by id. */
function serverTargets(balancer: Balancer): readonly LbTarget[] {
  const direct = directTargets(balancer);
  const named = new Set(direct.map(({ instance }) => instance));
  const chosen = toLbTargets(balancer.targets.flatMap(({ targets = [] }) => targets));
  return [...direct, ...chosen.filter(({ instance }) => !named.has(instance))];
}

/** Healthy on every port that it serves; one bad port is bad. */
function healthOf(ports: readonly (string | undefined)[]): TargetHealth {
  if (ports.includes("unhealthy")) return "unhealthy";
  return ports.length > 0 && ports.every((status) => status === "healthy") ? "healthy" : "unknown";
}

function notYetTargets(balancer: Balancer, instances: readonly InstanceId[]): readonly InstanceId[] {
  const members = new Set(serverTargets(balancer).map((target) => target.instance));
  return [...new Set(instances)].filter((instance) => !members.has(instance));
}

async function add(
  parts: BalancerParts,
  balancer: Balancer,
  instances: readonly InstanceId[],
  signal: AbortSignal,
): Promise<void> {
  const isPrivate = balancer.private_net.length > 0;
  for (const instance of instances) {
    const addTarget = (privately: boolean): Promise<void> =>
      change(parts, `add ${instance} to ${balancer.name}`, isAlreadyAdded, signal, () =>
        parts.api.addTarget(balancer.id, requireServerId(instance), privately, signal),
      );
    await addTarget(isPrivate).catch((failure: unknown) => {
      // A balancer in another network than the server's still reaches the server's public address.
      if (failedAs(failure, "Invalid") && failure.error.code === "server_not_attached_to_network") return addTarget(false);
      throw failure;
    });
  }
}

async function drop(
  parts: BalancerParts,
  balancer: Balancer,
  instances: readonly InstanceId[],
  signal: AbortSignal,
): Promise<void> {
  for (const instance of instances) {
    await change(parts, `remove ${instance} from ${balancer.name}`, isAlreadyRemoved, signal, () =>
      parts.api.removeTarget(balancer.id, requireServerId(instance), signal),
    );
  }
}

const isAlreadyAdded = ({ code }: CloudError): boolean => code === "target_already_defined";
/** Hetzner reports a missing target under several codes, so the message is tested too. */
const isAlreadyRemoved = ({ code, message }: CloudError): boolean =>
  code === "load_balancer_target_not_found" || /target not found/i.test(message);

/** Makes one change and awaits it, since Hetzner locks a balancer during a change. `isSettled` recognises errors that mean "already done". */
async function change(
  { actions }: BalancerParts,
  op: string,
  isSettled: (error: CloudError) => boolean,
  signal: AbortSignal,
  call: () => Promise<Action>,
): Promise<void> {
  try {
    await actions.done(op, await call(), signal);
  } catch (failure) {
    if (!(failedAs(failure, "Invalid") || failedAs(failure, "NotFound")) || !isSettled(failure.error)) throw failure;
  }
}

function requireServerId(instance: InstanceId): number {
  const number = serverId(instance);
  if (number !== null) return number;
  throw fault({ _tag: "Invalid", op: "load balancer target", message: `${instance} is no id of this provider's` });
}

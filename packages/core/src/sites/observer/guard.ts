/**
 * Refuses what an operator asks of a node that only observes. It looks at events and not at commands, so that it also holds for files.
 * The scheduler, rollouts and roles never choose such a node by themselves.
 */
import { observeOnlyRefusal } from "../../cluster/agent/state.ts";
import { EntranceOpened } from "../../delivery/ingress/events.ts";
import { FenceRequested } from "../../fencing/fence/events.ts";
import { FencingSet } from "../../fencing/levels/events.ts";
import type { Rejection, Decision, Command } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { NodePinned } from "../../maintenance/rollout/events.ts";
import { ReceiverSet } from "../../monitoring/receiver/events.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";
import type { Proposal } from "../../kernel/guard.ts";

type NodesOf<E> = (event: E) => readonly unknown[];

const on = <E>(defined: { readonly type: string; readonly Type: E }, nodes: NodesOf<E>) =>
  [defined.type, nodes as NodesOf<DomainEvent>] as const;

const nodesOf = new Map([
  on(WorkloadDeclared, ({ spec }) => spec.constraints.nodes),
  on(ReceiverSet, ({ spec: { target } }) => (target.type === "command" ? [target.node] : [])),
  on(FencingSet, ({ id, fencing }) => (fencing.levels === null ? [] : [id])),
  ...[EntranceOpened, FenceRequested, NodePinned].map((event) => on<{ readonly id: string }>(event, ({ id }) => [id])),
]);

function firstRefusal(world: World, names: readonly unknown[]): Rejection | null {
  for (const name of names) {
    const refusal = typeof name === "string" ? observeOnlyRefusal(world, name) : null;
    if (refusal !== null) return refusal;
  }
  return null;
}

export function guardObservedNodes({ world, context, decision }: Proposal): Decision {
  if (context.actor.role !== "operator") return decision;
  const nodes = decision.events.flatMap((event) => nodesOf.get(event.type)?.(event) ?? []);
  return firstRefusal(world, nodes) ?? decision;
}

/** The rules of volumes and migrations see no such node at all, and would say that it does not exist. */
export function explainObservedNode(world: World, command: Command, refusal: Rejection): Rejection {
  if (refusal.reason !== "not_found") return refusal;
  return firstRefusal(world, [command["node"], command["to"]]) ?? refusal;
}

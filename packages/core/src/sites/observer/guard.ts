/**
 * Refuses what an operator asks of a node that only observes. It looks at events and not at commands, so that it also holds for files.
 * The scheduler, rollouts and roles never choose such a node by themselves.
 */
import { observeOnlyRefusal } from "../../cluster/agent/state.ts";
import { EntranceOpened } from "../../delivery/ingress/events.ts";
import { FenceRequested } from "../../fencing/fence/events.ts";
import { FencingSet } from "../../fencing/levels/events.ts";
import type { CommandType, Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Noun } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { NodePinned } from "../../maintenance/rollout/events.ts";
import { ReceiverSet } from "../../monitoring/receiver/events.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";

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

const guarded = (type: CommandType): CommandType => ({
  ...type,
  decide: (world, command, context) => {
    const decision = type.decide(world, command, context);
    // The rules of volumes and migrations see no such node at all, and would say that it does not exist.
    if ("rejected" in decision)
      return (decision.reason === "not_found" ? firstRefusal(world, [command["node"], command["to"]]) : null) ?? decision;
    if (context.actor.role !== "operator") return decision;
    return (
      firstRefusal(
        world,
        decision.events.flatMap((event) => nodesOf.get(event.type)?.(event) ?? []),
      ) ?? decision
    );
  },
});

export const withObserverGuard = (noun: Noun): Noun => ({
  ...noun,
  commands: noun.commands.map((type) => (type.roles.includes("operator") ? guarded(type) : type)),
});

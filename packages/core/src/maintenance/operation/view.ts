/** The orders of a node. */
import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { ReportTarget } from "./commands.ts";
import type { Kind } from "./kind.ts";
import { departureOf } from "./node-state.ts";
import type { OrderView } from "./agent-order.ts";
import { operations, targets, type TargetRow } from "./state.ts";
import { ordersInView } from "./view-key.ts";
import { ordersLevel } from "../../old-data/old-agent-work.ts";

/** The node's order, if it has one of this kind. For a member that is its executor, and for what an order entitles an agent to. */
export const ordersFor = <S, P>(world: World, kind: Kind<S, P>, node: string): readonly OrderView[] =>
  world.by(targets, "order", node).flatMap(({ row }) => renderOrder(world, [kind], row) ?? []);

export function targetView(kinds: readonly Kind[]): NounView<TargetRow, OrderView> {
  const ofAgents = kinds.filter(({ executor }) => executor !== "member");
  return {
    key: ordersInView,
    to: { index: "order" },
    needs: () => ordersLevel,
    render: (row, _level, world) => renderOrder(world, ofAgents, row),
    receipt: ReportTarget.type,
  };
}

function renderOrder(world: World, kinds: readonly Kind[], target: TargetRow): OrderView | undefined {
  const { operation, attempt, boot } = target;
  const row = world.get(operations, operation)?.row;
  const kind = kinds.find(({ name }) => name === row?.kind);
  if (row === undefined || kind === undefined || !target.hasOrder || departureOf(world, kind, target) !== null) return undefined;
  const step = [...kind.steps, ...(kind.wayBack ?? [])].find(({ name }) => name === target.step);
  if (step?.order === undefined) return undefined;
  return { operation, kind: kind.name, step: step.name, attempt, boot, order: step.order({ world, spec: row.spec, target }) };
}

/** What other nouns read of an upgrade of agents. Its rows are those of an operation. */
import type { World } from "../../kernel/world.ts";
import { operations, targets } from "../operation/state.ts";
import { agentUpgradeKind } from "./order.ts";

/** Whether the node's agent is on trial, or on its way back from one. A target that only stages is not active. */
export function isAgentOnTrial(world: World, node: string): boolean {
  const active = world.by(targets, "node", `${node}/active`);
  return active.some(({ row }) => world.get(operations, row.operation)?.row.kind === agentUpgradeKind);
}

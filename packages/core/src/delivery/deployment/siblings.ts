/** Deployments that were requested together complete together, or are rolled back together. */
import type { World } from "../../kernel/world.ts";
import { deployments, phaseOf, type Deployment, type DeploymentRow } from "./state.ts";

/** The time is compared because a removed service's ids are used again. */
export const siblingsOf = (world: World, { row }: Deployment): readonly Deployment[] =>
  row.together.flatMap((id) => world.get(deployments, id) ?? []).filter((each) => each.row.requestedAt === row.requestedAt);

/** The next verdict may roll it back or suspend it. */
export const isInDoubt = ({ stage }: DeploymentRow): boolean =>
  stage?.judged?.verdict === "worse" || stage?.judged?.unconfirmed !== undefined;

/** When the deployment's own hold is over. */
export const holdEnd = ({ stage, since, rollout }: DeploymentRow): number => (stage?.since ?? since) + rollout.holdMs;

/** When the holds of its siblings are over; 0 without any. A verdict can take a sibling back until then, and all others with it. */
export function siblingsHoldEnd(world: World, deployment: Deployment): number {
  const holding = siblingsOf(world, deployment).filter(({ row }) => phaseOf(row) === "holding" && row.rollout.holdMs > 0);
  return Math.max(0, ...holding.map(({ row }) => holdEnd(row)));
}

/** Deployments that were requested together complete together, or are rolled back together. */
import type { World } from "../../kernel/world.ts";
import { deployments, phaseOf, type Deployment, type DeploymentRow } from "./state.ts";

/** The time is compared because a removed service's ids are used again. */
export const siblingsOf = (world: World, { row }: Deployment): readonly Deployment[] =>
  row.together.flatMap((id) => world.get(deployments, id) ?? []).filter((each) => each.row.requestedAt === row.requestedAt);

/** The next verdict may roll it back or suspend it. */
export const isInDoubt = ({ stage }: DeploymentRow): boolean =>
  stage?.judged?.verdict === "worse" || stage?.judged?.unconfirmed !== undefined;

/** It has done its part, and keeps its way back until all have come this far and none is in doubt. */
export const waitsForSiblings = (world: World, deployment: Deployment): boolean =>
  deployment.row.state === "holding" &&
  siblingsOf(world, deployment).some(({ row }) => isInDoubt(row) || !["holding", "draining", "completed"].includes(phaseOf(row)));

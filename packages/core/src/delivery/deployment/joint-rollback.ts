/**
 * Services that are released together are rolled back together. These reasons tell a person which deployment failed, and which were only
 * taken along.
 */
import type { World } from "../../kernel/world.ts";
import { titleOfDeployment } from "../../workloads/names/resolve.ts";

const opening = "it was released together with ";

export const takenAlongBy = (title: string): string => `${opening}${title}, which did not complete`;

export const isTakenAlong = (reason: string): boolean => reason.startsWith(opening);

/** The reason to record for the remaining deployments. `lost` are those that did not complete; one that failed by itself is named first. */
export function takenAlongReason(
  world: World,
  lost: readonly { readonly id: string; readonly row: { readonly reason: string } }[],
): string | undefined {
  const cause = lost.find(({ row }) => !isTakenAlong(row.reason)) ?? lost[0];
  return cause && takenAlongBy(titleOfDeployment(world, cause.id));
}

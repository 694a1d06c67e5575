import { roleLabel } from "@aether/core/internal/metal/role/names";
import type { NodeRoleAnswer } from "@aether/core/internal/bundles/node-role/routes";

/** For `aether node show`. */
export function roleText({ node, role, state, installed, blocksNewWork }: NodeRoleAnswer): string {
  if (state === "installed" && installed?.role === role) return `${role} ${installed.version}`;
  return `${role}: ${state}${blocksNewWork ? ", so it gets no new work" : ""}; see: aether bundle status ${node}`;
}

export const blockedText = (node: string): string =>
  `none until the role is installed. To do without the role: aether node label ${node} ${roleLabel}=`;

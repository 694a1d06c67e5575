import { viewKey } from "../../kernel/view-key.ts";
import type { OfferedBundle } from "../catalogue/names.ts";

export interface NodeRoleView {
  readonly role: string;
  /** To be installed if the host has no role bundle. Or why there is none to install. */
  readonly offer: OfferedBundle | string;
}

/** A node's role and the bundle to install for it, under the node's name. Only that node gets it. */
export const rolesInView = viewKey<NodeRoleView>("node-role");

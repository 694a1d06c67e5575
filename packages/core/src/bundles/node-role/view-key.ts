import { viewKey } from "../../kernel/view-key.ts";
import type { OfferedBundle } from "../catalogue/names.ts";

export interface NodeRoleView {
  readonly role: string;
  /** To be installed if the host has no role bundle. Or why there is none to install. */
  readonly offer: OfferedBundle | string;
}

export const rolesInView = viewKey<NodeRoleView>("node-role");

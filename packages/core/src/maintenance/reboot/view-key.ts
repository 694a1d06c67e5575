import { viewKey } from "../../kernel/view-key.ts";

/** A node's part in a rolling reboot, under the node's name. Only that node gets it, while it is checked or reboots. */
export const rebootsInView = viewKey<RebootView>("node-reboot");

export interface RebootView {
  readonly reboot: string;
  /** The boot that is to end now. Null: the agent only says whether it could. */
  readonly boot: string | null;
}

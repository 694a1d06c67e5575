import { viewKey } from "../../kernel/view-key.ts";

export const rebootsInView = viewKey<RebootView>("node-reboot");

export interface RebootView {
  readonly reboot: string;
  /** The boot that is to end now. Null: the agent only says whether it could. */
  readonly boot: string | null;
}

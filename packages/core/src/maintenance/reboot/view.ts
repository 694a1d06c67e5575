/** What an agent is told of its node's reboot. */
import type { NounView } from "../../kernel/view.ts";
import { ReportNodeReboot } from "./commands.ts";
import type { NodeRebootRow } from "./state.ts";
import { rebootsInView, type RebootView } from "./view-key.ts";

export const nodeRebootView: NounView<NodeRebootRow, RebootView> = {
  key: rebootsInView,
  to: "self",
  render: ({ reboot, state, oldBoot }): RebootView | undefined =>
    state === "checking" || state === "rebooting" ? { reboot, boot: oldBoot } : undefined,
  receipt: ReportNodeReboot.type,
};

/** What an agent is told of itself. */
import type { NounView } from "../../kernel/view.ts";
import { spotVendorField } from "./machine-labels.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import { ReportAgent } from "./commands.ts";
import type { Report } from "./events.ts";
import { agentLifecycle, type AgentRow } from "./state.ts";
import { agentsInView, type NodeAddresses, type OwnView } from "./view-key.ts";

export const nameShared = "name-shared";
export const isNameShared = (state: Report | undefined): boolean =>
  state?.warnings?.some(({ name }) => name === nameShared) === true;

export const agentView: NounView<AgentRow, OwnView> = {
  key: agentsInView,
  to: "self",
  followsById: cloudInstances.name,
  render: ({ profile, duty, evacuating, since, report, handover }, _level, world, node = ""): OwnView => ({
    ...profile,
    duty,
    carries: duty === "joining" || duty === "on-duty" || evacuating,
    since: since.index,
    boot: report?.stamp.boot ?? null,
    ...(handover !== null && { handover: true }),
    ...(isNameShared(report?.state) && { shared: true }),
    ...(report?.state.watchdog && { watchdog: report.state.watchdog }),
    ...spotVendorField(world, node),
  }),
  receipt: ReportAgent.type,
  sharesEntry: true,
};

/**
 * What all agents are told of a node, so that their private ports admit it. A lost node stays, because it may be cut off from the members
 * alone. The address that it joined from is left out: that may be a NAT's or a proxy's, which strangers share.
 */
export function renderNodeAddresses(row: AgentRow): NodeAddresses | undefined {
  const { host, sources } = row.report?.state ?? {};
  if (host === undefined || agentLifecycle(row) !== "active" || row.observeOnly) return undefined;
  return { host, ...(sources && { sources }) };
}

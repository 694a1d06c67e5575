/** A change of `[members]` in a running cluster. On machines the members act on it by themselves. */
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import type { ClusterAnswer } from "../../base/context/api.ts";
import { readAgents, refuseLoss } from "../provision/agents.ts";
import { closeMemberEntrances, openLocalEntrances } from "../provision/member-entrances.ts";
import type { Applying } from "./applying.ts";

/** Before anything is changed. */
export async function refuseRoleChanges(a: Applying, cluster: ClusterAnswer): Promise<void> {
  if (!memberRolesIn(cluster.configuration).agents || memberRolesIn(a.plan.configuration).agents) return;
  for (const agent of (await readAgents(a)).values()) if (isMemberName(agent.name)) refuseLoss(agent);
}

/** `before`: the cluster as it was. */
export async function followRoleChanges(a: Applying, before: ClusterAnswer): Promise<void> {
  const had = memberRolesIn(before.configuration);
  const has = memberRolesIn(a.plan.configuration);
  if (before.provider !== "local") {
    const how =
      before.provider === "hosts" ? "aether node replace NODE" : "add members and remove the old ones with aether cluster scale";
    if (has.agents && !had.agents)
      a.shell.err(`note: a member whose machine was made without an agent needs a new one: ${how}\n`);
  } else if (has.entrances && !had.entrances) {
    await openLocalEntrances(a, [...(await readAgents(a)).keys()].filter(isMemberName));
  } else if (had.entrances && !has.entrances) await closeMemberEntrances(a);
}

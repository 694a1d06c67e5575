/** A change of `[members]` in a running cluster. On machines the members act on it by themselves. */
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import type { Difference } from "@aether/core/internal/config/changes";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { levelFor, levelSupports } from "@aether/core/internal/kernel/features";
import type { ClusterAnswer } from "../../base/context/api.ts";
import { readAgents, refuseLoss, refuseWithoutAgents } from "../provision/agents.ts";
import { closeMemberEntrances, openLocalEntrances } from "../provision/member-entrances.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Applying } from "./applying.ts";

/** Before anything is changed. */
export async function refuseRoleChanges(a: Applying, cluster: ClusterAnswer, wanted: readonly Difference[]): Promise<void> {
  if (wanted.some(({ key }) => key === "local.member_agents")) refuseWithoutAgents(cluster);
  const newer = wanted.find(({ key }) => key.startsWith("members."));
  if (newer !== undefined && !levelSupports(cluster.featureLevel, "memberRoles")) {
    const message = `${newer.key} needs feature level ${levelFor("memberRoles")}, and ${cluster.name} is at ${cluster.featureLevel}`;
    throw new Failure(exit.rejected, message, "aether cluster upgrade, then: aether cluster upgrade --finalize");
  }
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

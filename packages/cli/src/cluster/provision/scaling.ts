/** What one run of `aether cluster scale` shares with the providers. */
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { clientOf, type NodeAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import type { Journal } from "../../base/home/journal.ts";
import { byNodeName } from "../../base/members/members.ts";
import { followNode } from "../../base/members/row.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { absentAgents, untilNone } from "./agents.ts";

export interface Scaling {
  readonly shell: Shell;
  readonly connection: Connection;
  readonly folder: ClusterFolder;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
  /** As last written; null on a computer that did not make the cluster, which then is in a cloud. */
  journal: Journal | null;
}

/** The members that have not left. */
export async function presentNodes({ connection, withinMs }: Scaling): Promise<readonly NodeAnswer[]> {
  const { nodes } = await clientOf(connection.api).nodes.list({ timeoutMs: withinMs });
  return nodes.filter((node) => !node.left).toSorted((a, b) => byNodeName(a.name, b.name));
}

/** `explain` tells more of a node that is not on duty yet, and throws if it never will be. */
export async function awaitOnDuty(
  { connection: { api }, withinMs, inform }: Pick<Scaling, "connection" | "withinMs" | "inform">,
  name: string,
  explain?: () => Promise<string>,
): Promise<void> {
  await followNode({ api, name, what: `${name} is on duty`, withinMs, inform }, async (node) => {
    if (node?.duty === "on-duty") return { ready: null };
    return { waiting: (await explain?.()) ?? `${name} is ${node?.duty ?? "not known yet"}` };
  });
}

/** On machines a member starts its own agent, some time after it is on duty. Until then the node takes no work and no volume. */
export async function awaitMemberAgents(s: Scaling, members: readonly string[]): Promise<void> {
  const { configuration } = await clientOf(s.connection.api).cluster.get({ timeoutMs: s.withinMs });
  if (members.length === 0 || !memberRolesIn(configuration).agents) return;
  const hint = "an agent's log is on its machine: sudo journalctl -u aetherd-agent";
  await untilNone(s, "the new members' agents are on duty", hint, () => absentAgents(s, members));
}

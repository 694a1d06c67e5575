/** What one run of `aether cluster apply` works with, and the members that it asks. */
import type { Consent } from "@aether/core/internal/cluster/consent/commands";
import type { ClusterPlan, KnownSecrets } from "../provision/cluster-plan.ts";
import { viewCluster } from "../../base/members/members.ts";
import { clientOf, type Api, type MemberAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { orNull } from "../../base/placement/read.ts";

export interface Applying {
  readonly shell: Shell;
  readonly connection: Connection;
  readonly plan: ClusterPlan;
  readonly secrets: KnownSecrets;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
  /** To the backups that a changed `[volume_backup]` deletes. */
  readonly consent?: Consent;
}

const askMs = 2_000;

/** Calls every member that answers, side by side. */
export async function withMembers<A>(
  { connection, shell }: Pick<Applying, "connection" | "shell">,
  call: (api: Api, name: string) => Promise<A>,
): Promise<readonly A[]> {
  const { members } = await viewCluster(connection, shell.home);
  return Promise.all(
    members.flatMap(({ name, address, answers }) => {
      if (!answers || address === null) return [];
      const api = connection.member(address);
      return [call(api, name).finally(() => api.close())];
    }),
  );
}

/** What they say of themselves; one that falls silent meanwhile is left out. */
export async function askMembers(a: Pick<Applying, "connection" | "shell">): Promise<readonly MemberAnswer[]> {
  const answers = await withMembers(a, (api) => orNull(clientOf(api).health.member({ timeoutMs: askMs })));
  return answers.filter((answer) => answer !== null);
}

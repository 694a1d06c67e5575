/** `aether cluster scale --agents`. It works from the rows that it finds, so the next run finishes one that was interrupted. */
import * as Schema from "effect/Schema";
import { managedAgentsMax, ScaleAgents, ScaleAgentsAnswer, UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import type { ManagedAgent } from "@aether/core/internal/cluster/cloud-instance/managed-agent-routes";
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import { isDrained } from "@aether/core/internal/cluster/agent/transitions";
import { clientOf } from "../../base/context/api.ts";
import { byNodeName } from "../../base/members/members.ts";
import { readAgents, retireAgents, someNames, submitCommand } from "../provision/agents.ts";
import type { Machines } from "../provision/machines.ts";
import type { Scaling } from "../provision/scaling.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { refused, usage } from "../../base/terminal/failure.ts";
import { noteAbandonedMachines } from "../provision/abandoned-machines.ts";
import { unknownPoolRefusal } from "@aether/core/internal/cluster/agent/join";
import { hasMachinePool } from "@aether/core/internal/config/pool-settings";
import { defaultProfile } from "@aether/core/internal/kernel/labels";

export interface AgentChanges {
  readonly count: number;
  readonly added: readonly string[];
  readonly removed: readonly string[];
  /** Lost agents. They count towards `count`, and are not replaced. */
  readonly lost: readonly string[];
}

/** Each is a Node.js process. */
const localAgentsMax = 100;
const reason = "cluster scale";

/** Fails before anything is changed if the cluster cannot have so many. Resolves with the number that it has. */
export async function checkAgentCount(s: Scaling, count: number, pool = defaultProfile.pool): Promise<number> {
  const max = s.journal?.provider === "local" ? localAgentsMax : managedAgentsMax;
  if (count < 0 || count > max)
    throw usage(
      `--agents ${count}: a number from 0 to ${max} is expected`,
      "more hosts can join by hand: aether agent token create",
    );
  const cluster = await clientOf(s.connection.api).cluster.get();
  if (pool !== defaultProfile.pool && !hasMachinePool(cluster.configuration, pool)) throw refused(unknownPoolRefusal(pool));
  return (await providersAgents(s, pool)).length;
}

export async function scaleAgents(s: Scaling, machines: Machines, call: Invocation, count: number): Promise<AgentChanges> {
  const pool = call.text("pool") ?? defaultProfile.pool;
  const provisioner = await machines.prepareAgents(s, call, count, pool);
  const wanted = pool === defaultProfile.pool ? { count } : { count, pool };
  const { answer } = await submitCommand(s, ScaleAgents.of(s.connection.context.cluster.name, wanted));
  const { expected, surplus } = Schema.decodeUnknownSync(ScaleAgentsAnswer)(answer);
  const { releasedMachines } = await clientOf(s.connection.api).managedAgents.list();
  noteAbandonedMachines(
    s.shell,
    releasedMachines.filter((name) => surplus.includes(name)),
  );
  await retireAgents(s, surplus, reason);
  await provisioner.removeLeft();
  await provisioner.add(expected);
  const staying = await providersAgents(s, pool);
  // An interrupted run with a lower count has drained them.
  for (const row of staying)
    if (isDrained(row.duty) && row.reason === reason) await submitCommand(s, UndrainAgent.of(row.name, {}));
  const lost = staying.filter(({ contact }) => contact === "lost").map(({ name }) => name);
  return { count, added: expected.toSorted(byNodeName), removed: surplus.toSorted(byNodeName), lost };
}

export const lostText = ({ lost }: AgentChanges): string =>
  lost.length === 0
    ? ""
    : `\nlost and not replaced: ${someNames(lost)}\nto replace one, run this again after: aether node shutdown ${lost[0]} --force --reason lost`;

const providersAgents = async (s: Scaling, wanted: string): Promise<readonly ManagedAgent[]> =>
  [...(await readAgents(s)).values()].filter(({ name, pool = defaultProfile.pool }) => !isMemberName(name) && pool === wanted);

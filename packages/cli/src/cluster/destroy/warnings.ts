/** What `aether cluster destroy` would lose or leave running, as far as a member still tells. */
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { clientOf, type Api } from "../../base/context/api.ts";
import { withClusterNamed } from "../../base/context/connection.ts";
import type { Journal } from "../../base/home/journal.ts";
import { orNull } from "../../base/placement/read.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findMachines, noteAbandonedMachines } from "../provision/abandoned-machines.ts";

const leaveAdvice = "on each host run: aether agent leave --force";

/** Tells of hosts and machines that nothing here can end. Resolves with the number of the provider's agents; 0 if it is not known. */
export async function countDoomedAgents(shell: Shell, name: string, journal: Journal | null): Promise<number> {
  try {
    const request = { query: { consistency: "stale" }, timeoutMs: 1_500 } as const;
    const listed = await withClusterNamed(shell.home, name, ({ api }) => clientOf(api).managedAgents.list(request));
    if (listed === null) return 0;
    const { agents, joinedByHand, releasedMachines } = listed;
    if (joinedByHand > 0)
      shell.err(`note: ${counted(joinedByHand, "agent")} that joined by hand will keep running; ${leaveAdvice}\n`);
    noteAbandonedMachines(shell, releasedMachines);
    return agents.filter((agent) => !isMemberName(agent.name)).length;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    if (error.code === exit.notReady) shell.err(`note: if agents joined by hand, they will keep running; ${leaveAdvice}\n`);
    if (journal?.provider === "local" && parseCloudSettings(journal.configuration) !== null)
      shell.err(`note: cloud machines from before the recovery are not deleted; see: ${findMachines}\n`);
    return 0;
  }
}

/** Warns of changes since the newest backup that stays. It makes no backup itself: a cluster may be destroyed because its state is wrong. */
export async function warnOfLostChanges(shell: Shell, name: string): Promise<void> {
  const warning = await orNull(withClusterNamed(shell.home, name, ({ api }) => describeLostChanges(api)));
  if (warning !== null) shell.err(`warning: ${warning}`);
}

async function describeLostChanges(api: Api): Promise<string | null> {
  const timeoutMs = 5_000;
  const { last, pushed, schedule } = await clientOf(api).backups.list({ query: { limit: 1 }, timeoutMs });
  const commit = (schedule.remote === null ? last : pushed)?.commit;
  const advice = `to keep that, first: aether backup create\n${schedule.remote === null ? "" : "then: aether backup push\n"}`;
  if (commit === undefined) return `no backup that stays has this cluster's state; ${advice}`;
  // After long failures the pushed commit may be one that the members keep no more.
  if (commit !== last?.commit) return `the newest backup is not at the remote; ${advice}`;
  const diff = await clientOf(api).backups.diff(commit, { query: { to: "now", limit: 1 }, timeoutMs });
  const count = diff.created + diff.changed + diff.removed;
  return count === 0 ? null : `the newest backup that stays lacks ${counted(count, "change")}; ${advice}`;
}

import { failIfEnded } from "../provision/provision.ts";
import { readJournal } from "../../base/home/journal.ts";
import { resolveContext, withConnection, withContext, type Connection } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { localProvider, requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import { viewCluster, type ClusterView, type MemberView } from "../../base/members/members.ts";
import { StartProgress } from "./start-progress.ts";
import { someNames } from "../provision/agents.ts";
import { clientOf } from "../../base/context/api.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { startAfterFences } from "./start-after-fences.ts";
import { isAboutToRaise } from "../old-data/old-cluster.ts";
import { syncJournal } from "../journal/sync.ts";
import { machinesOf } from "../machines/machines-of.ts";

const waitMs = 60_000;

/** `aether cluster start`: everything that should run runs, a quorum stands, and nobody lags behind where the leader was. */
export const run: Run = (call, shell) => {
  const progress = follow(shell);
  const withinMs = call.duration("timeout") ?? waitMs;
  const readFences = async () => {
    const { fences } = await withConnection(call, shell, ({ api }) => clientOf(api).fences.list({ timeoutMs: 2_000 }));
    return fences;
  };
  return startAfterFences(() => start(call, shell, progress, withinMs), {
    readFences,
    report: (text) => progress.inform(text),
    withinMs,
  });
};

async function start(call: Invocation, shell: Shell, progress: ReturnType<typeof follow>, withinMs: number): ReturnType<Run> {
  const context = await resolveContext(call, shell);
  await syncJournal(shell, context.cluster.name);
  const { journal, folder } = await requireJournal(shell.home, context.cluster.name);
  const { name } = journal;
  if (!journal.formed)
    throw new Failure(exit.rejected, `${name} has not been formed yet`, "finish it: aether cluster bootstrap FILE");
  const machines = await machinesOf(journal);
  const { inform } = progress;
  const { nodes: started, finish } = await withClusterLock(folder, "cluster start", () =>
    machines.start({ shell, folder, journal, context, withinMs, inform }),
  );
  // A start may have given machines in a cloud other addresses.
  return withContext(await resolveContext(call, shell), async (connection) => {
    // Without --timeout the wait goes on for as long as a member makes progress.
    const index = await awaitCaughtUp(connection, shell.home, withinMs, inform, call.duration("timeout") === undefined);
    const agents = (await finish?.(connection)) ?? [];
    progress.end();
    const what = started.length === 0 ? "every member ran already" : `started ${started.join(", ")}`;
    const words = `${what}; all members have applied index ${index}${agents.length === 0 ? "" : `\nstarted agents: ${someNames(agents)}`}`;
    printResult(call, shell, { name, started, index, ...(agents.length === 0 ? {} : { agents }) }, words);
    return exit.done;
  });
}

/**
 * Resolves with the commit index that was there when a quorum stood, once every member has applied it. With `patient`, `withinMs` counts
 * from the last progress of a member that is waited for.
 */
export async function awaitCaughtUp(
  connection: Connection,
  home: string,
  withinMs: number,
  reportProgress: (text: string) => void,
  patient: boolean,
): Promise<number> {
  const progress = new StartProgress(connection);
  const waitingFor = async (members: readonly MemberView[], waiting: string) => {
    const loading = members.filter(({ role }) => role === "opening").map(({ name }) => `; ${name} is loading its data`);
    return { waiting: waiting + loading.join(""), advanced: patient && (await progress.advanced(members)) };
  };
  let goal: number | null = null;
  const hint = "aether cluster status shows who is behind";
  return waitFor({ what: "every member has caught up", withinMs, everyMs: 100, inform: reportProgress, hint }, async () => {
    const view = await viewCluster(connection, home);
    await failIfLocalEnded(home, view);
    if (!view.quorum.holds)
      return waitingFor(view.members, `waiting for a leader, ${view.quorum.answering} of ${view.quorum.voters} answer`);
    if (isAboutToRaise(view)) return { waiting: "raising the feature level" };
    goal ??= view.index;
    const goalIndex = goal;
    const behind = view.members.filter((member) => (member.applied ?? -1) < goalIndex);
    // A member that came back with an empty disk is a learner first; until it votes again it protects nobody.
    const joining = view.members.filter((member) => member.duty === "joining").map((member) => `${member.name} is joining`);
    if (behind.length + joining.length === 0) return { ready: goalIndex };
    if (behind.length === 0) return { waiting: joining.join(", ") };
    return waitingFor(behind, behind.map(({ name, applied }) => `${name} at ${applied ?? "nothing"} of ${goalIndex}`).join(", "));
  });
}

/** Fails if the process of a silent local member has ended. A daemon answers before it has read its data, and may end while it does. */
async function failIfLocalEnded(home: string, view: ClusterView): Promise<void> {
  const silent = new Set(view.members.filter(({ answers }) => !answers).map(({ name }) => name));
  const journal = silent.size === 0 ? null : await readJournal(clusterFolder(home, view.name).journal);
  if (journal?.provider !== "local") return;
  await failIfEnded(
    localProvider(journal.name, clusterFolder(home, journal.name, journal.settings.dataDir)),
    journal.name,
    silent,
  );
}

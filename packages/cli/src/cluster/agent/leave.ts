/** `aether agent leave`: the daemon tells the cluster, because it also ends the node's work. One that is stopped is started for that. */
import { existsSync, globSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import { ownFilesOf } from "@aether/core/internal/workloads/spec/scratch-root";
import { takesRoomOn } from "@aether/core/internal/storage/volume/order";
import { askAgent } from "@aether/node/internal/agent/control";
import { AgentFault } from "@aether/node/internal/agent/host";
import type { AgentIdentity } from "@aether/node/internal/agent/ports";
import { endWork } from "@aether/node/internal/agent/workloads/resources/end-work";
import { keptFolderName } from "@aether/node/internal/agent/workloads/runtime/kept-files";
import { assignmentsOf, nameOfVolumeInView, volumesOf } from "@aether/node/internal/agent/workloads/tasks/view";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { hostCommand, mayBelongToRoot, notJoined, type AgentHost } from "./agent-host.ts";
import { followAgent, startAgent, stopAgent } from "./daemon.ts";

export const run = hostCommand(async (host, call, shell) => {
  const force = call.switched("force");
  let told = true;
  const tolerate = (error: unknown): null => {
    if (!force || !(error instanceof Failure || error instanceof AgentFault)) throw error;
    shell.err(`warning: ${error.message}\n`);
    told = false;
    return null;
  };
  const identity = await host.folder.readIdentity().catch(tolerate);
  const changed = identity !== null || !told;
  const name = identity?.name ?? null;
  if (host.name !== undefined && told && host.name !== name) throw notJoined(host);
  if (!changed && (host.others.length > 0 || mayBelongToRoot())) throw notJoined(host);
  if (identity !== null && identity.ended === undefined) {
    if (!force) await refuseWithVolumes(host, identity.name);
    if (!force) await refuseWithRootDisks(host, identity.name);
    const withinMs = call.duration("timeout") ?? (force ? 5_000 : 30_000);
    await untilInterrupted(shell, () => tellCluster(host, identity, withinMs, shell)).catch(tolerate);
  }
  host.supervisor.remove();
  await stopAgent(host);
  if (changed || force) await removeFiles(host, identity);
  const words = told
    ? `node ${name} has left the cluster`
    : "the agent is removed from this host; the cluster has not confirmed it";
  printResult(
    call,
    shell,
    { name, changed, told: changed && told },
    changed ? words : `no agent has joined in ${host.folder.path}`,
  );
  if (!told) shell.err(`hint: an operator removes the node: aether node shutdown ${name ?? "NODE"} --force --reason gone\n`);
  return exit.done;
});

export async function refuseWithVolumes(host: Pick<AgentHost, "folder" | "spell">, node: string): Promise<void> {
  const view = await host.folder.readView().catch(() => null);
  if (view === null) return;
  const held = [...volumesOf(view)].find(([, order]) => order.wanted === "kept" && takesRoomOn(order, node));
  if (held === undefined) return;
  const hint = `see aether volume list; to leave anyway, which keeps the files on this host: ${host.spell("aether agent leave --force")}`;
  throw new Failure(
    exit.rejected,
    `the cluster would lose the data that ${node} has of volume ${nameOfVolumeInView(view, ...held)}`,
    hint,
  );
}

/** Leaving deletes the tasks' folders. Only the cluster knows which root disks are temporary, and a drain removes those. */
export async function refuseWithRootDisks(host: Pick<AgentHost, "folder" | "spell">, node: string): Promise<void> {
  const view = await host.folder.readView().catch(() => null);
  const running = (view === null ? [] : assignmentsOf(view)).filter((each) => ownFilesOf(each) === "root-disk");
  const kept = globSync(`*/${keptFolderName}/root.*`, { cwd: join(host.folder.path, "tasks") });
  const [instance] = [
    ...running.map(({ workload, slot }) => `${workload}.${slot}`),
    ...kept.map((path) => path.split(".", 2).join(".")),
  ];
  if (instance === undefined) return;
  const hint = `first move the machine away: aether node drain ${node}; to delete the disk: ${host.spell("aether agent leave --force")}`;
  throw new Failure(exit.rejected, `leaving would delete the root disk of ${instance}, which is no volume`, hint);
}

async function tellCluster(host: AgentHost, identity: AgentIdentity, withinMs: number, shell: Shell): Promise<void> {
  const progress = follow(shell);
  try {
    progress.inform(`node ${identity.name} is leaving`);
    if ((await askAgent(host.folder.path, { t: "status" })) === null) await startAgent(host, identity);
    const hint = `the agent leaves when it reaches a member; if the cluster is gone: ${host.spell("aether agent leave --force")}`;
    await followAgent(host, { t: "leave" }, { what: "the cluster confirms", withinMs, hint }, () => false);
  } finally {
    progress.end();
  }
}

async function removeFiles({ folder }: AgentHost, identity: AgentIdentity | null): Promise<void> {
  if (!existsSync(folder.path)) return;
  await folder.locked(async () => {
    if (identity?.observeOnly !== true) await endWork(folder, "remove");
    await folder.clear();
  });
  // It stays if it holds a log, volumes, secrets, or files of somebody else.
  await rmdir(folder.path).catch(() => undefined);
}

/** `aether cluster recover --from-member NODE`: a cluster whose quorum is lost for good goes on from the one disk that is left. */
import { randomBytes } from "node:crypto";
import { readdir } from "node:fs/promises";
import { resolve } from "node:path";
import { finishRecovery, type FolderReport, type PreparedRecovery } from "@aether/node/internal/cluster/recovery/recover-folder";
import { FolderBusy } from "@aether/store/internal/log/errors";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import { resolveContext } from "../../base/context/connection.ts";
import { clusterFolder, clustersFolder } from "../../base/home/home.ts";
import { ownName } from "../../base/pki/person.ts";
import { noteInheritedAgents } from "../node/inherited-agents.ts";
import { disksBeside, findDisk, type FoundDisk, recoverable } from "./found-disk.ts";
import { completeRecovery, type DecidedRecovery } from "./finish.ts";
import { localSurvivor } from "./local-survivor.ts";
import { localProcesses } from "./local-processes.ts";
import { settleDoubts } from "./lost-members.ts";
import { refuseLiving, refuseStaleDisk, observeOldMembers, type OldMembers, type Observations } from "./old-members.ts";
import { readRecoverJournal, writeRecoverJournal, type RecoverJournal } from "../../base/home/recover-journal.ts";
import { printReport } from "./report-text.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { attachHint, withClusterLock } from "../../base/provider/local-cluster.ts";
import { syncJournal } from "../journal/sync.ts";

export const run: Run = async (call, shell) => {
  const node = call.text("from-member");
  if (call.text("data-dir") === undefined) {
    const context = await resolveContext(call, shell);
    await syncJournal(shell, context.cluster.name);
    const folder = clusterFolder(shell.home, context.cluster.name);
    const journal = await readJournal(folder.journal);
    if (journal !== null && journal.provider !== "local") {
      await (await import("./on-machines.ts")).recoverOnMachines(call, shell, context, folder);
      await syncJournal(shell, context.cluster.name);
      return exit.done;
    }
    if (journal === null && node === undefined) throw usage(`this computer does not manage ${context.cluster.name}`, attachHint);
  }
  if (node === undefined) throw usage("--from-member is required", "for example: aether cluster recover --from-member n2");
  if (call.text("login") !== undefined) throw usage("--login is for a cluster on machines", "leave it out");
  // The recovered member runs on this computer.
  const unfinished = await findUnfinished(call, shell, node);
  const { next } = unfinished === null ? await begin(call, shell, node) : await resume(unfinished);
  await noteInheritedAgents(shell, next.name);
  return exit.done;
};

/** A recovery of this node, or from this folder, that was decided and not finished. */
async function findUnfinished(call: Invocation, shell: Shell, node: string): Promise<DecidedRecovery | null> {
  const given = call.text("data-dir");
  const names =
    given === undefined
      ? [(await resolveContext(call, shell)).cluster.name]
      : await readdir(clustersFolder(shell.home)).catch(() => []);
  for (const name of names) {
    const journal = await readRecoverJournal(clusterFolder(shell.home, name));
    if (journal === null || (given !== undefined && journal.source !== resolve(given))) continue;
    const folder = clusterFolder(shell.home, name, journal.next.settings.dataDir);
    if (journal.node === node) return { call, shell, folder, decided: journal };
    const message = `a recovery of ${name} from ${journal.node} was begun and not finished`;
    throw new Failure(exit.rejected, message, `finish it: aether cluster recover --from-member ${journal.node}`);
  }
  return null;
}

async function begin(call: Invocation, shell: Shell, node: string): Promise<RecoverJournal> {
  const progress = follow(shell);
  const disk = await findDisk(call, shell, node);
  return withClusterLock(disk.folder, "cluster recover", async () => {
    // The old members are looked for twice: now as the journal has them, and below as the disk has them. A doubt is a member that may run
    // and cannot be asked; the user settles each one once, by declaring it lost.
    const settled = disk.journal === null ? [] : (await refuseIfAlive(disk, journalMembers(disk.journal), node)).doubts;
    await settleDoubts(call, shell, disk.cluster, settled);
    progress.inform(`reading the disk of ${node}`);
    const clusterId = randomBytes(16).toString("hex");
    const prepared = await recoverable(recoveryRequest(disk, clusterId, shell));
    progress.end();
    try {
      checkNode(prepared.report, node);
      const { answers, doubts } = await refuseIfAlive(disk, reportedMembers(prepared.report, disk.journal), node);
      refuseStaleDisk(prepared.report, answers);
      const disksHere = await disksBeside(disk, prepared.report);
      printReport(call, shell, prepared.report, { answers, disksHere, isForeign: disk.journal === null });
      const newDoubts = doubts.filter(({ name }) => !settled.some((one) => one.name === name));
      await settleDoubts(call, shell, disk.cluster, newDoubts);
      const { name } = prepared.report.cluster;
      await confirmByName(
        shell,
        `this ends the cluster ${name} as it was, for good, and begins another one`,
        name,
        call.switched("yes"),
      );
      const decided = planRecovery(disk, node, prepared.report);
      await writeRecoverJournal(disk.folder, decided);
      await carryOn({ call, shell, folder: disk.folder, decided }, prepared);
      return decided;
    } catch (error) {
      await prepared.discard();
      throw error;
    }
  });
}

const recoveryRequest = (disk: Pick<FoundDisk, "source" | "target" | "address">, clusterId: string, shell: Shell) => {
  const { source, target, address } = disk;
  return { source, target, clusterId, address, actor: { name: ownName(shell.env), role: "operator" }, now: Date.now() } as const;
};

function checkNode(report: FolderReport, node: string): void {
  if (report.node === node) return;
  throw usage(`that is the disk of ${report.node}, not of ${node}`, `say so if you mean it: --from-member ${report.node}`);
}

function journalMembers({ identity }: Journal): OldMembers {
  const members = identity?.nodes ?? [];
  return { clusterId: identity?.clusterId ?? "", quorums: [members.map(({ member }) => member)], asOf: 0, members };
}

/** As the disk itself has them, and wherever else this computer knows them to be. */
function reportedMembers(r: FolderReport, journal: Journal | null): OldMembers {
  const members = [...r.others, ...(journal?.identity?.nodes ?? []).filter(({ name }) => name !== r.node)];
  const quorums = [r.voters, r.outgoing].filter((voters) => voters.length > 0);
  return { clusterId: r.cluster.old, quorums, asOf: r.upTo, members };
}

/** Refuses if the old cluster is seen to live. `node` itself is left out of the doubts: its folder's lock tells whether it runs. */
async function refuseIfAlive(disk: FoundDisk, old: OldMembers, node: string): Promise<Observations> {
  const processOf = disk.journal === null ? () => Promise.resolve(null) : localProcesses(disk.cluster, disk.folder);
  const { answers, doubts } = await observeOldMembers(old, disk.context, processOf);
  refuseLiving(old, answers, disk.cluster);
  return { answers, doubts: doubts.filter(({ name }) => name !== node) };
}

/** The recovery's journal, which holds the new cluster's journal as `next`. The one node is its own seed: it joins nobody. */
function planRecovery(disk: FoundDisk, node: string, report: FolderReport): RecoverJournal {
  const { cluster, journal, settings, configuration, source, target } = disk;
  const self = { name: node, member: report.member.id, address: report.address };
  const others = (journal?.identity?.nodes ?? []).map(({ name }) => name).filter((name) => name !== node);
  const next: Journal = {
    format: 1,
    name: cluster,
    provider: "local",
    state: "ready",
    createdAt: journal?.createdAt ?? Date.now(),
    configuration,
    settings,
    identity: { clusterId: report.cluster.id, nodes: [{ ...self, seeds: [self] }] },
    formed: true,
    step: { number: 12, name: "verify readiness", state: "done", at: Date.now() },
  };
  return { format: 1, node, source, target, oldClusterId: report.cluster.old, others, next };
}

/** Resumes an interrupted recovery. The user confirmed it in the first run, and is not asked again. */
async function resume(recovery: DecidedRecovery): Promise<RecoverJournal> {
  const { shell, folder, decided } = recovery;
  shell.err(`going on with the recovery of ${decided.next.name} from ${decided.node} that was begun before\n`);
  await withClusterLock(folder, "cluster recover", () => carryOn(recovery, null));
  return decided;
}

/** Runs the steps that follow the decision. `prepared` is null when an interrupted run is resumed. */
function carryOn(recovery: DecidedRecovery, prepared: PreparedRecovery | null): Promise<void> {
  const { source, target, next } = recovery.decided;
  const { identity } = next;
  if (identity === null) throw new Error("a recovered cluster has an identity");
  const place = async () => {
    // A resumed run first finishes a move that the interrupted run began. If there was none, it prepares the folder again.
    const done = prepared === null ? await finishMoving(target, identity.clusterId) : null;
    if (done !== null) return done;
    const address = identity.nodes[0]?.address ?? null;
    const parts =
      prepared ?? (await recoverable(recoveryRequest({ source, target, address }, identity.clusterId, recovery.shell)));
    return { report: parts.report, retired: await parts.commit() };
  };
  return completeRecovery(recovery, localSurvivor(recovery, place));
}

async function finishMoving(target: string, clusterId: string) {
  try {
    return await finishRecovery(target, clusterId);
  } catch (error) {
    if (!(error instanceof FolderBusy)) throw error;
    throw new Failure(exit.rejected, `another process has ${target} open`, "end it, then run this again");
  }
}

/**
 * `aether cluster recover` for a cluster on own hosts or in a cloud, up to its decision:
 * 1. It refuses while the old cluster is seen to live.
 * 2. The survivor reports what its disk has.
 * 3. The operator confirms the report, and what becomes of the other members.
 * 4. The other members are ended. A run that is interrupted up to here begins again, and finds them ended.
 * 5. The decision is written down. From here on every run goes on with finish.ts.
 */
import { randomBytes } from "node:crypto";
import { recoveriesMax } from "@aether/core/internal/cluster/cluster/state";
import { loginPattern } from "@aether/core/internal/config/hosts-section";
import type { FolderReport } from "@aether/node/internal/cluster/recovery/recover-folder";
import type { Context } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { readJournal, type Journal, type JournalNode } from "../../base/home/journal.ts";
import {
  readRecoverJournal,
  refuseHalfRecovered,
  writeRecoverJournal,
  type RecoverJournal,
} from "../../base/home/recover-journal.ts";
import { ownName } from "../../base/pki/person.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { completeRecovery } from "./finish.ts";
import { machineSurvivor, openClusterAuthority } from "./machine-survivor.ts";
import { declaredLost, settleDoubts } from "./lost-members.ts";
import { openMemberMachines, openVendor, requireSurvivor, runRecovery, type MemberMachine } from "./member-machines.ts";
import { observeOldMembers, refuseLiving, refuseStaleDisk, type Seen } from "./old-members.ts";
import { describeTreatment, endOtherMembers, listDoubts, planOtherMembers, type OtherMember } from "./other-members.ts";
import { surelyLost, printReport, volumeNameIn } from "./report-text.ts";

interface Undecided {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly context: Context;
  readonly folder: ClusterFolder;
  readonly journal: Journal;
  readonly machines: readonly MemberMachine[];
}

export async function recoverOnMachines(call: Invocation, shell: Shell, context: Context, folder: ClusterFolder): Promise<void> {
  const login = call.text("login");
  if (login !== undefined && !loginPattern.test(login))
    throw usage("--login takes [USER@]ADDRESS", "for example --login root@192.0.2.13");
  await withClusterLock(folder, "cluster recover", async () => {
    const { name } = context.cluster;
    const journal = await readJournal(folder.journal);
    if (journal?.state !== "ready")
      throw new Failure(exit.rejected, `${name} is being made or destroyed`, "finish that command instead");
    const begun = await readRecoverJournal(folder);
    const fromMember = call.text("from-member");
    if (begun !== null && fromMember !== undefined && fromMember !== begun.node) await refuseHalfRecovered(folder, name);
    if (begun !== null) shell.err(`going on with the recovery of ${name} from ${begun.node} that was begun before\n`);
    // Without the right secret the operator would be locked out of the recovered cluster.
    await openClusterAuthority(journal, folder, shell);
    const { machines, close } = await openMemberMachines(journal, folder, shell);
    try {
      const decided = begun ?? (await decide({ call, shell, context, folder, journal, machines }));
      const recovery = { call, shell, folder, decided };
      await completeRecovery(recovery, machineSurvivor(recovery, requireSurvivor(machines, decided.node, login, shell)));
    } finally {
      await close();
    }
  });
}

async function decide(undecided: Undecided): Promise<RecoverJournal> {
  const { call, shell, context, folder, journal, machines } = undecided;
  const oldClusterId = context.cluster.id;
  const answers = await refuseIfAlive(undecided);
  const node = call.text("from-member") ?? chooseSurvivor(machines, answers, declaredLost(call));
  const survivor = requireSurvivor(machines, node, call.text("login"), shell);
  const answering = answers.map((answer) => answer.node);
  // The inspection restarts the survivor. If nobody answers, the cluster may be well, and only out of this computer's reach.
  if (answers.length === 0) {
    const silent = machines.filter((one) => one.node !== node).map((one) => ({ name: one.node, why: "does not answer" }));
    await settleDoubts(call, shell, journal.name, silent);
  }
  const progress = follow(shell);
  progress.inform(`reading the disk of ${node}`);
  const clusterId = randomBytes(16).toString("hex");
  const { report } = await runRecovery(survivor, {
    action: "inspect",
    node,
    oldClusterId,
    clusterId,
    actor: ownName(shell.env),
    lost: [],
  });
  refuseStaleDisk(report, answers);
  const inventory = requireInventory(report);
  progress.inform("looking for the other members' machines");
  const vendor = await openVendor(journal, folder, shell, survivor);
  const old = { clusterId: oldClusterId, survivor: node, inventory, machines, answering, vendor };
  const others = await planOtherMembers(old, progress.inform);
  progress.end();
  printPlan(undecided, report, others, answers);
  await settleDoubts(call, shell, journal.name, listDoubts(others));
  await confirm(undecided, others, report);
  // Members may have come back while the operator was reading.
  await refuseIfAlive(undecided);
  const lost = await endOtherMembers(old, others, progress.inform);
  progress.end();
  const identity = { clusterId, nodes: [describeSurvivor(journal, survivor, report)] };
  const next = { ...journal, ownerId: journal.ownerId ?? oldClusterId, identity };
  const names = others.map((other) => other.node);
  const decided: RecoverJournal = { format: 1, node, source: "", target: "", oldClusterId, others: names, lost, next };
  await writeRecoverJournal(folder, decided);
  return decided;
}

/** Resolves with the members that answer. Their own answers say who votes, because the journal may be older than the membership. */
async function refuseIfAlive({ context, machines }: Undecided): Promise<readonly Seen[]> {
  const members = machines.map(({ node, dial }) => ({ name: node, member: 0, address: dial }));
  const old = { clusterId: context.cluster.id, quorums: [], asOf: 0, members };
  const { answers } = await observeOldMembers(old, context, () => Promise.resolve(null));
  refuseLiving(old, answers, context.cluster.name);
  return answers;
}

/**
 * Of the members that are not declared lost, the only one that answers, or else the only one with a machine. Among several the operator
 * chooses whose volumes go on.
 */
function chooseSurvivor(machines: readonly MemberMachine[], answers: readonly Seen[], lost: readonly string[]): string {
  const candidates = machines.map(({ node }) => node).filter((node) => !lost.includes(node));
  const answering = candidates.filter((node) => answers.some((answer) => answer.node === node));
  const names = answering.length > 0 ? answering : candidates;
  const [first] = names;
  if (first === undefined) throw new Failure(exit.notFound, "no machine of a member is left", "see: aether cluster status");
  if (names.length === 1) return first;
  throw usage(`the cluster could go on from ${names.join(" or ")}`, "choose one: --from-member NODE");
}

function requireInventory({ inventory }: FolderReport): NonNullable<FolderReport["inventory"]> {
  if (inventory === undefined) throw new Error("a recovery in place reports the members' machines");
  // One more would push the first id out of the cluster's row, and the leader knows its machines by that id.
  if (inventory.recoveries < recoveriesMax) return inventory;
  const hint = "make a new cluster from its state: aether backup download FOLDER";
  throw new Failure(
    exit.rejected,
    `a cluster can be recovered on its machines ${recoveriesMax} times, and this one has been`,
    hint,
  );
}

function printPlan(
  { call, shell, journal }: Undecided,
  report: FolderReport,
  others: readonly OtherMember[],
  answers: readonly Seen[],
): void {
  const lines = others.flatMap((other) => [
    `${other.node} ${describeTreatment(other)}`,
    ...other.volumes.map((volume) => `  volume ${volumeNameIn(report, volume)} was on it, and will wait for a restore`),
  ]);
  for (const agent of report.inventory?.unfinished ?? [])
    lines.push(`${agent} has not joined yet: its machine is deleted and made again`);
  if (journal.cloud !== undefined)
    lines.push(`the cluster then orders machines until it has ${report.inventory?.size} members again`);
  printReport(call, shell, report, { answers, disksHere: [], isForeign: false }, lines);
}

/** `--yes` names no volume, so it does not agree to the deletion of one. */
async function confirm(
  { call, shell, journal: { name } }: Undecided,
  others: readonly OtherMember[],
  report: FolderReport,
): Promise<void> {
  // Entries that the survivor lacks may have put further volumes on a machine.
  const doubtful = others.find((other) => other.action === "delete" && (other.isDoubtful || surelyLost(report) !== null));
  if (doubtful !== undefined && !shell.inIsTerminal) {
    const message = `the machine of ${doubtful.node} runs, or may have data that ${report.node} does not know of; --yes does not delete it`;
    throw new Failure(
      exit.rejected,
      message,
      "to keep it: aether cluster start; to give it up, run this on a terminal, or delete it at the vendor",
    );
  }
  const doomed = others.flatMap(({ action, volumes }) => (action === "delete" ? volumes : []));
  const names = doomed.map((id) => volumeNameIn(report, id));
  const isConfirmed = doomed.every((id) =>
    confirmedVolumes(call).some((typed) => typed === id || typed === volumeNameIn(report, id)),
  );
  const deletes = doomed.length === 0 ? "" : `deletes the data of ${names.join(", ")}, `;
  const what = `this ${deletes}ends the cluster ${name} as it was, for good, and begins another one`;
  if (!isConfirmed && !shell.inIsTerminal)
    throw new Failure(
      exit.rejected,
      what,
      `to keep the data: aether cluster start; to give it up, add --confirm-volume ${names.join(",")}`,
    );
  await confirmByName(shell, what, name, call.switched("yes") && isConfirmed && doubtful === undefined);
}

/** The survivor for the new journal. The log's attempt, zone and size of a cloud machine are filled in once the cluster answers. */
function describeSurvivor(journal: Journal, { node, instance, dial }: MemberMachine, report: FolderReport): JournalNode {
  const before = journal.identity?.nodes.find(({ name }) => name === node);
  const self = { name: node, member: report.member.id, address: report.address };
  const machine = instance && { attempt: 1, zone: "", size: "", ...before?.machine, instance: instance.id, dial };
  return { ...before, ...self, seeds: [self], ...(machine && { machine }) };
}

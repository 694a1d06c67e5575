/** `aether cluster upgrade`: chooses the release, shows the plan, and records beginning and end in the log. */
import type { Command } from "@aether/core/internal/kernel/command";
import { CompleteUpgrade, RecordMemberUpgraded, StartUpgrade, StopUpgrade } from "@aether/core/internal/cluster/upgrade/commands";
import { randomUUID } from "node:crypto";
import { UpgradeStarted } from "@aether/core/internal/cluster/upgrade/events";
import { type AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import type { UpgradeRow } from "@aether/core/internal/cluster/upgrade/state";
import { firstReleaseId, trialMs, versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import { clientOf } from "../../base/context/api.ts";
import { viewCluster, type ClusterView, type MemberView } from "../../base/members/members.ts";
import { readUpgrade, releaseName, renderUpgrade, runningId, upgradeStatus } from "../cluster/versions.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { refuseWithoutSpare } from "../../base/members/restart-members.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { follow, type Follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { findAgentSteps, renderAgentSteps, renderLeftAgents, upgradeAgents } from "./agents.ts";
import { Bundles, type Bundle } from "./bundles.ts";
import { finalize } from "./finalize.ts";
import { finishRestarts, onThisComputer, withLocalLock } from "./first-release-local.ts";
import { overSsh } from "./first-release-ssh.ts";
import { membersToUpgrade, misfits, releaseBefore } from "./plan.ts";
import { roll } from "./roll.ts";
import { overApi, type Route } from "./route.ts";
import { awayIn, awaitMembers } from "./await-members.ts";

interface Upgrading {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly connection: Connection;
  readonly progress: Follow;
  readonly report: (text: string) => void;
  readonly view: ClusterView;
  /** The newest upgrade in the log. */
  readonly row: UpgradeRow | null;
  readonly withinMs: number;
}

interface Target {
  readonly to: AetherRelease;
  readonly bundles: readonly Bundle[];
  readonly back: boolean;
}

export const run: Run = async (call, shell) => {
  const withinMs = call.duration("timeout") ?? 120_000;
  if (withinMs < trialMs.min || withinMs > trialMs.max) throw usage("--timeout is from 5s to 24h", "for example --timeout 5m");
  if (call.switched("finalize") && (call.switched("back") || call.texts("to").length > 0))
    throw usage("--finalize is a step of its own", "upgrade first, check the cluster, then: aether cluster upgrade --finalize");
  const connection = await connect(call, shell);
  const progress = follow(shell);
  const report = (text: string): void => progress.say(text);
  try {
    const resume = call.switched("dry-run") ? undefined : (seen: ClusterView) => finishRestarts(shell.home, seen);
    const view = await awaitMembers(connection, shell.home, report, resume);
    progress.end();
    if (call.switched("finalize")) await finalize(call, shell, connection, view);
    else
      await upgrade({
        call,
        shell,
        connection,
        progress,
        report,
        view,
        row: await readUpgrade(connection.api, "linearizable"),
        withinMs,
      });
    return exit.done;
  } finally {
    progress.end();
    connection.close();
  }
};

async function upgrade(u: Upgrading): Promise<void> {
  const { call, shell, view } = u;
  const target = await chooseTarget(u);
  const { to, back, bundles } = target;
  const members = membersToUpgrade(view, to.id);
  const warnings = await checkMembers(u, members, back);
  const forAgents = { ...u, featureLevel: view.featureLevel ?? 1, release: to.id, bundles, back, user: call.text("login") };
  const agentSteps = await findAgentSteps(forAgents);
  u.progress.end();
  const dryRun = call.switched("dry-run");
  const steps = members.map((member) => ({ node: member.name, from: runningId(member) }));
  const names = [...agentSteps.reinstalled.map(({ node }) => node), ...agentSteps.ordered].map(({ name }) => name);
  const agents = { nodes: names, left: agentSteps.left, operation: null };
  const plan = { cluster: view.name, to: to.id, version: to.version, back, dryRun, steps, warnings, agents };
  if (call.output !== "json")
    shell.out((members.length > 0 ? renderPlan(u, members, to, warnings) : "") + renderAgentSteps(agentSteps));
  const counts = [members.length > 0 && counted(members.length, "member"), names.length > 0 && counted(names.length, "agent")];
  const what = `${counts.filter(Boolean).join(" and ")} of ${view.name}`;
  const hasWork = members.length + names.length > 0;
  const already = `${view.name} runs ${to.version} already`;
  if (dryRun) {
    const words = hasWork ? `dry run: ${what} would restart, in this order` : already;
    return printResult(call, shell, plan, `${words}\n${renderLeftAgents(agents.left)}`.trimEnd());
  }
  const pace = names.length === 0 ? "one at a time" : "and no workload";
  if (hasWork) await confirm(shell, `this restarts ${what}, ${pace}`, call.switched("yes") || !shell.inIsTerminal);
  await withLocalLock(shell.home, view, () => untilInterrupted(shell, () => upgradeMembers(u, target, members.length > 0)));
  // Agents come after the members, also with --back: members must not have to wait for an agent, and they can serve newer agents.
  const outcome = await untilInterrupted(shell, () => upgradeAgents(forAgents));
  u.progress.end();
  const after = await viewCluster(u.connection, shell.home);
  const status = upgradeStatus(after, null);
  printResult(
    call,
    shell,
    { ...plan, agents: { ...agents, ...outcome }, featureLevel: after.featureLevel, upgrade: status },
    `${hasWork ? `${view.name} runs ${to.version}` : already}\n${renderUpgrade(status)}${renderLeftAgents(outcome.left)}`.trimEnd(),
  );
}

/** The release of `--to`; else that of an unfinished upgrade; else, with `--back`, the one before; else this command's own. */
async function chooseTarget({ call, shell, connection, report, view, row }: Upgrading): Promise<Target> {
  const source = new Bundles(connection, shell.env, report);
  const named = call.texts("to");
  const resumed = named.length === 0 && !call.switched("back") && row?.state === "running" ? row : null;
  const back = resumed?.back ?? call.switched("back");
  const bundles: Bundle[] = [];
  for (const text of named) bundles.push(...(await source.named(text, view.members)));
  if (named.length === 0) {
    const id = resumed?.to ?? (back ? releaseBefore(view, row) : undefined);
    if (id === null) {
      const hint = "name the bundle of an older version: aether cluster upgrade --back --to FILE";
      throw new Failure(exit.rejected, `no member of ${view.name} has a version to go back to`, hint);
    }
    bundles.push(...(id === undefined ? [source.own()] : source.ofVersion(id, view.members)));
  }
  const [to, ...others] = bundles.map(({ release }) => release);
  if (to === undefined) throw new Error("every way above gives a bundle");
  const [misfit] = misfits(view, [to, ...others], back);
  if (misfit !== undefined) throw new Failure(exit.rejected, misfit.message, misfit.hint);
  return { to, bundles, back };
}

/** Fails where the upgrade cannot begin. Resolves with what a person should know first. */
async function checkMembers(u: Upgrading, members: readonly MemberView[], back: boolean): Promise<readonly string[]> {
  const { view } = u;
  const away = awayIn(view);
  if (away.length > 0 && !back) {
    const hint = "bring it back with aether cluster start, or take it out with aether node shutdown NODE";
    throw new Failure(exit.notReady, `an upgrade needs every member, and there is no answer from ${away.join(", ")}`, hint);
  }
  if (view.digests.equal === false && !back)
    throw new Failure(
      exit.rejected,
      `the members' states differ at index ${view.digests.index}`,
      "aether cluster status tells more",
    );
  const warnings = away.map((name) => `${name} does not answer and keeps its version: run this again when it is back`);
  if (members.length === 0) return warnings;
  if (away.length > 0) await refuseWithoutSpare({ connection: u.connection, home: u.shell.home });
  if (view.quorum.voters < 3)
    warnings.push(`with ${counted(view.quorum.voters, "voter")} the cluster pauses during each restart`);
  for (const member of members) warnings.push(...(await (await routeTo(u, member)).check()));
  if (members.some(({ version, machine }) => version === firstReleaseId && machine !== undefined))
    warnings.push(
      `machines of ${firstReleaseId} cannot join afterwards: after --finalize, apply a bundle_url or image of the new version`,
    );
  return warnings;
}

/** A member that reports no `release` runs 0.1.0, which cannot be upgraded over the API. */
async function routeTo({ call, shell, connection, view }: Upgrading, member: MemberView): Promise<Route> {
  if (member.release !== undefined) return overApi(connection.member(member.address ?? ""), member);
  const isLocal = member.machine === undefined && member.host === undefined;
  return isLocal ? onThisComputer(shell.home, view.name, member) : overSsh(shell.env, call.text("login"), member);
}

async function upgradeMembers(u: Upgrading, { to, bundles, back }: Target, hasWork: boolean): Promise<void> {
  const { connection, shell, view, row, report, withinMs } = u;
  // Nothing goes into the log below the feature level that has these events, or when there is neither work nor an unfinished upgrade.
  const isRecorded = (view.featureLevel ?? 1) >= UpgradeStarted.level && (hasWork || (row !== null && row.state !== "completed"));
  const record = async (command: () => Command): Promise<void> => {
    if (isRecorded) await clientOf(connection.api).cluster.command({ body: command(), idempotencyKey: randomUUID() });
  };
  const onUpgraded = async (node: string, from: string): Promise<void> => {
    await record(() => RecordMemberUpgraded.of(view.name, { to: to.id, node, from }));
    u.progress.end();
    shell.err(`${node} runs ${to.version}: caught up, state equal\n`);
  };
  await record(() => StartUpgrade.of(view.name, { to: to.id, back }));
  try {
    const order = { bundles, trial: { id: to.id, withinMs, back }, without: awayIn(view) };
    await roll({ ...order, connection, home: shell.home, routeTo: (member) => routeTo(u, member), say: report, onUpgraded });
  } catch (error) {
    // A timeout does not stop the upgrade in the log: the next run of the command continues it.
    if (error instanceof Failure && error.code !== exit.notReady)
      await record(() => StopUpgrade.of(view.name, { to: to.id, why: error.message })).catch(() => undefined);
    throw error;
  }
  // Also record the members that were upgraded while this command was interrupted, or by a command in another terminal.
  const wasRunning = row?.state === "running" && row.to === to.id;
  for (const member of view.members) {
    const fromInEarlierRun = wasRunning ? (member.release?.previous ?? null) : null;
    const from = runningId(member) === to.id ? fromInEarlierRun : runningId(member);
    if (from !== null) await record(() => RecordMemberUpgraded.of(view.name, { to: to.id, node: member.name, from }));
  }
  await record(() => CompleteUpgrade.of(view.name, { to: to.id }));
}

function renderPlan(
  { view, shell }: Upgrading,
  members: readonly MemberView[],
  to: AetherRelease,
  warnings: readonly string[],
): string {
  const from = (id: string): string => (versionOf(id) === to.version ? id : releaseName(id, view.members));
  const columns: readonly Column<MemberView>[] = [
    { title: "NODE", cell: ({ name }) => name },
    { title: "ROLE", cell: ({ role }) => role },
    { title: "FROM", cell: (member) => from(runningId(member) ?? "") },
    { title: "TO", cell: () => releaseName(to.id, view.members) },
  ];
  return (
    renderTable(columns, members, false, shell.columns) +
    warnings.map((one) => `${shell.paint("yellow", "warning:")} ${one}\n`).join("")
  );
}

/**
 * `aether cluster upgrade`: chooses the release, shows the plan, and records the upgrade's beginning and end in the log.
 *
 * The command keeps no state of its own. It reads the cluster and does what is left, so a second run continues an interrupted one.
 * 1. Check the flags, and wait briefly for all members. `--finalize` leaves here, and only raises the feature level.
 * 2. Choose the release (`chooseTarget`).
 * 3. Check that the members can be upgraded, and print the plan (`planUpgrade`). `--dry-run` ends here, so it fails where a real run would.
 * 4. Ask for confirmation, if something will restart. Install the library that the new Node needs on the machines of an old release.
 * 5. Upgrade the members, one at a time (`upgradeMembers`). The agents stage the release meanwhile. A failure ends the command,
 *    and restarts no agent.
 * 6. Wait until a cluster that was below the floor has raised its level, and upgrade the agents.
 * 7. In a cloud, give the identity that Aether has created the permissions of this release.
 *
 * See docs/internals/cluster.md.
 */
import type { Command } from "@aether/core/internal/kernel/command";
import { CompleteUpgrade, RecordMemberUpgraded, StartUpgrade, StopUpgrade } from "@aether/core/internal/cluster/upgrade/commands";
import { randomUUID } from "node:crypto";
import { type AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import type { UpgradeRow } from "@aether/core/internal/cluster/upgrade/state";
import { trialMs, versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf } from "../../base/context/api.ts";
import { viewCluster, type ClusterView, type MemberView } from "../../base/members/members.ts";
import { readUpgrade, releaseName, renderUpgrade, runningId, upgradeStatus } from "../cluster/versions.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { refuseWithoutSpare } from "../../base/members/spare-member.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { follow, type Follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import {
  cancelStaging,
  findAgentSteps,
  renderAgentSteps,
  renderLeftAgents,
  stageAgents,
  upgradeAgents,
  uploadAhead,
  type AgentSteps,
  type AgentUpgrade,
} from "./agents.ts";
import { Bundles, type Bundle } from "./bundles.ts";
import { readChangedDefaults, renderChangedDefaults, type ChangedDefault } from "./changed-defaults.ts";
import { renewIdentity } from "./identity.ts";
import { finalize } from "./finalize.ts";
import { membersToUpgrade, misfits, releaseBefore } from "./plan.ts";
import { roll } from "./roll.ts";
import { awayIn, awaitMembers } from "./await-members.ts";
import {
  explainMissingLibrary,
  installLibrary,
  listLackingNodes,
  planLibrary,
  renderLibraryPlan,
  type LibraryPlan,
} from "../old-data/node-library.ts";
import { warnOfUpgradeToFloor, isAboutToRaise, requireNoOldAttempt, requireUpgradeRoutes } from "../old-data/old-cluster.ts";
import { syncJournal } from "../journal/sync.ts";

/** The surroundings of one run of the command. */
interface Upgrading {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly connection: Connection;
  readonly progress: Follow;
  readonly report: (text: string) => void;
  /** The cluster as it was before this run changed anything. */
  readonly view: ClusterView;
  /** The newest upgrade in the log when this run began. Null if there was none. */
  readonly lastUpgrade: UpgradeRow | null;
  /** --timeout: how long a member or an agent may be on trial before it goes back. */
  readonly withinMs: number;
}

interface Target {
  readonly release: AetherRelease;
  /** One bundle of the release for each platform. */
  readonly bundles: readonly Bundle[];
  /** The release may be older than the running one, and the cluster need not be healthy. */
  readonly back: boolean;
}

interface Plan {
  readonly target: Target;
  /** The members that answer and run another release, in the order of their restarts: the leader is last. */
  readonly members: readonly MemberView[];
  readonly warnings: readonly string[];
  readonly changedDefaults: readonly ChangedDefault[];
  readonly agentUpgrade: AgentUpgrade;
  readonly agentSteps: AgentSteps;
  /** The names of the agents that will restart. */
  readonly agentNames: readonly string[];
  readonly library: LibraryPlan;
}

/** Commits a command about the upgrade, or does nothing if this upgrade is not recorded. The command is built only if it is needed. */
type Recorder = (makeCommand: () => Command) => Promise<void>;

const trialMsDefault = 120_000;

export const run: Run = async (call, shell) => {
  const withinMs = call.duration("timeout") ?? trialMsDefault;
  if (withinMs < trialMs.min || withinMs > trialMs.max) throw usage("--timeout is from 5s to 24h", "for example --timeout 5m");
  if (call.switched("finalize") && (call.switched("back") || call.texts("to").length > 0))
    throw usage("--finalize is a step of its own", "upgrade first, check the cluster, then: aether cluster upgrade --finalize");
  const connection = await connect(call, shell);
  const progress = follow(shell);
  const report = (text: string): void => progress.inform(text);
  try {
    if (!call.switched("dry-run")) await syncJournal(shell, connection.context.cluster.name);
    // The wait lasts up to 10 s. It then fails without a leader, and otherwise goes on even if members are missing.
    const view = await awaitMembers(connection, shell.home, report);
    progress.end();
    if (call.switched("finalize")) {
      await finalize(call, shell, connection, view);
      return exit.done;
    }
    const lastUpgrade = await readUpgrade(connection.api, "linearizable");
    await upgrade({ call, shell, connection, progress, report, view, lastUpgrade, withinMs }).catch(explainMissingLibrary);
    return exit.done;
  } finally {
    progress.end();
    connection.close();
  }
};

async function upgrade(upgrading: Upgrading): Promise<void> {
  const { call, shell, connection, progress, view } = upgrading;
  const plan = await planUpgrade(upgrading, await chooseTarget(upgrading));
  progress.end();
  const steps = renderMemberSteps(upgrading, plan) + renderAgentSteps(plan.agentSteps) + renderLibraryPlan(plan.library);
  if (call.output !== "json") shell.out(steps + renderChangedDefaults(plan.changedDefaults));
  if (call.switched("dry-run")) return printDryRun(upgrading, plan);
  if (restartsAnything(plan)) await confirmRestarts(upgrading, plan);
  await fetchForeignBundles(plan);
  await installLibrary(view.name, shell, plan.library);

  // Ctrl-C ends the process at once and records nothing, so the upgrade stays running in the log.
  await untilInterrupted(shell, () => upgradeMembers(upgrading, plan));
  if (isBelowFloor(view.featureLevel)) await untilInterrupted(shell, () => awaitEndOfPause(upgrading));
  // Agents come after the members, also with --back: members must not have to wait for an agent, and they can serve newer agents.
  const agentOutcome = await untilInterrupted(shell, () => upgradeAgents(plan.agentUpgrade));
  progress.end();
  if (!plan.target.back) await renewIdentity(connection.api, shell);
  printOutcome(upgrading, plan, agentOutcome, await viewCluster(connection, shell.home));
}

// Choosing the release

/**
 * The first of these that applies gives the release:
 * 1. `--to` names it.
 * 2. `--back` takes the release before the present one.
 * 3. An upgrade that is still running in the log is continued, in its own direction. A stopped upgrade is not continued.
 * 4. This command's own release is taken.
 */
async function chooseTarget(upgrading: Upgrading): Promise<Target> {
  const { bundles, back } = await findBundles(upgrading);
  const [release, ...otherReleases] = bundles.map((bundle) => bundle.release);
  if (release === undefined) throw new Error("every way above gives a bundle");
  // Bundles do not fit if they are of two releases, cannot run the cluster's feature level, lack a member's platform, or are older than a
  // member's version without `back`.
  const [misfit] = misfits(upgrading.view, [release, ...otherReleases], back);
  if (misfit !== undefined) throw new Failure(exit.rejected, misfit.message, misfit.hint);
  return { release, bundles, back };
}

/** `ofVersion` finds a release in this command's installation or at a member, and fails with "not found" if neither has it. */
async function findBundles(upgrading: Upgrading): Promise<Pick<Target, "bundles" | "back">> {
  const { call, shell, connection, report, view, lastUpgrade } = upgrading;
  const source = new Bundles(connection, shell.env, report);
  const names = call.texts("to");
  const back = call.switched("back");
  if (names.length > 0) {
    const bundles: Bundle[] = [];
    for (const name of names) bundles.push(...(await source.named(name, view.members)));
    return { bundles, back };
  }
  if (back) return { bundles: source.ofVersion(releaseToGoBackTo(upgrading), view.members), back };
  if (lastUpgrade?.state === "running")
    return { bundles: source.ofVersion(lastUpgrade.to, view.members), back: lastUpgrade.back };
  return { bundles: source.own(), back };
}

/** With mixed versions the way back leads to the earlier one, otherwise to what all ran before. A second --back goes no step further. */
function releaseToGoBackTo({ view, lastUpgrade }: Upgrading): string {
  const releaseId = releaseBefore(view, lastUpgrade);
  if (releaseId !== null) return releaseId;
  const hint = "name the bundle of an older version: aether cluster upgrade --back --to FILE";
  throw new Failure(exit.rejected, `no member of ${view.name} has a version to go back to`, hint);
}

// Planning, which changes nothing

async function planUpgrade(upgrading: Upgrading, target: Target): Promise<Plan> {
  const { shell, connection, progress, view, withinMs } = upgrading;
  const { release, bundles, back } = target;
  const members = membersToUpgrade(view, release.id);
  // The way back is the remedy for a release that has made the cluster unhealthy, so it needs no healthy cluster.
  if (!back) requireHealthyCluster(view);
  const warnings = await checkRestarts(upgrading, members, back);
  if (members.length > 0 && !back) await requireNoOldAttempt(connection.api, view, release.version);
  const agentUpgrade: AgentUpgrade = {
    shell,
    connection,
    progress,
    featureLevel: view.featureLevel ?? 1,
    release: release.id,
    bundles,
    back,
    withinMs,
    uploaded: new Map(),
  };
  const agentSteps = await findAgentSteps(agentUpgrade);
  const agentNames = agentSteps.ordered.map(({ name }) => name);
  const changedDefaults =
    members.length === 0 ? [] : await readChangedDefaults(connection.api, agentUpgrade.featureLevel, release.levels.newest);
  const agents = agentSteps.ordered.map(({ name, agent }) => ({
    name,
    version: agent?.version ?? null,
    address: agent?.address ?? null,
  }));
  const library = await planLibrary(view.name, shell, listLackingNodes([...members, ...agents], release.version));
  return { target, members, warnings, changedDefaults, agentUpgrade, agentSteps, agentNames, library };
}

/** Every member must answer, even one that runs the release already. States that could not be compared are no obstacle. */
function requireHealthyCluster(view: ClusterView): void {
  const silentNames = awayIn(view);
  if (silentNames.length > 0) {
    const message = `an upgrade needs every member, and there is no answer from ${silentNames.join(", ")}`;
    const hint = "bring it back with aether cluster start, or take it out with aether node shutdown NODE";
    throw new Failure(exit.notReady, message, hint);
  }
  if (view.digests.equal === false) {
    const message = `the members' states differ at index ${view.digests.index}`;
    throw new Failure(exit.rejected, message, "aether cluster status tells more");
  }
}

/** Fails if `members` cannot be restarted. Otherwise resolves with the warnings that a person should read first. */
async function checkRestarts(upgrading: Upgrading, members: readonly MemberView[], back: boolean): Promise<readonly string[]> {
  const { connection, shell, view } = upgrading;
  // Members can be silent here only on the way back.
  const silentNames = awayIn(view);
  const warnings = silentNames.map((name) => `${name} does not answer and keeps its version: run this again when it is back`);
  if (members.length === 0) return warnings;
  requireUpgradeRoutes(members);

  // The check fails with "not ready" if the quorum cannot spare one more member beside the silent ones.
  if (silentNames.length > 0) await refuseWithoutSpare({ connection, home: shell.home });
  if (view.quorum.voters < 3)
    warnings.push(`with ${counted(view.quorum.voters, "voter")} the cluster pauses during each restart`);
  if (isBelowFloor(view.featureLevel) && !back) warnings.push(...warnOfUpgradeToFloor(view));
  return warnings;
}

const restartsAnything = ({ members, agentNames }: Plan): boolean => members.length > 0 || agentNames.length > 0;

async function confirmRestarts({ call, shell, view }: Upgrading, plan: Plan): Promise<void> {
  const pace = plan.agentNames.length === 0 ? "one at a time" : "and no workload";
  await confirm(shell, `this restarts ${restartsText(view, plan)}, ${pace}`, call.switched("yes"));
}

/** A registry that does not answer must end the command before the first restart. */
async function fetchForeignBundles({ target, members, agentSteps }: Plan): Promise<void> {
  const platforms = new Set([
    ...members.map(({ release }) => release?.running.platform),
    ...agentSteps.ordered.map(({ agent }) => agent?.release?.platform),
  ]);
  for (const platform of platforms) {
    const bundle = target.bundles.find(({ release }) => release.platform === platform);
    if (bundle?.needsRegistry === true && !target.back) await bundle.archive();
  }
}

// Upgrading the members

/** This step also runs when no member needs a restart, so that an unfinished upgrade in the log gets its end. */
async function upgradeMembers(upgrading: Upgrading, plan: Plan): Promise<void> {
  const { view } = upgrading;
  const { release, back } = plan.target;
  const record = makeRecorder(upgrading, plan);
  await record(() => StartUpgrade.of(view.name, { to: release.id, back }));
  try {
    await rollMembers(upgrading, plan, record);
  } catch (error) {
    // A timeout ("not ready") and an unexpected error leave the upgrade running in the log, and the next run of the command continues it.
    const stopsUpgrade = error instanceof Failure && error.code !== exit.notReady;
    // If the stop cannot be recorded, the user still gets the first error.
    if (stopsUpgrade) {
      const stop = record(() => StopUpgrade.of(view.name, { to: release.id, why: error.message }));
      await Promise.allSettled([stop, cancelStaging(plan.agentUpgrade)]);
    }
    throw error;
  }
  // This loop also records the members that were upgraded while the command was interrupted, or from another terminal. The cluster ignores
  // a second record of the same member.
  for (const member of view.members) {
    const from = upgradedFrom(member, release.id, upgrading.lastUpgrade);
    if (from !== null) await record(() => RecordMemberUpgraded.of(view.name, { to: release.id, node: member.name, from }));
  }
  await record(() => CompleteUpgrade.of(view.name, { to: release.id }));
}

/** Nothing is recorded when there is neither a member to restart nor an upgrade to end. */
function makeRecorder({ connection, lastUpgrade }: Upgrading, { members }: Plan): Recorder {
  const hasUnfinishedUpgrade = lastUpgrade !== null && lastUpgrade.state !== "completed";
  const isRecorded = members.length > 0 || hasUnfinishedUpgrade;
  return async (makeCommand) => {
    if (isRecorded) await clientOf(connection.api).cluster.command({ body: makeCommand(), idempotencyKey: randomUUID() });
  };
}

/**
 * `roll` copies the release to all members, and then restarts one at a time on trial. A member that fails its trial returns to its old
 * release by itself, and `roll` then fails with the code "failed". Members that were silent at the start are not waited for.
 */
async function rollMembers(upgrading: Upgrading, plan: Plan, record: Recorder): Promise<void> {
  const { release, bundles, back } = plan.target;
  const { connection, shell, progress, report, view, withinMs } = upgrading;
  if (plan.members.length > 0) await uploadAhead(plan.agentUpgrade, plan.agentSteps.ordered);
  await roll({
    connection,
    home: shell.home,
    bundles,
    artifacts: plan.agentUpgrade.uploaded,
    trial: { id: release.id, withinMs, back },
    without: awayIn(view),
    inform: report,
    onStaged: () => stageAgents(plan.agentUpgrade, plan.agentSteps.ordered),
    onUpgraded: async (node, from) => {
      await record(() => RecordMemberUpgraded.of(view.name, { to: release.id, node, from }));
      progress.end();
      shell.err(`${node} runs ${release.version}: caught up, state equal\n`);
    },
  });
}

function awaitEndOfPause({ connection, shell, report, withinMs }: Upgrading): Promise<void> {
  const wait = { what: "the cluster takes changes again", withinMs, inform: report, hint: "aether cluster status tells more" };
  return waitFor(wait, async () =>
    isAboutToRaise(await viewCluster(connection, shell.home)) ? { waiting: "raising the feature level" } : { ready: undefined },
  );
}

/** The release that a member has left in this upgrade. Null if the member was silent, or had the target before the upgrade began. */
function upgradedFrom(memberAtStart: MemberView, targetId: string, lastUpgrade: UpgradeRow | null): string | null {
  const releaseAtStart = runningId(memberAtStart);
  if (releaseAtStart !== targetId) return releaseAtStart;
  const continuesEarlierRun = lastUpgrade?.state === "running" && lastUpgrade.to === targetId;
  return continuesEarlierRun ? (memberAtStart.release?.previous ?? null) : null;
}

// Output

/** The table of the members' restarts, and the warnings. Both are left out if no member restarts; JSON always has the warnings. */
function renderMemberSteps({ view, shell }: Upgrading, { target: { release }, members, warnings }: Plan): string {
  if (members.length === 0) return "";
  // Two builds of one version are told apart by their full ids.
  const oldName = (id: string): string => (versionOf(id) === release.version ? id : releaseName(id, view.members));
  const columns: readonly Column<MemberView>[] = [
    { title: "NODE", cell: ({ name }) => name },
    { title: "ROLE", cell: ({ role }) => role },
    { title: "FROM", cell: (member) => oldName(runningId(member) ?? "") },
    { title: "TO", cell: () => releaseName(release.id, view.members) },
  ];
  const table = renderTable(columns, members, false, shell.columns);
  return table + warnings.map((warning) => `${shell.paint("yellow", "warning:")} ${warning}\n`).join("");
}

function printDryRun(upgrading: Upgrading, plan: Plan): void {
  const { call, shell, view } = upgrading;
  const headline = restartsAnything(plan)
    ? `dry run: ${restartsText(view, plan)} would restart, in this order`
    : `${view.name} runs ${plan.target.release.version} already`;
  printResult(call, shell, planAsJson(upgrading, plan), `${headline}\n${renderLeftAgents(plan.agentSteps.left)}`.trimEnd());
}

function printOutcome(
  upgrading: Upgrading,
  plan: Plan,
  agentOutcome: Awaited<ReturnType<typeof upgradeAgents>>,
  viewAfter: ClusterView,
): void {
  const { call, shell, view } = upgrading;
  // The status names what is still open, such as mixed versions or a feature level that has yet to begin.
  const status = upgradeStatus(viewAfter, null);
  const planned = planAsJson(upgrading, plan);
  const result = {
    ...planned,
    agents: { ...planned.agents, ...agentOutcome },
    featureLevel: viewAfter.featureLevel,
    upgrade: status,
  };
  const headline = `${view.name} runs ${plan.target.release.version}${restartsAnything(plan) ? "" : " already"}`;
  printResult(call, shell, result, `${headline}\n${renderUpgrade(status)}${renderLeftAgents(agentOutcome.left)}`.trimEnd());
}

function planAsJson({ call, view }: Upgrading, plan: Plan) {
  const { target, members, warnings, changedDefaults, agentSteps, agentNames, library } = plan;
  return {
    cluster: view.name,
    to: target.release.id,
    version: target.release.version,
    back: target.back,
    dryRun: call.switched("dry-run"),
    steps: members.map((member) => ({ node: member.name, from: runningId(member) })),
    warnings,
    changedDefaults,
    library,
    agents: { nodes: agentNames, left: agentSteps.left, operation: null },
  };
}

/** "3 members and 2 agents of home". */
function restartsText(view: ClusterView, { members, agentNames }: Plan): string {
  const counts: string[] = [];
  if (members.length > 0) counts.push(counted(members.length, "member"));
  if (agentNames.length > 0) counts.push(counted(agentNames.length, "agent"));
  return `${counts.join(" and ")} of ${view.name}`;
}

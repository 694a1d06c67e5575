/** `aether cluster apply`: brings a changed cluster file to the cluster that runs. */
import { ConfigureCluster } from "@aether/core/internal/cluster/cluster/commands";
import { readFile } from "node:fs/promises";
import { value as reveal } from "effect/Redacted";
import { changeOf, type Difference } from "@aether/core/internal/config/changes";
import { packageKeyNames } from "@aether/core/internal/config/package-settings";
import { refuseLockout } from "../provision/admin-sources.ts";
import { knownSecrets, planFor, readClusterFile, type ClusterPlan } from "../provision/cluster-plan.ts";
import { clientOf, once, type ClusterAnswer, type MemberAnswer } from "../../base/context/api.ts";
import { connectContext, resolveContext } from "../../base/context/connection.ts";
import { contextOfCluster, readContexts, type Context } from "../../base/context/contexts.ts";
import { refuseWithoutSpare } from "../../base/members/spare-member.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { askForConsent, confirmedVolumes, stakesText } from "../../base/terminal/confirm-stakes.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import type { Stakes } from "@aether/core/internal/cluster/consent/shapes";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { askMembers, type Applying } from "./applying.ts";
import { openPortOfNewNetwork } from "../../base/members/change-keys.ts";
import { changeText, differencesFrom, differenceTable } from "./difference.ts";
import { updateAgents, updateJournal, withJournalLock } from "./journal-update.ts";
import { restartForConfiguration, wantsRestart } from "./restarts.ts";
import { stepsTo } from "./steps.ts";
import { handOutToken, withToken } from "./backup-token.ts";
import { tryChangedRemote } from "./first-push.ts";
import { followRoleChanges, refuseRoleChanges } from "./role-changes.ts";
import { parseProcessor } from "../../base/bundle/bundle-files.ts";
import { provideRepositorySecrets } from "../../workloads/secret/provide.ts";
import { tryRepository } from "../../storage/backup/try-repository.ts";
import { syncJournal } from "../journal/sync.ts";

const waitMs = 120_000;

export const run: Run = async (call, shell) => {
  const { result: plan } = await readClusterFile(call.arg("file"), shell);
  const connection = await connectContext(await contextFor(plan.name, call, shell));
  const progress = follow(shell);
  const withinMs = call.duration("timeout") ?? waitMs;
  const applying = {
    shell,
    connection,
    plan,
    secrets: knownSecrets(plan, shell),
    withinMs,
    inform: (text: string) => progress.inform(text),
  };
  try {
    if (!call.switched("dry-run")) await syncJournal(shell, plan.name);
    const work = () => apply(applying, call);
    const done = await (call.switched("dry-run") ? work() : withJournalLock(shell.home, plan.name, work));
    if (!call.switched("dry-run")) await syncJournal(shell, plan.name);
    const remoteWarning = call.switched("dry-run") ? "" : await tryChangedRemote(applying, done);
    // A key can change while the file stays the same, so every run tries the repository.
    const repositoryResult = call.switched("dry-run")
      ? ""
      : await tryRepository(connection.api, plan.configuration, applying.inform);
    progress.end();
    shell.err(remoteWarning + repositoryResult);
    const shown = done.changes.map((one) => ({ ...one, change: undefined, takesEffect: changeText(one.change, one) }));
    printResult(
      call,
      shell,
      { name: plan.name, dryRun: call.switched("dry-run"), ...done, changes: shown },
      summary(plan, call, done),
    );
    return exit.done;
  } finally {
    progress.end();
    connection.close();
  }
};

/** A context of the file's cluster, even if another one is current. `--context` and AETHER_CONTEXT go first, but must name that cluster. */
async function contextFor(name: string, call: Invocation, shell: Shell): Promise<Context> {
  const asked = call.text("context") ?? shell.env["AETHER_CONTEXT"] ?? "";
  const known = asked === "" ? contextOfCluster(await readContexts(shell.home), (cluster) => cluster.name === name) : undefined;
  const context = await resolveContext(known === undefined ? call : withContext(call, known.name), shell);
  if (context.cluster.name === name) return context;
  const message = `the file is of cluster ${name}, and the context ${context.name} of ${context.cluster.name}`;
  throw new Failure(
    exit.rejected,
    message,
    "make it first: aether cluster bootstrap FILE; one made elsewhere needs its context here",
  );
}

const withContext = (call: Invocation, name: string): Invocation => ({
  ...call,
  text: (flag) => (flag === "context" ? name : call.text(flag)),
});

interface Applied {
  readonly changes: readonly Difference[];
  readonly stakes?: Stakes | undefined;
  /** The index of the entry that set the cluster's present configuration; 0 if it is still that of the bootstrap. */
  readonly index: number;
  readonly restarted: readonly string[];
  /** In a dry run: members that an interrupted run has not restarted. */
  readonly waiting?: readonly string[];
  readonly away: readonly string[];
  /** The members that have got a new token for the backups' remote. */
  readonly renewed: readonly string[];
}

async function apply(asked: Applying, call: Invocation): Promise<Applied> {
  const cluster = await clientOf(asked.connection.api).cluster.get();
  const a = { ...asked, plan: planFor(asked.plan, cluster.configuration ?? null) };
  const { shell, plan, connection } = a;
  const changes = await withSecretCompared(a, differencesFrom(cluster, plan));
  const { configurationIndex = 0 } = cluster;
  const members = await askMembers(a);
  // Members that an interrupted run has left with an older Raft timing, and that still wait for their restart.
  const waiting = members.filter(wantsRestart).map(({ node }) => node);
  if (call.output !== "json" && changes.length > 0) shell.out(differenceTable(changes));
  refuseFixed(changes);
  if (changes.some(({ key }) => key === "network.admin_from")) await refuseAdminSources(plan, members);
  if (plan.hosts !== undefined)
    await (await import("../hosts/inventory-change.ts")).refuseDropped(plan.hosts, connection, shell.home);
  if (plan.hosts !== undefined && !call.switched("skip-route-check"))
    await (await import("../hosts/route-change.ts")).refuseBrokenRoutes(plan.hosts, cluster.configuration, connection.api, shell);
  if (changes.some(({ change }) => change === "machines")) await warnOfCloudChecks(a);
  if (plan.cloud !== null) await (await import("./load-balancer.ts")).checkNewLoadBalancer(a);
  if (changes.some(({ key }) => key === "cloud.volumes")) await noteDiskPrice(a);
  const stakes = await readBackupStakes(a, changes, configurationIndex);
  shell.err(stakesText(stakes));
  if (call.switched("dry-run"))
    return { changes, stakes, index: configurationIndex, restarted: [], away: [], renewed: [], waiting };
  // Another size is only shown. Changing it is for `aether cluster scale`.
  const wanted = changes.filter(({ change }) => change !== "scale");
  // The refusal comes before the token goes out: members would send it to the old remote.
  await refuseRoleChanges(a, cluster);
  const consent = await askForConsent(shell, stakes, confirmedVolumes(call));
  if (wanted.length + waiting.length > 0) await confirmChanges(a, call, wanted, waiting);
  if (restartsMembers(wanted, waiting)) await refuseWithoutSpare({ connection, home: shell.home });
  if ((await clientOf(connection.api).cluster.get()).configurationIndex !== cluster.configurationIndex)
    throw new Failure(
      exit.rejected,
      "somebody else has changed the configuration meanwhile",
      "run this again to see the new difference",
    );
  return { changes, stakes, ...(await carryOut({ ...a, consent }, cluster, wanted)) };
}

async function readBackupStakes(a: Applying, changes: readonly Difference[], replaces: number): Promise<Stakes | undefined> {
  if (!changes.some(({ key }) => key.startsWith("volume_backup."))) return undefined;
  const { name, configuration } = a.plan;
  return readStakes(a.connection.api, ConfigureCluster.unparsed(name, { configuration, replaces }));
}

async function carryOut(
  asked: Applying,
  cluster: ClusterAnswer,
  wanted: readonly Difference[],
): Promise<Omit<Applied, "changes">> {
  const balancer = asked.plan.cloud === null ? null : await import("./load-balancer.ts");
  const a = { ...asked, plan: (await balancer?.prepareLoadBalancer(asked, cluster)) ?? asked.plan };
  const { shell, plan } = a;
  await balancer?.extendIdentity(a, cluster.configuration);
  await openPortOfNewNetwork(shell, cluster, plan.configuration);
  await provideRepositorySecrets(a.connection.api, shell, plan.configuration);
  const secrets = await withToken(a, wanted);
  const done = await untilInterrupted(shell, async () => {
    const renewed = await handOutToken({ ...a, secrets }, wanted);
    return { ...(await configure(a, cluster, wanted)), renewed };
  });
  await updateJournal(shell.home, plan, secrets);
  await updateAgents(a);
  await followRoleChanges(a, cluster);
  await balancer?.deleteUnwantedLoadBalancer(a);
  return done;
}

/** Compares the cluster secret by the CA that is derived from it, so the same secret under another name is no difference. */
async function withSecretCompared(a: Applying, changes: readonly Difference[]): Promise<readonly Difference[]> {
  const { clusterSecret } = a.secrets;
  // The secret is not at hand, as only the provider can resolve its reference. So the comparison of the references stands.
  if (clusterSecret === "elsewhere") return changes;
  const others = changes.filter(({ key }) => key !== secretKey);
  // Left out of the file, it is the one that was generated.
  if (clusterSecret === null) return others;
  const { isSecretOf } = await import("../../base/pki/pki.ts");
  const ca = await readFile(a.connection.context.ca, "utf8");
  if (await isSecretOf(ca, a.plan.name, reveal(clusterSecret))) return others;
  return [...others, { key: secretKey, now: "(a secret)", wanted: "(another one)", change: changeOf(secretKey) }];
}

const secretKey = "security.cluster_secret";

/** Warns of failing cloud checks now. Otherwise a size that the vendor has withdrawn would be noticed only when a node must be replaced. */
async function warnOfCloudChecks(a: Applying): Promise<void> {
  const { plan, shell } = a;
  if (plan.cloud === null) return;
  const { doubtsAbout } = await import("../cloud/cloud-preflight.ts");
  const [member] = await askMembers(a);
  const processor = parseProcessor(member?.release?.running.platform.replace("linux-", "") ?? "");
  for (const doubt of await doubtsAbout(plan, plan.cloud, shell, processor)) shell.err(`warning: ${doubt}\n`);
}

async function noteDiskPrice({ plan, shell }: Applying): Promise<void> {
  if (plan.cloud?.volumes !== "cloud") return;
  const { describeDiskPrice, fetchDiskPrice } = await import("../cloud/prices.ts");
  const { cloudProvider } = await import("../../base/provider/cloud-provider.ts");
  const price = await fetchDiskPrice(plan.cloud, cloudProvider(plan.name, plan.cloud, shell));
  shell.err(`note: new volumes will be ${describeDiskPrice(price)}\n`);
}

async function refuseAdminSources({ configuration, cloud }: ClusterPlan, members: readonly MemberAnswer[]): Promise<void> {
  refuseLockout(configuration, members);
  if (cloud === null || (await import("@aether/cloud/internal/contract/resource-request")).hasLeaderCredentials(cloud)) return;
  const message = `the leader has no identity at ${cloud.provider}, so it cannot change the firewall for admin_from`;
  throw new Failure(exit.rejected, message, "leave admin_from as it was, and change the firewall's rules at the vendor");
}

/** Refuses keys that can never change. Their `change` is an object with the reason, where the others have a word. */
function refuseFixed(changes: readonly Difference[]): void {
  const fixed = changes.filter(({ change }) => typeof change === "object");
  if (fixed.length === 0) return;
  const lines = fixed.map((one) => `  ${one.key} ${changeText(one.change, one)}`).join("\n");
  const hint = "put the old values back into the file, or make another cluster; nothing was changed";
  throw new Failure(
    exit.rejected,
    `${counted(fixed.length, "key")} of the file cannot change in a running cluster:\n${lines}`,
    hint,
  );
}

const restartsMembers = (wanted: readonly Difference[], waiting: readonly string[]): boolean =>
  waiting.length > 0 || wanted.some(({ change }) => change === "restart");

async function confirmChanges(
  a: Applying,
  call: Invocation,
  wanted: readonly Difference[],
  waiting: readonly string[],
): Promise<void> {
  const yes = call.switched("yes");
  const restarts = restartsMembers(wanted, waiting) ? " and restarts its members one at a time" : "";
  const what =
    wanted.length === 0
      ? `${waiting.join(", ")} still ${waiting.length === 1 ? "runs" : "run"} with an older Raft timing and will be restarted`
      : `this changes ${counted(wanted.length, "key")} of ${a.plan.name}${restarts}`;
  if (!yes && !a.shell.inIsTerminal)
    throw new Failure(exit.rejected, `${what}, and there is no terminal to confirm it on`, "add --yes if this is what you want");
  await confirm(a.shell, what, yes);
}

/** Step by step where Raft's timing must not change at once; members that an earlier run has not restarted come first. */
async function configure(
  a: Applying,
  cluster: ClusterAnswer,
  wanted: readonly Difference[],
): Promise<Omit<Applied, "changes" | "renewed">> {
  const restarted: string[] = [];
  const restart = async (): Promise<readonly string[]> => {
    const rolled = await restartForConfiguration(a);
    restarted.push(...rolled.restarted);
    return rolled.away;
  };
  let away = await restart();
  let { configurationIndex: index = 0 } = cluster;
  for (const configuration of wanted.length === 0 ? [] : stepsTo(cluster.configuration, a.plan.configuration)) {
    index = await send(a, configuration, index);
    await awaitApplied(a, index);
    away = await restart();
  }
  return { index, restarted, away };
}

/** Resolves with the index of the entry that the configuration is from now. */
async function send(
  { connection, plan, withinMs, consent }: Applying,
  configuration: unknown,
  replaces: number,
): Promise<number> {
  const body = ConfigureCluster.of(plan.name, { configuration, replaces, ...consent });
  const options = once({ body, timeoutMs: withinMs });
  const { changed, index } = await clientOf(connection.api).cluster.command(options);
  return changed ? index : replaces;
}

/** Until every member that answers has applied the entry: by then it says whether it wants a restart. */
async function awaitApplied(a: Applying, index: number): Promise<void> {
  const { withinMs, inform: report } = a;
  await waitFor({ what: "every member has the new configuration", withinMs, inform: report }, async () => {
    const late = (await askMembers(a)).filter(({ configuration }) => (configuration?.index ?? 0) < index);
    return late.length === 0 ? { ready: null } : { waiting: `waiting for ${late.map(({ node }) => node).join(", ")}` };
  });
}

function summary(
  { name, file }: ClusterPlan,
  call: Invocation,
  { changes, restarted, away, renewed, waiting = [] }: Applied,
): string {
  const count = changes.filter(({ change }) => change !== "scale").length;
  const same = `${name} has all${count < changes.length ? " but the size" : ""} that ${file} says`;
  if (waiting.length > 0)
    return `an older Raft timing is still used by ${waiting.join(", ")}; go on: aether cluster apply ${file}`;
  if (call.switched("dry-run")) return count === 0 ? same : `nothing was changed; apply it: aether cluster apply ${file}`;
  const parts = [
    count === 0 ? same : `${name} has taken ${counted(count, "changed key")} of ${file}`,
    renewed.length === 0 ? "" : `; ${renewed.join(", ")} got the token of the backups' remote`,
    restarted.length === 0 ? "" : `; restarted ${[...new Set(restarted)].join(", ")}`,
    changes.some(({ key }) => packageKeyNames.includes(key))
      ? "\nto install the packages on the running machines: aether node check --fix"
      : "",
    away.length === 0 ? "" : `\n${away.join(", ")} did not answer and will find the change in the log; run this again then`,
  ];
  return parts.join("");
}

/**
 * The journal of a ready cluster on machines is a copy of what the log says. A command that acts on machines renews it first:
 * 1. It reads the log. If no member answers, the copy stays, so that a cluster which is down can be started and destroyed.
 * 2. It takes the configuration, and the host record if that is newer than the journal. So an old copy never overwrites the log.
 * 3. It writes into the log what only the journal has: the hosts of an earlier release, or a change that was made without a quorum.
 */
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { changeInstallations, readInstallations } from "@aether/cloud/internal/hosts/installations";
import type { Host, HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { isLock, takeLock } from "@aether/system/internal/lock";
import { bootstrapPeople, recordCertificates } from "../../base/context/certificate-renewal.ts";
import type { Connection } from "../../base/context/connection.ts";
import { clusterFolder, type ClusterFolder } from "../../base/home/home.ts";
import { readJournal, writeJournal, type Journal } from "../../base/home/journal.ts";
import { readRecoverJournal } from "../../base/home/recover-journal.ts";
import { orNull } from "../../base/placement/read.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { completeRecord, keepUnrecorded, type ReadClaim } from "./complete-record.ts";
import { connectByJournal, endpointsOf, saveOwnEndpoints } from "./endpoints.ts";
import { cloudNodesOf, settingsOf } from "./from-log.ts";
import { fromRecord, layoutOf, toRecord, type Layout } from "./layout.ts";
import { findAnsweringMember, readLogFacts, type AnsweringMember, type LogFacts } from "./log-facts.ts";
import { readPosition, updatePosition } from "./position.ts";
import { publishLayout, warnUnpublished } from "./publish.ts";

export interface Syncing {
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly connection: Connection;
  readonly member: AnsweringMember;
  /** The copy is renewed, and nothing is written into the log. */
  readonly isDryRun?: boolean;
}

/** Call it before taking the cluster's lock. It throws no Failure: the command itself reports a damaged file or a silent cluster. */
export async function syncJournal(
  shell: Shell,
  name: string,
  { isDryRun = false } = {},
): Promise<"skipped" | "silent" | "answered"> {
  const folder = clusterFolder(shell.home, name);
  const journal = await orNull(readSyncable(folder));
  const connection = journal && (await orNull(connectByJournal(shell, journal)));
  if (connection === null) return "skipped";
  try {
    const member = await orNull(findAnsweringMember(connection));
    if (member === null) return "silent";
    await orNull(syncUnlessLocked({ shell, folder, connection, member, isDryRun }));
    return "answered";
  } finally {
    connection.close();
  }
}

async function readSyncable(folder: ClusterFolder): Promise<Journal | null> {
  const journal = await readJournal(folder.journal);
  if (journal?.state !== "ready" || journal.provider === "local") return null;
  return (await readRecoverJournal(folder)) === null ? journal : null;
}

/** A command that holds the lock has renewed the journal, and is changing it. */
async function syncUnlessLocked(syncing: Syncing): Promise<void> {
  const lock = await takeLock(syncing.folder.lock, "reading the log", 0);
  if (!isLock(lock)) return;
  try {
    const journal = await readSyncable(syncing.folder);
    if (journal !== null) await syncWith(syncing, journal);
  } finally {
    await lock.release();
  }
}

/** The caller holds the lock. */
export async function syncWith(syncing: Syncing, journal: Journal): Promise<void> {
  const { shell, folder, member } = syncing;
  const { cluster } = member;
  const position = await readPosition(folder);
  if (!member.isCurrent && cluster.index < position.index) return;
  const facts = await readLogFacts(member);
  const isConfigured = isSameJson(journal.configuration, cluster.configuration);
  const configured = isConfigured ? journal : { ...journal, ...settingsOf(cluster, journal) };
  const { hosts } = configured;
  const layout = hosts && (await chooseLayout(syncing, { ...configured, hosts }, facts, position.revision));
  const nodes = layout?.nodes ?? cloudNodesOf(facts, journal.identity?.nodes ?? []);
  // The machines of agents that have left may still exist. `cluster scale` lowers the number once they are gone.
  const agents = Math.max(journal.agents ?? 0, facts.agents.length);
  const next: Journal = {
    ...configured,
    ...(hosts && layout ? { hosts: { ...hosts, inventory: layout.inventory } } : { agents }),
    identity: { clusterId: cluster.clusterId, nodes },
  };
  // The position is written last, so an interrupted run takes the same record again.
  await writeJournal(folder.journal, next);
  if (layout !== undefined) await onHosts(() => changeInstallations(folder.installations, () => layout.installations));
  if (!isSameJson(endpointsOf(journal), endpointsOf(next))) await saveOwnEndpoints(shell.home, journal, next, member.endpoint);
  await updatePosition(folder, {
    index: cluster.index,
    revision: member.isCurrent ? facts.record.revision : Math.max(position.revision, facts.record.revision),
  });
  if (member.isCurrent && syncing.isDryRun !== true) await writeWhatIsOwed(syncing, layout, position.owesAudit);
}

async function chooseLayout(
  { shell, folder, member }: Syncing,
  journal: Journal & { readonly hosts: HostsSettings },
  facts: LogFacts,
  ownRevision: number,
): Promise<Layout> {
  const own = layoutOf(journal, await onHosts(() => readInstallations(folder.installations)));
  const isBehind = facts.record.revision > ownRevision;
  const newest = isBehind ? facts.record : toRecord(own);
  const readClaim: ReadClaim = async (host) => {
    const claim = await openHosts(journal.hosts, folder, shell).claimOn(host).catch(asAnswer);
    if (!(claim instanceof CloudFailure)) return claim;
    if (host.login !== null) shell.err(`warning: cannot see what is installed on ${host.name}: ${claim.message}\n`);
    return null;
  };
  // The rows of a member without a quorum may be older than the journal, and are only better than nothing.
  const trustsRows = member.isCurrent || newest.nodes.length === 0;
  const completed = trustsRows ? await completeRecord(newest, facts, own.inventory, readClaim) : newest;
  const record = isBehind ? await keepUnrecorded(completed, own, member.isCurrent ? facts : null, readClaim) : completed;
  const layout = fromRecord(record, facts.cluster.configuration, own.inventory);
  noteNewLogins(shell, own.inventory, layout.inventory);
  return layout;
}

/** The person's own ssh key will be used there, so they learn of each login that they have not written themselves. */
function noteNewLogins(shell: Shell, before: readonly Host[], after: readonly Host[]): void {
  const logins = after.flatMap(({ login }) => (login === null || before.some((host) => host.login === login) ? [] : [login]));
  if (logins.length > 0) shell.err(`note: hosts that are new to this computer: ${logins.join(", ")}\n`);
}

async function writeWhatIsOwed(
  { shell, folder, connection, member }: Syncing,
  layout: Layout | undefined,
  owesAudit: boolean,
): Promise<void> {
  try {
    if (owesAudit) {
      await recordCertificates(member.api, await bootstrapPeople(connection.context, shell.home));
      await updatePosition(folder, { owesAudit: false });
    }
    if (layout !== undefined) await publishLayout(member, folder, layout);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    warnUnpublished(shell, error);
  }
}

/** Writes this computer's changes of hosts into the log. The caller holds the cluster's lock. */
import { readInstallations } from "@aether/cloud/internal/hosts/installations";
import { ConfigureCluster } from "@aether/core/internal/cluster/cluster/commands";
import { RecordHosts } from "@aether/core/internal/cluster/host-record/commands";
import { hostsChangedMeanwhile } from "@aether/core/internal/cluster/host-record/host-record";
import { operatorAddressIn, withStoredHost, type Host } from "@aether/core/internal/config/hosts-settings";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, once } from "../../base/context/api.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { Failure, refused } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { connectByJournal } from "./endpoints.ts";
import { layoutOf, toRecord, type Layout } from "./layout.ts";
import { findAnsweringMember, readHostRecord, type AnsweringMember } from "./log-facts.ts";
import { readPosition, updatePosition } from "./position.ts";

/** Agents are installed side by side, and each write must name the revision before it. */
let publishing: Promise<unknown> = Promise.resolve();

/**
 * Fails if another computer has changed the hosts, so that two commands never take the same host. Any other failure is a warning: hosts
 * must be manageable without a quorum, and the next command writes what is missing.
 */
export function publishHosts(shell: Shell, folder: ClusterFolder): Promise<void> {
  const published = publishing.then(() => publishJournal(shell, folder));
  publishing = published.catch(() => undefined);
  return published.catch((error: unknown) => {
    if (!(error instanceof Failure) || error.reason === "stale") throw error;
    warnUnpublished(shell, error);
  });
}

export function warnUnpublished(shell: Shell, { message }: Failure): void {
  shell.err(`warning: the cluster has not recorded this computer's changes (${message}); later: aether cluster host list\n`);
}

async function publishJournal(shell: Shell, folder: ClusterFolder): Promise<void> {
  const journal = await readJournal(folder.journal);
  if (journal?.state !== "ready") return;
  const layout = layoutOf(journal, await onHosts(() => readInstallations(folder.installations)));
  const connection = await connectByJournal(shell, journal);
  try {
    await publishLayout(await findAnsweringMember(connection), folder, layout);
  } finally {
    connection.close();
  }
}

export async function publishLayout(member: AnsweringMember, folder: ClusterFolder, layout: Layout): Promise<void> {
  const { api, cluster } = member;
  if (isBelowFloor(cluster.featureLevel)) return;
  const { revision, nodes, installations } = await readHostRecord(member);
  const record = toRecord(layout);
  const isRecorded = isSameJson(record, { nodes, installations });
  if (!isRecorded && revision > (await readPosition(folder)).revision) throw refused(hostsChangedMeanwhile);
  const used = new Set([...record.nodes, ...record.installations].map(({ host }) => host));
  const unlisted = layout.inventory.filter(
    ({ name, peerAddress }) => used.has(name) && operatorAddressIn(cluster.configuration, peerAddress) === undefined,
  );
  if (unlisted.length > 0)
    await configureHosts(
      member,
      unlisted.map((host) => ({ from: host, to: host })),
    );
  if (!isRecorded)
    await clientOf(api).cluster.command(once({ body: RecordHosts.of(cluster.name, { ...record, replaces: revision }) }));
  await updatePosition(folder, { revision: isRecorded ? revision : revision + 1 });
}

export interface HostChange {
  readonly from: Host;
  readonly to: Host;
}

/** Adds or changes entries of `[[hosts]]` in the cluster's configuration. */
export async function configureHosts({ api, cluster }: AnsweringMember, changes: readonly HostChange[]): Promise<void> {
  const configuration = changes.reduce((stored, { from, to }) => withStoredHost(stored, from.name, to), cluster.configuration);
  const body = ConfigureCluster.of(cluster.name, { configuration, replaces: cluster.configurationIndex ?? 0 });
  await clientOf(api).cluster.command(once({ body }));
}

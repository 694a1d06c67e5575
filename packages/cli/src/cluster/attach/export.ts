/** `aether cluster export`. */
import { hostEntriesIn, operatorAddressIn, withStoredHost } from "@aether/core/internal/config/hosts-settings";
import { renderClusterFile } from "@aether/core/internal/config/write-cluster-file";
import { connect, type Connection } from "../../base/context/connection.ts";
import { staleNote } from "../../base/context/stale-reads.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { findAnsweringMember } from "../journal/log-facts.ts";
import { syncJournal } from "../journal/sync.ts";
import { clientOf, type ClusterAnswer } from "../../base/context/api.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";

export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  await syncJournal(shell, connection.context.cluster.name);
  const { cluster, isCurrent, size } = await readCluster(connection).finally(() => connection.close());
  if (!isCurrent) shell.err(staleNote);
  if (size !== cluster.size)
    shell.err(
      `note: the file has the present size; the cluster was scaled to ${cluster.size}. To keep it as it is: aether cluster scale --members ${size}\n`,
    );
  if (hostEntriesIn(cluster.configuration).some((entry) => (entry.power_command ?? entry.bundle) !== undefined))
    shell.err("note: read each power_command and bundle before you apply this file: they are used on your computer\n");
  const text = renderClusterFile({ ...cluster, size, configuration: await withUnlistedHosts(cluster, shell.home) });
  if (text.includes("${"))
    shell.err(
      "note: your computer fills in each ${…} when you apply this file, so check that you trust the address which gets that value\n",
    );
  printResult(call, shell, { name: cluster.name, index: cluster.index, text }, text.trimEnd());
  return exit.done;
};

/** `size` counts the members that stay or are expected. A shutdown does not lower the size that the cluster was scaled to. */
async function readCluster(connection: Connection) {
  const { api, cluster, isCurrent } = await findAnsweringMember(connection);
  const { nodes } = await clientOf(api).nodes.list({ query: { consistency: "stale" } });
  return { cluster, isCurrent, size: nodes.filter(({ duty }) => duty !== "shutting-down").length };
}

/** Until the cluster is at the level of host records, only the journal has the hosts that `--host` has named. */
async function withUnlistedHosts({ name, clusterId, configuration }: ClusterAnswer, home: string): Promise<unknown> {
  const journal = await readJournal(clusterFolder(home, name).journal);
  if (journal?.hosts === undefined || journal.identity?.clusterId !== clusterId) return configuration;
  const unlisted = journal.hosts.inventory.filter(
    ({ peerAddress }) => operatorAddressIn(configuration, peerAddress) === undefined,
  );
  return unlisted.reduce((stored, host) => withStoredHost(stored, host.name, host), configuration);
}

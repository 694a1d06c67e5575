/** This computer's record of a cluster whose configuration has changed: nodes that are made from here later begin with it. */
import { writeDurably } from "@aether/system/internal/durable-file";
import { isRedacted, value as reveal } from "effect/Redacted";
import { clusterFolder } from "../../base/home/home.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import type { ClusterPlan, KnownSecrets } from "../provision/cluster-plan.ts";
import { readJournal, writeJournal, type Journal } from "../../base/home/journal.ts";
import { reconcileLocalAgents } from "../provision/local-agents.ts";
import type { Applying } from "./applying.ts";

/** On the computer that made the cluster, no other command moves or stops its members meanwhile. */
export async function withJournalLock<A>(home: string, cluster: string, work: () => Promise<A>): Promise<A> {
  const bare = clusterFolder(home, cluster);
  return (await readJournal(bare.journal)) === null ? work() : withClusterLock(bare, "cluster apply", work);
}

/** Under that lock. Nothing happens on a computer that did not make the cluster. */
export async function updateJournal(home: string, plan: ClusterPlan, { backupToken }: KnownSecrets): Promise<void> {
  const bare = clusterFolder(home, plan.name);
  const journal = await readJournal(bare.journal);
  if (journal === null) return;
  if (isRedacted(backupToken)) await writeDurably(bare.backupToken, `${reveal(backupToken)}\n`, 0o600);
  const { hosts } = plan;
  const housed =
    hosts === undefined ? journal : await (await import("../hosts/inventory-change.ts")).withInventory(home, journal, hosts);
  const next = configured(housed, plan);
  if (JSON.stringify(next) !== JSON.stringify(journal)) await writeJournal(bare.journal, next);
}

/** After the journal: the members' agents of a local cluster follow `[members] agents`. */
export async function updateAgents({ shell, plan, connection, withinMs, inform }: Applying): Promise<void> {
  const folder = clusterFolder(shell.home, plan.name);
  const journal = await readJournal(folder.journal);
  if (journal !== null) await reconcileLocalAgents(connection.context, { journal, folder, withinMs, inform });
}

/**
 * Existing nodes keep their original settings in `madeWith`, because the provider recognises an instance by its spec. They get the new
 * settings from the log.
 */
function configured(journal: Journal, plan: ClusterPlan): Journal {
  const { settings, identity } = journal;
  const { basePort, dataDir } = settings;
  return {
    ...journal,
    ...(plan.cloud === null ? {} : { cloud: plan.cloud }),
    configuration: plan.configuration,
    settings: { ...plan.settings, basePort, dataDir },
    identity: identity && {
      ...identity,
      nodes: identity.nodes.map((node) => ({ ...node, madeWith: node.madeWith ?? settings })),
    },
  };
}

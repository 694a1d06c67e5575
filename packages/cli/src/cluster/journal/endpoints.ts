import { connectContext, type Connection } from "../../base/context/connection.ts";
import { contextOfCluster, readContexts, saveContext } from "../../base/context/contexts.ts";
import { followEndpoints } from "../../base/context/public-endpoints.ts";
import { resolvedContextOf } from "../../base/context/resolved-context.ts";
import { dialOf, type Journal } from "../../base/home/journal.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export const endpointsOf = ({ identity }: Journal): readonly string[] =>
  (identity?.nodes ?? []).flatMap((node) => dialOf(node) || []);

/** Every context of the cluster on this computer gets the addresses of the journal's nodes. */
export async function saveEndpoints(home: string, journal: Journal): Promise<void> {
  for (const context of (await readContexts(home)).contexts) {
    if (context.cluster.id === journal.identity?.clusterId)
      await saveContext(home, { ...context, endpoints: endpointsOf(journal) }, false);
  }
}

/** The same for the context that manages the machines. It keeps the endpoint that has just answered, which may be a tunnel. */
export async function saveOwnEndpoints(home: string, earlier: Journal, journal: Journal, answering: string): Promise<void> {
  const own = (await readContexts(home)).contexts.find(
    ({ name, cluster }) => name === journal.name && cluster.id === journal.identity?.clusterId,
  );
  if (own === undefined) return;
  const endpoints = followEndpoints(own.endpoints, endpointsOf(earlier), endpointsOf(journal));
  await saveContext(home, { ...own, endpoints: [...new Set([answering, ...endpoints])] }, false);
}

/** Connects to every address that the command, the context or the journal knows, as the person who runs the command. */
export async function connectByJournal(shell: Shell, journal: Journal): Promise<Connection> {
  const clusterId = journal.identity?.clusterId;
  const used = resolvedContextOf(shell);
  const context =
    used?.cluster.id === clusterId ? used : contextOfCluster(await readContexts(shell.home), ({ id }) => id === clusterId);
  if (context === undefined)
    throw new Failure(exit.notFound, `there is no context of ${journal.name}`, "see: aether cluster attach --help");
  return connectContext({ ...context, endpoints: [...new Set([...context.endpoints, ...endpointsOf(journal)])] });
}

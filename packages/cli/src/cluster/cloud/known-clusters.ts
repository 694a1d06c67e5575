/** Which clusters this computer knows, by journals and contexts, and which machines those that answer call their own. */
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { listFolder } from "@aether/system/internal/durable-file";
import { clientOf } from "../../base/context/api.ts";
import { readJournal } from "../../base/home/journal.ts";
import { connectContext } from "../../base/context/connection.ts";
import { readContexts, type Context } from "../../base/context/contexts.ts";
import { clusterFolder, clustersFolder } from "../../base/home/home.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { allItems } from "../../base/context/list-items.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { createdResourcesIn } from "@aether/core/internal/config/created-resources";

export interface KnownCluster {
  /** The vendor's names of its machines; null when no member could say: then all that carry its id are taken for its own. */
  readonly claimed: ReadonlySet<string> | null;
  /** Nodes for which a machine is being made or removed. */
  readonly unsettled: ReadonlySet<string>;
  /** The ids of its cloud disks, if it has said them. */
  readonly disks?: readonly string[] | undefined;
  /** The id in the labels of its firewall and load balancer, which it may have adopted. */
  readonly resourceCreator?: string | undefined;
  /** The id in its labels, if the cluster says that it was recovered on its machines. */
  readonly ownerId?: string | undefined;
  /** Of such a cluster: its volumes, some of which may be on machines that the recovery has kept. */
  readonly volumes?: readonly { readonly id: string; readonly node: string | null }[];
}

export interface KnownClusters {
  readonly clusters: ReadonlyMap<string, KnownCluster>;
  /** The ids in the labels of the firewalls and load balancers that they use. */
  readonly resourceCreators?: ReadonlySet<string | undefined>;
  /** Accounts and regions of those in clouds, each once. */
  readonly places: readonly CloudSettings[];
}

const askMs = 3_000;
const settled: ReadonlySet<string> = new Set(["accepted", "running", "enrolled", "stopped", "gone"]);

/** A journal that cannot be read throws: what it claims must not be taken for forgotten. */
export async function knownClusters(shell: Shell): Promise<KnownClusters> {
  const clusters = new Map<string, KnownCluster>();
  const places = new Map<string, CloudSettings>();
  const ownerIds = new Map<string, string>();
  const resourceCreators = new Set<string | undefined>();
  for (const name of await listFolder(clustersFolder(shell.home))) {
    const journal = await readJournal(clusterFolder(shell.home, name).journal);
    if (journal?.identity != null) clusters.set(journal.identity.clusterId, { claimed: null, unsettled: new Set() });
    if (journal?.identity != null && journal.ownerId !== undefined) ownerIds.set(journal.identity.clusterId, journal.ownerId);
    if (journal?.cloud === undefined) continue;
    resourceCreators.add(createdResourcesIn(journal.configuration)?.cluster_id);
    const { provider, region, aws, gcp, azure } = journal.cloud;
    places.set(
      JSON.stringify([provider, region, aws.profile, gcp.project, azure.subscription, azure.resource_group]),
      journal.cloud,
    );
  }
  const { contexts } = await readContexts(shell.home);
  const asked = await Promise.all(contexts.map(async (context) => [context.cluster.id, await fetchClaims(context)] as const));
  for (const [id, cluster] of asked) clusters.set(id, cluster);
  for (const [, cluster] of asked) resourceCreators.add(cluster.resourceCreator);
  // The machines of a recovered cluster carry its first id.
  for (const [id, cluster] of Array.from(clusters)) clusters.set(cluster.ownerId ?? ownerIds.get(id) ?? id, cluster);
  return { clusters, resourceCreators, places: [...places.values()] };
}

async function fetchClaims(context: Context): Promise<KnownCluster> {
  const unknown = { claimed: null, unsettled: new Set<string>() };
  if (context.endpoints.length === 0) return unknown;
  try {
    const connection = await connectContext(context);
    try {
      const { instances, disks } = await clientOf(connection.api).instances.list({ timeoutMs: askMs });
      // None: its bootstrap has not handed them over yet.
      if (instances.length === 0) return unknown;
      const { recoveries, configuration } = await clientOf(connection.api).cluster.get({ timeoutMs: askMs });
      // A cluster that was recovered from a copy of a disk has given up all machines.
      const hasMachines = instances.some(({ state }) => state !== "gone");
      const ownerId = hasMachines ? recoveries?.[0]?.clusterId : undefined;
      return {
        ownerId,
        disks,
        resourceCreator: createdResourcesIn(configuration)?.cluster_id,
        volumes: ownerId === undefined ? [] : (await allItems(connection.api, volumesRoute, { timeoutMs: askMs })).items,
        claimed: new Set(instances.flatMap(({ id, state }) => (id === null || state === "gone" ? [] : [id]))),
        unsettled: new Set(instances.flatMap(({ node, state }) => (settled.has(state) ? [] : [node]))),
      };
    } finally {
      connection.close();
    }
  } catch (error) {
    if (error instanceof Failure) return unknown;
    throw error;
  }
}

/** `aether cloud orphans`: instances with Aether's labels that no cluster known here claims. They cost money, and nobody looks after them. */
import { agentRole, carries, labelKeys } from "@aether/cloud/internal/contract/labels";
import { reachableAt } from "@aether/cloud/internal/contract/machine";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { probeAddress } from "@aether/node/internal/cluster/client/probe-address";
import { someNames } from "../provision/agents.ts";
import { readClusterFile } from "../provision/cluster-plan.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { counted } from "../../base/terminal/counted.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { knownClusters, type KnownClusters } from "./known-clusters.ts";
import { costText, fetchEstimates } from "./prices.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { deleteOrphanResources, findOrphanResources, resourceColumns, type OrphanResource } from "./orphan-resources.ts";
import { resourceText } from "./resource-text.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { deleteOrphanDisk, diskColumns, findOrphanDisks, type OrphanDisk } from "./orphan-disks.ts";

export interface Orphan {
  readonly provider: string;
  readonly cluster: string;
  readonly clusterId: string;
  readonly node: string;
  readonly id: string;
  readonly state: string;
  readonly zone: string;
  readonly size: string;
  readonly createdAt: number;
  /** Of one such machine, with its date and source; "unknown" where no list has it. */
  readonly cost: string;
  /** Why nobody claims it. */
  readonly why: string;
}

interface Found extends Orphan {
  readonly settings: CloudSettings;
  readonly instance: Instance;
}

export const run: Run = async (call, shell) => {
  const file = call.args["file"];
  const plan = file === undefined ? null : (await readClusterFile(file, shell)).result;
  const known = await knownClusters(shell);
  const placesInFile = plan === null || plan.cloud === null ? [] : [plan.cloud];
  const places = plan === null ? known.places : placesInFile;
  if (places.length === 0) {
    const hint =
      "aether cloud orphans FILE says where to look: a cluster file with that provider, region and, at Azure, resource group";
    throw new Failure(exit.notFound, "no cluster in a cloud is known here", hint);
  }
  const disksAt = new Map<OrphanDisk, CloudSettings>();
  for (const settings of places) for (const disk of await findOrphanDisks(settings, known, shell)) disksAt.set(disk, settings);
  if (call.texts("delete-disk").length > 0) return deleteNamedDisks(disksAt, call, shell);
  const disks = [...disksAt.keys()];
  if (disks.length > 0)
    shell.err("note: disks hold data, so each goes only by its name: aether cloud orphans FILE --delete-disk DISK\n");
  const found: Found[] = [];
  for (const settings of places) found.push(...(await orphansAt(settings, known, shell)));
  const resourcesAt = new Map<CloudSettings, readonly OrphanResource[]>();
  for (const settings of places) resourcesAt.set(settings, await findOrphanResources(settings, known, shell));
  const orphans = found.map(({ settings: _where, instance: _what, ...orphan }) => orphan);
  const resources = [...resourcesAt.values()].flat();
  if (!call.switched("delete")) {
    const isWide = call.output === "wide";
    const tables = [
      ...(orphans.length === 0 ? [] : [renderTable(columns(Date.now()), orphans, isWide, shell.columns)]),
      ...(resources.length === 0 ? [] : [renderTable(resourceColumns, resources, isWide, shell.columns)]),
      ...(disks.length === 0 ? [] : [renderTable(diskColumns, disks, isWide, shell.columns)]),
    ];
    printResult(call, shell, { orphans, resources, disks }, tables.length === 0 ? "no orphans" : tables.join("\n").trimEnd());
    return exit.done;
  }
  const yes = call.switched("yes");
  await confirmKeptVolumes(found, known, call, shell);
  const deleted = await deleteOrphans(found, shell, yes);
  const deletedResources: OrphanResource[] = [];
  for (const [settings, there] of resourcesAt)
    deletedResources.push(...(await deleteOrphanResources(there, settings, shell, yes)));
  const names = [...deleted, ...deletedResources.map(resourceText)];
  const text = orphans.length + resources.length + disks.length === 0 ? "no orphans" : `deleted ${names.join(", ") || "nothing"}`;
  printResult(call, shell, { orphans, resources, disks, deleted, deletedResources }, text);
  return exit.done;
};

async function deleteNamedDisks(
  disksAt: ReadonlyMap<OrphanDisk, CloudSettings>,
  call: Invocation,
  shell: Shell,
): Promise<number> {
  if (call.switched("delete")) throw usage("--delete and --delete-disk do not go together", "run one after the other");
  const ids = call.texts("delete-disk").flatMap((value) => value.split(","));
  const named = ids.map((id) => {
    // A copy of a cluster may have a disk of the same id. The vendor's name tells them apart.
    const [match, other] = [...disksAt].filter(([disk]) => disk.id === id || disk.name === id);
    if (match !== undefined && other === undefined) return match;
    throw new Failure(
      exit.notFound,
      `${JSON.stringify(id)} does not name one orphaned disk`,
      "see: aether cloud orphans -o json",
    );
  });
  for (const [disk, settings] of named) await deleteOrphanDisk(disk, settings, shell, call.switched("yes"));
  printResult(call, shell, { deletedDisks: ids }, `deleted ${ids.join(", ")}`);
  return exit.done;
}

async function orphansAt(settings: CloudSettings, known: KnownClusters, shell: Shell): Promise<readonly Found[]> {
  // Lists ask for labels alone; the name of a cluster only matters where something is made or deleted.
  const cloud = cloudProvider("orphans", settings, shell);
  const instances = await provider(cloud.compute.list({ [labelKeys.managed]: "true" }));
  const estimate = await fetchEstimates(settings.provider, instances.length === 0 ? null : cloud);
  return instances.flatMap((instance) => {
    const why = whyOrphan(instance, known);
    if (why === null) return [];
    const { labels } = instance;
    const size = String(instance.facts["size"] ?? "");
    const { zone = "", publicIps = [] } = instance;
    return [
      {
        provider: settings.provider,
        cluster: labels[labelKeys.cluster] ?? "",
        clusterId: labels[labelKeys.clusterId] ?? "",
        node: labels[labelKeys.node] ?? instance.name,
        id: instance.id,
        state: instance.rawState,
        zone,
        size,
        createdAt: instance.createdAt,
        cost: costText(estimate({ size, zone, publicIp: publicIps.length > 0 }), 1),
        why,
        settings,
        instance,
      },
    ];
  });
}

const unknownHere = "no cluster of this id is known here";

/** Null when a cluster claims it, or could. */
export function whyOrphan(instance: Pick<Instance, "id" | "labels">, known: KnownClusters): string | null {
  const id = instance.labels[labelKeys.clusterId] ?? "";
  const cluster = known.clusters.get(id);
  if (cluster === undefined) return unknownHere;
  // The cluster could not be asked which instances it has, so it may claim this one.
  if (cluster.claimed === null) return null;
  if (cluster.claimed.has(instance.id)) return null;
  const node = instance.labels[labelKeys.node] ?? "";
  // While the leader is still making or replacing this node's machine, the vendor may list an instance that the log does not have yet.
  return cluster.unsettled.has(node) ? null : `its cluster runs, and does not know this instance as ${node}`;
}

const columns = (now: number): readonly Column<Orphan>[] => [
  { title: "CLUSTER", cell: ({ cluster }) => cluster },
  { title: "NODE", cell: ({ node }) => node },
  { title: "ID", cell: ({ id }) => id, spare: 2 },
  { title: "STATE", cell: ({ state }) => state },
  { title: "ZONE", cell: ({ zone }) => zone, spare: 3 },
  { title: "SIZE", cell: ({ size }) => size, spare: 4 },
  { title: "AGE", cell: ({ createdAt }) => humanDuration(Math.max(0, now - createdAt)), right: true },
  { title: "COST (ESTIMATE)", cell: ({ cost }) => cost },
  { title: "WHY", cell: ({ why }) => why, long: "wrap" },
];

/** The nodes that answer with a member's certificate. A cluster that this computer does not know may be in use by somebody else. */
async function whoAnswers(group: readonly Found[]): Promise<readonly string[]> {
  const lookups = group.map(async ({ node, why, instance }) => {
    const place = parseAddress(instance.address);
    const address = place === null ? null : reachableAt(instance, place.port);
    if (why !== unknownHere || address === null || carries(instance.labels, agentRole)) return null;
    // The members of a recovered cluster have another id than their machines' labels.
    return (await probeAddress(address, null)).is === "member" ? `${node} (${address})` : null;
  });
  return (await Promise.all(lookups)).filter((one) => one !== null);
}

const livingCluster = (whose: string, alive: readonly string[]): Failure =>
  new Failure(
    exit.rejected,
    `${whose} runs: ${alive.join(", ")} answer. It is not deleted as an orphan, and --yes does not change that`,
    "end it where its journal is, or with its file: aether cluster destroy --config FILE",
  );

/** Agents listen on no port, and follow a recovered cluster under their old labels. Only a stopped machine proves that its agent has ended. */
const mayBeOnDuty = ({ why, instance: { labels, state } }: Found): boolean =>
  why === unknownHere && carries(labels, agentRole) && state !== "stopped" && state !== "deleting";

const livingAgents = (whose: string, agents: readonly string[]): Failure =>
  new Failure(
    exit.rejected,
    `${whose}: agents may be on duty on ${someNames(agents)}. It is not deleted as an orphan, and --yes does not change that`,
    "if no cluster needs them, not even a recovered one, run this on a terminal and type the cluster's name",
  );

/** A machine that a recovery has kept may have the only data of volumes. `--yes` names no volume, so it does not agree to their deletion. */
async function confirmKeptVolumes(found: readonly Found[], known: KnownClusters, call: Invocation, shell: Shell): Promise<void> {
  for (const { cluster, clusterId, node } of found) {
    const volumes = (known.clusters.get(clusterId)?.volumes ?? []).filter((volume) => volume.node === node).map(({ id }) => id);
    if (volumes.every((volume) => confirmedVolumes(call).includes(volume))) continue;
    const what = `this deletes the machine of ${node}, with the data of ${volumes.join(", ")}`;
    const hint = `to copy the data first: aether node ssh ${node}; to give it up, add --confirm-volume ${volumes.join(",")}`;
    if (!shell.inIsTerminal) throw new Failure(exit.rejected, what, hint);
    await confirmByName(shell, what, cluster, false);
  }
}

/** Deletes cluster by cluster, each after the user has typed its name. `yes` skips that, unless members answer or agents may be on duty. */
async function deleteOrphans(found: readonly Found[], shell: Shell, yes: boolean): Promise<readonly string[]> {
  const deleted: string[] = [];
  for (const id of new Set(found.map(({ clusterId, provider: name }) => `${name} ${clusterId}`))) {
    const group = found.filter((one) => `${one.provider} ${one.clusterId}` === id);
    const [first] = group;
    if (first === undefined) throw new Error("a group has members");
    const names = group.map(({ node }) => node).join(", ");
    const whose = `cluster ${first.cluster}, id ${first.clusterId || "none"}, at ${first.provider}`;
    const alive = await whoAnswers(group);
    if (alive.length > 0 && !shell.inIsTerminal) throw livingCluster(whose, alive);
    const agents = group.filter(mayBeOnDuty).map(({ node }) => node);
    if (agents.length > 0 && !shell.inIsTerminal) throw livingAgents(whose, agents);
    const warning =
      (alive.length === 0 ? "" : `, WHICH RUNS: ${alive.join(", ")} answer`) +
      (agents.length === 0 ? "" : `; AGENTS MAY BE ON DUTY on ${someNames(agents)}`);
    const what = `this deletes ${counted(group.length, "instance")} (${names}) of ${whose}${warning}`;
    await confirmByName(shell, what, first.cluster, yes && alive.length + agents.length === 0);
    const { compute } = cloudProvider(first.cluster, first.settings, shell);
    await sideBySide(group, ({ instance }) => provider(compute.delete(instance.id)));
    deleted.push(...group.map(({ id: instance }) => instance));
  }
  return deleted;
}

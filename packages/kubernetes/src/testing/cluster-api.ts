/** Stands in for Cluster API's controllers and for `clusterctl move`, which no registry of packages has. It writes what they write. */
import { clusterNameLabel, clusters, machines } from "../kinds/provider.ts";
import { aetherClusters, aetherMachines, virtualDeployments } from "../kinds/resources.ts";
import { secrets, type OwnerReference, type Resource } from "../kube/objects.ts";
import { idleMachine, type Read, type Stage } from "./stage.ts";

export const definitions: Resource = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  plural: "customresourcedefinitions",
};
export const virtualMachine = { ...idleMachine, rootDisk: "kept", rootVolume: { size: "4Mi" } };
export const bootstrapData = "## template: jinja\n#cloud-config\nruncmd: ['echo ${HOME} the-join-token']\n";

/** Substitutes variables as clusterctl does. One without a value or a default becomes 1. */
export const filled = (text: string, values: Record<string, string>): string =>
  text.replaceAll(/\$\{(\w+)(?::=(.*?))?\}/g, (_all, name: string, otherwise?: string) => values[name] ?? otherwise ?? "1");

export const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: Read): { ownerReferences: OwnerReference[] } => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }],
});

/** Cluster and Machine, with any fields. */
export async function installClusterApi({ kube }: Stage): Promise<void> {
  for (const { kind, plural } of [clusters, machines]) {
    const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
    const versions = [{ name: "v1beta2", served: true, storage: true, schema }];
    const spec = { group: "cluster.x-k8s.io", scope: "Namespaced", names: { kind, plural }, versions };
    await kube.client.create(definitions, { metadata: { name: `${plural}.cluster.x-k8s.io` }, spec });
  }
  await kube.kubectl(["wait", "--for=condition=Established", "crd", "--all"]);
}

/** The Cluster `one`, and the Secret `boot` with bootstrap data. */
export async function addCluster(stage: Stage, namespace: string, isProvisioned: boolean): Promise<Read> {
  await stage.create(secrets, "boot", { stringData: { value: bootstrapData, format: "cloud-config" } }, { namespace });
  const spec = { infrastructureRef: { kind: aetherClusters.kind, name: "one" } };
  const status = { initialization: { infrastructureProvisioned: isProvisioned } };
  return stage.create(clusters, "one", { spec, status }, { namespace });
}

/** A Machine of that Cluster and its AetherMachine. `wanted` goes into the Machine's spec. */
export async function addMachine(
  stage: Stage,
  key: string,
  spec: object = { virtualMachine },
  wanted: object = {},
): Promise<void> {
  const [name = "", namespace = "shop"] = key.split("/").toReversed();
  const metadata = { namespace, labels: { [clusterNameLabel]: "one", "kustomize.toolkit.fluxcd.io/name": "git" } };
  const own = { clusterName: "one", bootstrap: { dataSecretName: "boot" }, ...wanted };
  const machine = await stage.create(machines, name, { spec: own }, metadata);
  await stage.create(aetherMachines, name, { spec }, { ...metadata, ...ownedBy(machine) });
}

/**
 * The steps of cmd/clusterctl/client/cluster/mover.go for one Machine, with one server as source and target: so the copies are made after
 * the deletion. `between` runs while a deleted object still has its finalizers. The Cluster must be paused.
 */
export async function moveMachine(stage: Stage, key: string, between: () => Promise<void>): Promise<void> {
  const copies: [Resource, Read][] = [];
  for (const resource of [virtualDeployments, aetherMachines, machines]) {
    const object = await stage.get(resource, key);
    if (object === undefined) continue;
    copies.unshift([resource, object]);
    const annotations = { "clusterctl.cluster.x-k8s.io/delete-for-move": "" };
    await stage.patch(resource, key, { metadata: { annotations } });
    await stage.remove(resource, key);
    if (object.metadata.finalizers === undefined) continue;
    await between();
    await stage.patch(resource, key, { metadata: { finalizers: [] } });
  }
  let owner: Read | undefined;
  for (const [resource, { metadata, spec }] of copies) {
    const { name, namespace, labels, annotations, finalizers } = metadata;
    owner = await stage.create(
      resource,
      name,
      { spec },
      { namespace, labels, annotations, finalizers, ...(owner && ownedBy(owner)) },
    );
  }
}

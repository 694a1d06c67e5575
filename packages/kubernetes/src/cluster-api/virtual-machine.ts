/** An AetherMachine's virtual machine is an AetherVirtualDeployment of its name, which it owns. */
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { marksOf } from "../deployment/marks.ts";
import { isOwn, removeWorkload } from "../deployment/owned-workload.ts";
import { stoppingText } from "../deployment/status.ts";
import {
  clusterNameLabel,
  findOwner,
  isOfMachine,
  machineMark,
  watchFilterLabel,
  type AetherMachine,
} from "../kinds/provider.ts";
import { aetherMachines, readyOf, virtualDeployments } from "../kinds/resources.ts";
import type { DeploymentSpec, VirtualDeployment } from "../kinds/virtual-deployment.ts";
import type { Informer } from "../kube/informer.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption, ready, stalled, unknown, working, type Outcome } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";
import { labelsWithin, namesDomain } from "./failure-domains.ts";
import type { MachineWork, Observation } from "./machine-work.ts";

export async function observeVirtualMachine(work: MachineWork, deployments: Informer<VirtualDeployment>): Promise<Observation> {
  const { pass, machine } = work;
  const { kube } = pass.context;
  const { metadata, spec } = pass.object;
  const deployment = pass.read(deployments, metadata.name) ?? (await kube.get<VirtualDeployment>(virtualDeployments, metadata));
  // Also for a machine that has run: the new object finds its workload, and never makes a second.
  if (deployment === undefined) return { outcome: await create(work) };
  if (!isOfMachine(deployment))
    return {
      outcome: stalled("Conflict", `somebody else has made an AetherVirtualDeployment ${metadata.name}; use another name`),
    };
  await adopt(pass, deployment);
  const [instance] = deployment.status?.instances ?? [];
  // A domain that the Machine does not name was only a preference. Kept, it would leave the machine without a node, or hold up a drain.
  const own = spec.virtualMachine?.constraints?.labels ?? {};
  const added = Object.keys(deployment.spec.constraints?.labels ?? {}).filter((key) => !Object.hasOwn(own, key));
  const isTried = instance !== undefined || readyOf(deployment)?.reason === "Unschedulable";
  if (!namesDomain(machine) && added.length > 0 && isTried) {
    const labels = Object.fromEntries(added.map((key) => [key, null]));
    await kube.patch(virtualDeployments, metadata, {
      metadata: { uid: deployment.metadata.uid },
      spec: { constraints: { labels } },
    });
  }
  const outcome = mirror(deployment);
  return instance === undefined
    ? { outcome }
    : { outcome, providerID: instance.providerID, node: instance.node, addresses: instance.addresses };
}

/** It is read from the server, because the informer may lack one that was just made. */
export async function deleteVirtualMachine(
  pass: Pass<AetherMachine>,
  deployments: Informer<VirtualDeployment>,
): Promise<Outcome | undefined> {
  const { kube } = pass.context;
  const { metadata } = pass.object;
  pass.read(deployments, metadata.name);
  const deployment = await kube.get<VirtualDeployment>(virtualDeployments, metadata);
  if (deployment === undefined) return removeLeftWorkload(pass);
  if (!isOfMachine(deployment)) return pass.removeFinalizer();
  await adopt(pass, deployment);
  if (deployment.metadata.deletionTimestamp === undefined) await kube.remove(virtualDeployments, deployment.metadata);
  const { status, message = "" } = readyOf(deployment) ?? {};
  return working("Deleting", status === "True" ? "its virtual machine is being stopped" : message, { again: 5_000 });
}

/** The object may have gone without its workload, as with its CRD. */
async function removeLeftWorkload(pass: Pass<AetherMachine>): Promise<Outcome | undefined> {
  const aether = pass.connect();
  const marks = marksOf(pass.object.metadata, aether.access());
  pass.watch(topic.thing(marks.name));
  const whyKept = async (workload: WorkloadShown) => (isOwn(marks, workload) ? undefined : "it is not this machine's");
  const stopping = await removeWorkload({ pass, aether, marks }, true, whyKept);
  return stopping && working("Deleting", stoppingText(stopping));
}

/** Puts back the owner that a restore has dropped, as the contract demands. Ends the pass while the object has an earlier owner. */
async function adopt({ object, context }: Pass<AetherMachine>, deployment: VirtualDeployment): Promise<void> {
  const owner = findOwner(deployment, aetherMachines);
  const { resourceVersion, ownerReferences = [], deletionTimestamp } = deployment.metadata;
  if (owner?.uid === object.metadata.uid) return;
  // The garbage collector's deletion is under way. With this machine as the owner, it would take the virtual machine along.
  if (owner !== undefined || deletionTimestamp !== undefined)
    throw new Interruption(working("Waiting", "its earlier AetherVirtualDeployment is being deleted", { again: "retry" }));
  const metadata = { resourceVersion, ownerReferences: [...ownerReferences, referenceTo(object)] };
  await context.kube.patch(virtualDeployments, deployment.metadata, { metadata });
}

const referenceTo = ({ apiVersion, kind, metadata: { name, uid } }: AetherMachine) => ({
  apiVersion,
  kind,
  name,
  uid,
  controller: true,
});

async function create({ pass, machine, prepare }: MachineWork): Promise<Outcome> {
  const { secretName, domain: chosen } = await prepare();
  const { namespace, name, labels = {} } = pass.object.metadata;
  // A machine that has run has its place, and its spec must be as it was.
  const domain = pass.object.spec.providerID === undefined || namesDomain(machine) ? chosen : undefined;
  const { rootVolume, volumes = [], constraints, cloudInit, ...keys } = pass.object.spec.virtualMachine ?? {};
  const spec: DeploymentSpec = {
    ...keys,
    volumes: [{ name: "root", path: "/", size: "20GiB", ...rootVolume }, ...volumes],
    constraints: { ...constraints, labels: labelsWithin(domain, constraints?.labels, machine) },
    cloudInit: { ...cloudInit, userDataSecretRef: { name: secretName } },
    deletionPolicy: "DeleteVolumes",
  };
  // No other label is copied: Flux and Argo CD prune by theirs.
  const own = { [clusterNameLabel]: machine.spec.clusterName, [watchFilterLabel]: labels[watchFilterLabel] };
  const metadata = {
    namespace,
    name,
    labels: own,
    annotations: { [machineMark]: "" },
    ownerReferences: [referenceTo(pass.object)],
  };
  await pass.context.kube.create(virtualDeployments, { metadata, spec });
  return starting;
}

const starting = working("Starting", "its virtual machine is being made");

function mirror(deployment: VirtualDeployment): Outcome {
  const condition = readyOf(deployment);
  if (condition === undefined) return starting;
  const isStalled = deployment.status?.conditions?.some(({ type }) => type === "Stalled") === true;
  const outcome = isStalled ? stalled : { True: ready, False: working, Unknown: unknown }[condition.status];
  return outcome(condition.reason, condition.status === "True" ? "" : condition.message);
}

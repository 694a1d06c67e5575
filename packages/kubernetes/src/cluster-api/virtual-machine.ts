/** An AetherMachine's virtual machine is an AetherVirtualDeployment of its name, which it owns. */
import { clusterNameLabel, findOwner, watchFilterLabel, type AetherMachine } from "../kinds/provider.ts";
import { aetherMachines, readyOf, virtualDeployments } from "../kinds/resources.ts";
import type { DeploymentSpec, VirtualDeployment } from "../kinds/virtual-deployment.ts";
import type { Informer } from "../kube/informer.ts";
import type { Pass } from "../reconcile/controller.ts";
import { ready, stalled, unknown, working, type Outcome } from "../reconcile/outcome.ts";
import { labelsWithin, namesDomain } from "./failure-domains.ts";
import type { MachineWork, Observation } from "./machine-work.ts";

export async function observeVirtualMachine(work: MachineWork, deployments: Informer<VirtualDeployment>): Promise<Observation> {
  const { pass, machine } = work;
  const [{ kube }, { metadata, spec }] = [pass.context, pass.object];
  const deployment = pass.read(deployments, metadata.name) ?? (await kube.get<VirtualDeployment>(virtualDeployments, metadata));
  if (deployment === undefined && spec.providerID !== undefined)
    return { outcome: stalled("MachineLost", "its AetherVirtualDeployment is gone; delete the Machine") };
  if (deployment === undefined) return { outcome: await create(work) };
  if (!isOwn(pass.object, deployment))
    return { outcome: stalled("Conflict", `the AetherVirtualDeployment ${metadata.name} is not this machine's; delete it`) };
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
  const [{ kube }, { metadata }] = [pass.context, pass.object];
  pass.read(deployments, metadata.name);
  const deployment = await kube.get<VirtualDeployment>(virtualDeployments, metadata);
  if (deployment === undefined || !isOwn(pass.object, deployment)) return pass.removeFinalizer();
  if (deployment.metadata.deletionTimestamp === undefined) await kube.remove(virtualDeployments, deployment.metadata);
  const { status, message = "" } = readyOf(deployment) ?? {};
  return working("Deleting", status === "True" ? "its virtual machine is being stopped" : message, { again: 5_000 });
}

const isOwn = ({ metadata }: AetherMachine, deployment: VirtualDeployment): boolean =>
  findOwner(deployment, aetherMachines)?.uid === metadata.uid;

async function create({ pass, machine, prepare }: MachineWork): Promise<Outcome> {
  const { secretName, domain } = await prepare();
  const { namespace, name, uid, labels = {} } = pass.object.metadata;
  const { rootVolume, volumes = [], constraints, cloudInit, ...keys } = pass.object.spec.virtualMachine ?? {};
  const spec: DeploymentSpec = {
    ...keys,
    // A root disk that is no volume would be lost at each stop.
    volumes: [{ name: "root", path: "/", size: "20GiB", ...rootVolume }, ...volumes],
    constraints: { ...constraints, labels: labelsWithin(domain, constraints?.labels, machine) },
    cloudInit: { ...cloudInit, userDataSecretRef: { name: secretName } },
    deletionPolicy: "DeleteVolumes",
  };
  // No other label is copied: Flux and Argo CD prune by theirs.
  const own = { [clusterNameLabel]: machine.spec.clusterName, [watchFilterLabel]: labels[watchFilterLabel] };
  const ownerReferences = [{ apiVersion: aetherMachines.apiVersion, kind: aetherMachines.kind, name, uid, controller: true }];
  const metadata = { namespace, name, labels: own, ownerReferences };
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

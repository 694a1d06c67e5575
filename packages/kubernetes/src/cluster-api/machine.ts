/** An AetherMachine, in the order of the contract: pause, deletion, owners, finalizer, the machine itself, and its report. */
import {
  clusterNameLabel,
  findOwner,
  hasPauseAnnotation,
  isOfMachine,
  machines,
  type AetherCluster,
  type AetherMachine,
  type Cluster,
  type Machine,
} from "../kinds/provider.ts";
import { aetherClusters, aetherMachines } from "../kinds/resources.ts";
import type { VirtualDeployment } from "../kinds/virtual-deployment.ts";
import type { Parent } from "../deployment/reconcile.ts";
import type { Informer } from "../kube/informer.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption, paused, working, type Outcome } from "../reconcile/outcome.ts";
import { observeBareMetal, releaseBareMetal } from "./bare-metal.ts";
import { listDomains, type DomainChooser } from "./failure-domains.ts";
import type { MachineWork } from "./machine-work.ts";
import { deleteVirtualMachine, observeVirtualMachine } from "./virtual-machine.ts";

export interface Provider {
  readonly clusters: Informer<Cluster>;
  readonly machines: Informer<Machine>;
  readonly aetherClusters: Informer<AetherCluster>;
  readonly aetherMachines: Informer<AetherMachine>;
  readonly deployments: Informer<VirtualDeployment>;
  readonly chooser: DomainChooser;
}

export async function reconcileMachine(pass: Pass<AetherMachine>, provider: Provider): Promise<Outcome | undefined> {
  const { metadata, spec, status } = pass.object;
  const machine = pass.read(provider.machines, findOwner(pass.object, machines)?.name);
  const cluster = pass.read(provider.clusters, machine?.spec.clusterName ?? metadata.labels?.[clusterNameLabel]);
  if (cluster?.spec.paused === true || hasPauseAnnotation(pass.object)) return paused;
  // A deletion needs no owner, which may be gone already.
  if (pass.isDeleted) {
    await pass.confirm();
    return spec.bareMetal === undefined ? deleteVirtualMachine(pass, provider.deployments) : releaseBareMetal(pass);
  }
  if (machine === undefined) return working("WaitingForMachine", "no Machine owns it yet");
  if (cluster === undefined) return working("WaitingForCluster", `there is no Cluster ${machine.spec.clusterName}`);
  const readDomains = () => {
    const { kind, name } = cluster.spec.infrastructureRef ?? {};
    const { by } =
      pass.read(provider.aetherClusters, kind === aetherClusters.kind ? name : undefined)?.spec?.failureDomains ?? {};
    return listDomains(pass.connect(), { by, pool: spec.virtualMachine?.pool, machineClass: spec.bareMetal?.class });
  };
  const prepare: MachineWork["prepare"] = async () => {
    const secretName = machine.spec.bootstrap.dataSecretName;
    if (cluster.status?.initialization?.infrastructureProvisioned !== true)
      throw new Interruption(working("WaitingForClusterInfrastructure", "the Cluster's infrastructure is not provisioned yet"));
    if (secretName === undefined)
      throw new Interruption(working("WaitingForBootstrapData", "the Machine has no bootstrap data yet"));
    const domains = await readDomains();
    await pass.addFinalizer();
    return { secretName, domain: provider.chooser.choose(pass.object, machine, domains) };
  };
  if (spec.providerID !== undefined) await pass.addFinalizer();
  const work = { pass, machine, prepare };
  const { outcome, providerID, node, addresses } = await (spec.bareMetal === undefined
    ? observeVirtualMachine(work, provider.deployments)
    : observeBareMetal(work, spec.bareMetal));
  if (spec.providerID === undefined && providerID !== undefined && outcome.state === "ready")
    await pass.patch({ spec: { providerID } });
  const isElsewhere = node !== undefined && node !== status?.node;
  const place = isElsewhere && {
    node,
    failureDomain: (await readDomains()).find(({ nodes }) => nodes.includes(node))?.name,
    clusterId: pass.connect().access().clusterId,
  };
  // The spec is what a move keeps, so the status follows from it.
  const initialization = pass.object.spec.providerID === undefined ? undefined : { provisioned: true };
  return { ...outcome, status: { initialization, ...(addresses && { addresses }), ...place } };
}

/**
 * What holds for an AetherVirtualDeployment because an AetherMachine owns it. While its owners are not seen, as in the middle of a move, it
 * counts as paused.
 */
export function findParent(pass: Pass<VirtualDeployment>, provider: Provider | undefined): Parent | undefined {
  const owner = findOwner(pass.object, aetherMachines);
  if (owner === undefined && !isOfMachine(pass.object)) return undefined;
  const machine = provider && pass.read(provider.aetherMachines, owner?.name);
  const cluster = provider && pass.read(provider.clusters, pass.object.metadata.labels?.[clusterNameLabel]);
  const isUnseen = (machine === undefined || cluster === undefined) && !pass.isDeleted;
  return {
    isPaused: isUnseen || cluster?.spec.paused === true || (machine !== undefined && hasPauseAnnotation(machine)),
    isProvisioned: machine?.spec.providerID !== undefined,
  };
}

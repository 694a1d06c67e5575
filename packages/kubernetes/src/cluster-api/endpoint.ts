/**
 * The endpoint of an AetherCluster with `controlPlaneRoute` is a VM route in Aether: a port of the entrances that leads to the control plane's
 * machines. The address goes into the cluster's certificates, so it is written only when the entrances serve the port, and never changed.
 */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { ifFound, type Aether, type Answer } from "../aether/client.ts";
import { marksOf } from "../deployment/marks.ts";
import type { AetherCluster, AetherMachine, Cluster, ControlPlaneRoute, Machine } from "../kinds/provider.ts";
import type { Informer } from "../kube/informer.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption, stalled, working } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";
import { chooseMachines, listControlPlane } from "./endpoint-machines.ts";

export interface MachineInformers {
  readonly machines: Informer<Machine>;
  readonly aetherMachines: Informer<AetherMachine>;
}

type Route = Answer<"vmRoutes", "get">;
type Entrances = Answer<"entrances", "list">["entrances"];

/** The VM route and the entrances have no events for a tenant. */
const polled = { again: 2_000 };

/** Ends the pass until `spec.controlPlaneEndpoint` is set and served. */
export async function provideEndpoint(
  pass: Pass<AetherCluster>,
  wanted: ControlPlaneRoute,
  cluster: Cluster,
  informers: MachineInformers,
): Promise<void> {
  const aether = pass.connect();
  const { entrances } = await aether.entrances.list();
  const given = pass.object.spec?.controlPlaneEndpoint?.host || undefined;
  const host = given ?? wanted.host ?? (cluster.spec.controlPlaneEndpoint?.host || chooseHost(entrances));
  const route = await setRoute(pass, wanted, cluster, informers);
  if (!entrances.some(({ state }) => state === "serving")) throw noEntrance();
  if (given !== undefined) return;
  if (route.behind.length > 0)
    throw new Interruption(working("WaitingForEntrances", `the entrances are opening port ${wanted.port}`, polled));
  await pass.patch({ spec: { controlPlaneEndpoint: { host, port: wanted.port } } });
}

/** For an object that is deleted, or has lost its `controlPlaneRoute`. */
export async function removeEndpoint(pass: Pass<AetherCluster>): Promise<undefined> {
  const aether = pass.connect();
  await pass.confirm();
  const name = nameRoute(pass, aether);
  const route = await ifFound(aether.vmRoutes.get(name));
  if (route !== undefined && mayHave(pass, aether, route)) await ifFound(aether.vmRoutes.remove(name));
  await pass.writeStatus({ ...pass.object.status, controlPlaneRoute: undefined, clusterId: undefined });
  return pass.removeFinalizer();
}

async function setRoute(
  pass: Pass<AetherCluster>,
  { port, allow }: ControlPlaneRoute,
  cluster: Cluster,
  informers: MachineInformers,
): Promise<Route> {
  const aether = pass.connect();
  const access = aether.access();
  const name = nameRoute(pass, aether);
  let route = await ifFound(aether.vmRoutes.get(name));
  if (route !== undefined && !mayHave(pass, aether, route)) {
    const next = `to have it here: aether ingress route remove vm-route.${name}`;
    throw new Interruption(stalled("Conflict", `its route was last set by ${route.by}; ${next}`, { again: "retry" }));
  }
  const workloads = chooseWorkloads(pass, cluster, informers, route?.workloads ?? []);
  const body = { port, to: cluster.spec.clusterNetwork?.apiServerPort ?? 6_443, workloads, ...(allow && { allow }) };
  await pass.addFinalizer();
  if (route?.by !== access.name || !route.isRouted || !isSameJson(specOf(route), body)) {
    await aether.vmRoutes.set(name, { body });
    route = await aether.vmRoutes.get(name);
  }
  const controlPlaneRoute = { name, person: access.name, addresses: route.addresses };
  await pass.writeStatus({ ...pass.object.status, controlPlaneRoute, clusterId: access.clusterId });
  return route;
}

const specOf = ({ port, to, workloads, allow }: Route) => ({ port, to, workloads, ...(allow && { allow }) });

function chooseWorkloads(
  pass: Pass<AetherCluster>,
  cluster: Cluster,
  informers: MachineInformers,
  listed: readonly string[],
): readonly string[] {
  const { namespace } = cluster.metadata;
  const access = pass.connect().access();
  pass.watch(topic.controlPlane(cluster.metadata));
  const machines = listControlPlane(informers.machines.all(), cluster);
  const workloadOf = ({ spec }: Machine): string => marksOf({ namespace, name: spec.infrastructureRef?.name ?? "" }, access).name;
  const bridged = machines.filter(({ spec }) => {
    const own = pass.read(informers.aetherMachines, spec.infrastructureRef?.name);
    return own === undefined || own.spec.virtualMachine?.network !== undefined;
  });
  if (machines.length > 0 && bridged.length === 0) {
    const next = "give the control plane's template virtualMachine.network, or bring an endpoint of your own";
    throw new Interruption(stalled("InvalidSpec", `controlPlaneRoute leads only to virtual machines in a network; ${next}`));
  }
  const workloads = chooseMachines(bridged, (machine) => listed.includes(workloadOf(machine))).map(workloadOf);
  for (const workload of workloads) pass.watch(topic.thing(workload));
  return workloads.toSorted();
}

function nameRoute({ object }: Pass<AetherCluster>, aether: Aether): string {
  const { name } = marksOf(object.metadata, aether.access());
  const known = object.status?.controlPlaneRoute?.name ?? name;
  if (known === name) return name;
  const message = `its route ${known} is of another tenant than the namespace's credentials; put those of that tenant back`;
  throw new Interruption(stalled("CredentialsChanged", message));
}

/** An object that was moved here has its finalizer and no status. It takes the route from whoever has it, but only once, as machines do. */
function mayHave(pass: Pass<AetherCluster>, aether: Aether, { by }: Route): boolean {
  const former = pass.object.status?.controlPlaneRoute?.person;
  return by === aether.access().name || by === former || (former === undefined && pass.hasFinalizer);
}

/** One of several entrances is never chosen: the Kubernetes cluster would depend on that node for good. */
function chooseHost(entrances: Entrances): string {
  const virtual = new Set(entrances.flatMap(({ settings }) => settings.virtual?.address ?? []));
  const [host = "", ...others] = virtual.size > 0 ? virtual : entrances.map((entrance) => entrance.host);
  if (host === "") throw noEntrance();
  if (others.length === 0 && !/^(?:127\.|::1$)/.test(host)) return host;
  const next = "set spec.controlPlaneRoute.host to a DNS name of theirs, or see --virtual-address in: aether ingress open --help";
  throw new Interruption(stalled("NoAddress", `the entrances have no single address for machines; ${next}`, { again: "retry" }));
}

const noEntrance = (): Interruption =>
  new Interruption(working("NoEntrance", "no entrance serves; see: aether ingress list", { again: "retry" }));

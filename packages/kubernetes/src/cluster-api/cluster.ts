/** An AetherCluster makes nothing in Aether, so it has no finalizer. It passes on an endpoint, and lists the failure domains. */
import { clusters, findOwner, hasPauseAnnotation, type AetherCluster, type Cluster } from "../kinds/provider.ts";
import type { Informer } from "../kube/informer.ts";
import type { Pass } from "../reconcile/controller.ts";
import { paused, ready, working, type Outcome } from "../reconcile/outcome.ts";
import { listDomains } from "./failure-domains.ts";

/** The contract's limit. */
const domainsMax = 100;
/** A tenant gets no events about nodes. */
const refreshMs = 15_000;

export async function reconcileCluster(pass: Pass<AetherCluster>, owners: Informer<Cluster>): Promise<Outcome | undefined> {
  const { metadata, spec } = pass.object;
  // The book calls it a label, and Cluster API's code reads an annotation.
  if ("cluster.x-k8s.io/managed-by" in { ...metadata.labels, ...metadata.annotations }) return undefined;
  const cluster = pass.read(owners, findOwner(pass.object, clusters)?.name);
  if (cluster?.spec.paused === true || hasPauseAnnotation(pass.object)) return paused;
  if (cluster === undefined) return working("WaitingForCluster", "no Cluster owns it yet");
  const domains = await listDomains(pass.connect(), spec?.failureDomains ?? {});
  const endpoints = [spec?.controlPlaneEndpoint, cluster.spec.controlPlaneEndpoint];
  if (!endpoints.some((endpoint) => (endpoint?.host ?? "") !== "" && (endpoint?.port ?? 0) > 0))
    return working("WaitingForEndpoint", "set spec.controlPlaneEndpoint, with host and port, here or in the Cluster");
  // A control plane puts its next machine where it has the fewest, which would be the very domain that has failed.
  const failureDomains = domains
    .slice(0, domainsMax)
    .map(({ name, labels, available }) => ({ name, controlPlane: available, attributes: labels }));
  const status = { initialization: { provisioned: true }, failureDomains: domains.length === 0 ? undefined : failureDomains };
  const isSpread = domains.length > 1 || spec?.failureDomains?.by === "None";
  const advice = "with fewer than two failure domains, the control plane's machines may share a node; see spec.failureDomains.by";
  return ready("Provisioned", isSpread ? "" : advice, { status, again: refreshMs });
}

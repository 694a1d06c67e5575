/** What Aether makes at Google Cloud beside machines. It makes no network, because a project has a default one. */
import { asEffect } from "../contract/failure.ts";
import type { CloudResource, Infrastructure, ResourceKind, ResourceRequest } from "../contract/infrastructure.ts";
import { applyLabels, labelFault } from "../contract/labels.ts";
import type { Labels } from "../contract/provider.ts";
import { fault } from "./failure.ts";
import { deleteFirewall, ensureFirewall, listFirewalls, type FirewallParts } from "./firewall.ts";
import { deleteBalancer, ensureBalancer, listBalancers } from "./passthrough-balancer.ts";
import { deleteServiceAccount, ensureServiceAccount, listServiceAccounts, type IdentityParts } from "./service-account.ts";

type Parts = FirewallParts & IdentityParts;

/**
 * Roles and firewall rules belong to no region, and a Shared VPC holds the rules of several projects. So each object records where its
 * machines are. A scan elsewhere, which may not see those machines, then cannot take the object for an orphan.
 */
const placeKey = "place";

const kinds = {
  firewall: { list: listFirewalls, remove: deleteFirewall },
  identity: { list: listServiceAccounts, remove: deleteServiceAccount },
  "load-balancer": { list: listBalancers, remove: deleteBalancer },
};

const isMadeHere = (kind: ResourceKind): kind is keyof typeof kinds => kind in kinds;

/** The parts come late, because finding the project may take a call. */
export function makeInfrastructure(findParts: (signal: AbortSignal) => Promise<Parts>): Infrastructure {
  const withLabels = <Result>(labels: Labels, run: (parts: Parts, placed: Labels, signal: AbortSignal) => Promise<Result>) =>
    asEffect(async (signal) => {
      const message = labelFault(labels);
      if (message !== null) throw fault({ _tag: "Invalid", op: "select resources", message });
      const parts = await findParts(signal);
      return run(parts, { ...labels, [placeKey]: `${parts.project}/${parts.region}` }, signal);
    });
  const ensure = (
    request: ResourceRequest,
    run: (parts: Parts, placed: ResourceRequest, signal: AbortSignal) => Promise<CloudResource>,
  ) => withLabels(request.owner, async (parts, owner, signal) => withoutPlace(await run(parts, { ...request, owner }, signal)));
  return {
    ensureFirewall: (request, ports) => ensure(request, (parts, placed, signal) => ensureFirewall(parts, placed, ports, signal)),
    ensureIdentity: (request) => ensure(request, (parts, { owner }, signal) => ensureServiceAccount(parts, owner, signal)),
    ensureLoadBalancer: (request, ports, essential = []) =>
      ensure(request, (parts, placed, signal) => ensureBalancer(parts, placed, ports, essential, signal)),
    list: (kind, selector) =>
      withLabels(selector, async (parts, labels, signal) =>
        isMadeHere(kind) ? (await kinds[kind].list(parts, labels, signal)).map(withoutPlace) : [],
      ),
    delete: (resource) =>
      withLabels(resource.labels, async (parts, labels, signal) => {
        const wasThere = isMadeHere(resource.kind) && (await kinds[resource.kind].remove(parts, { ...resource, labels }, signal));
        return wasThere ? "deleted" : "absent";
      }),
  };
}

const withoutPlace = (resource: CloudResource): CloudResource => ({
  ...resource,
  labels: applyLabels(resource.labels, { unset: [placeKey] }),
});

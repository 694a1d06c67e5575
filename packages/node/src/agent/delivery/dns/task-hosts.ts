/** The names by which one task knows the services that it uses, and its peers. */
import { applicationServiceName, clusterDomain, serviceName } from "@aether/core/internal/delivery/discovery/naming";
import { seenName } from "@aether/core/internal/workloads/spec/bindings";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { isComposeService } from "../../workloads/runtime/own-interface.ts";
import type { ApplicationNames } from "./application-names.ts";
import type { Peer } from "./directory.ts";

/**
 * The service's id for each host name. Of these, a later one wins over an earlier: a peer's further names, its id, its name within the
 * task's own application, the names in `uses`, and `host_aliases`.
 */
export function listHostNames(
  { scope, template }: Pick<Task, "scope" | "template">,
  peers: readonly Peer[],
  names: ApplicationNames,
): ReadonlyMap<string, string> {
  const ofPeers = [
    ...peers.flatMap(({ service, names: further }) => further.map((name) => [name, service] as const)),
    ...peers.map(({ service }) => [service, service] as const),
  ];
  const ownPeers = peers.flatMap(({ service }) =>
    names
      .shortNamesOf(service)
      .filter((name) => scope !== undefined && names.resolve(scope, name) === service)
      .map((name) => [name, service] as const),
  );
  // A name of the task's own application never leads to another's service, also while its own has no address.
  const isOwnName = (name: string): boolean => names.isShadowed(scope, name);
  return new Map([
    ...ofPeers.filter(([name]) => !isOwnName(name)),
    ...ownPeers,
    ...(template.uses ?? []).map((id) => [seenName(template, id), id] as const),
    ...Object.entries(template.hostAliases ?? {}),
  ]);
}

/** As under Docker, the names of a Compose service lead to the container that asks, so that a program can listen at them. */
export function listOwnHosts(task: Task, names: ApplicationNames): Readonly<Record<string, string>> {
  const { scope, template, network } = task;
  if (network === undefined || scope === undefined || !isComposeService(task)) return {};
  const own = [...names.shortNamesOf(scope).slice(-1), ...(template.container?.peerNames ?? [])];
  // A link may give one of these names to another service.
  const isFree = (name: string): boolean => {
    const linked = template.hostAliases?.[name];
    return name !== "localhost" && (linked === undefined || linked === scope);
  };
  return Object.fromEntries(own.filter(isFree).map((name) => [name, network.address]));
}

/** The service's name in DNS for this scope. Its id is preferred, since no rename changes that. */
export function dnsNameOf(names: ApplicationNames, scope: string | undefined, id: string): string {
  const named = names.isShadowed(scope, id) ? names.serviceOf(id) : undefined;
  return `${named === undefined ? serviceName(id) : applicationServiceName(named)}.${clusterDomain}`;
}

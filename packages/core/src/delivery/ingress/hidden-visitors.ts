/**
 * The load balancer that Aether creates at Hetzner connects to the entrances from its own address. An allow list with that address would
 * admit everybody, and an entrance that trusts it would believe any visitor's X-Forwarded-For. So whichever comes second is refused.
 */
import { createdResourcesIn, hidesVisitorAddresses } from "../../config/created-resources.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { parseIpOrSubnet, subnetsOverlap } from "../../kernel/ip.ts";

/** Networks whose addresses get more than other visitors. */
export interface AddressList {
  /** Such as "the entrance n1 trusts". */
  readonly clause: string;
  readonly networks: readonly string[];
}

interface Allowing {
  readonly allow?: readonly string[];
}

/** The log does not have the balancer's private address, so all of them count. A proxy also matches IPv4 addresses against the last range. */
const privateRanges = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "::ffff:0:0/96"];

const ownBalancerHint =
  "set create_load_balancer = false and use your own with the PROXY protocol: docs/guides/delivery/load-balancers.md";

export const allowedByRoutes = (service: string, routes: readonly Allowing[]): AddressList => ({
  clause: `a route of ${service} allows`,
  networks: routes.flatMap(({ allow = [] }) => allow),
});

export const allowedInMaintenance = (service: string, maintenance: Allowing | null | undefined): AddressList => ({
  clause: `the maintenance of ${service} allows`,
  networks: maintenance?.allow ?? [],
});

export const trustedByEntrance = (node: string, settings: { readonly trustedProxies?: readonly string[] }): AddressList => ({
  clause: `the entrance ${node} trusts`,
  networks: settings.trustedProxies ?? [],
});

export function hiddenVisitorRefusal(configuration: unknown, lists: readonly AddressList[]): Rejection | undefined {
  if (!hidesVisitorAddresses(configuration)) return undefined;
  // Without a private network, the balancer connects from its public address.
  const sources = privateRanges.concat(createdResourcesIn(configuration)?.load_balancer_address ?? []).map(parseIpOrSubnet);
  for (const { clause, networks } of lists) {
    const network = networks.find((one) => sources.some((source) => subnetsOverlap(source, parseIpOrSubnet(one))));
    if (network === undefined) continue;
    const message = `${clause} ${network}, which could mean everybody: Hetzner's load balancer hides each visitor's address behind its own`;
    return reject("conflict", message, `do without that network (a route can have password_secret), or ${ownBalancerHint}`);
  }
  return undefined;
}

/** For the allow lists that are not refused. */
export function hiddenVisitorWarnings(configuration: unknown, lists: readonly AddressList[]): readonly string[] {
  if (!hidesVisitorAddresses(configuration)) return [];
  return lists
    .filter(({ networks }) => networks.length > 0)
    .map(
      ({ clause }) =>
        `${clause} only some addresses, and so admits nobody through the load balancer, which hides them at Hetzner; ` +
        `let those visitors use an entrance's own address, or ${ownBalancerHint}`,
    );
}

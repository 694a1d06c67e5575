/**
 * Which challenge proves a host to the ACME server:
 * - A wildcard has only the DNS challenge, and needs a zone.
 * - Its apex takes the DNS challenge too. Both have their record at one name, so the zone's key may write it.
 * - Any other host takes it only in a zone with `allHosts`, and otherwise the HTTP challenge.
 *
 * The HTTP challenge needs the host's visitors to reach the cluster. The DNS challenge proves any name in the zone, so a tenant gets it only
 * for a host that its policy grants, even if it has had the route since before there were grants.
 */
import type { World } from "../../kernel/world.ts";
import { isHostGranted } from "../../workloads/tenant/grants.ts";
import { isWildcard } from "../routing/plan.ts";
import { acmeZones, certificates } from "./state.ts";
import type { AnyZone } from "./zone-events.ts";

export type ChallengeChoice =
  | { readonly kind: "http" }
  | { readonly kind: "dns"; readonly zoneName: string; readonly zone: AnyZone; readonly recordName: string }
  | { readonly kind: "none"; readonly why: string };

const isAtOrBelow = (name: string, domain: string): boolean => name === domain || name.endsWith(`.${domain}`);

export function chooseChallenge(world: World, host: string, tenant: string | null): ChallengeChoice {
  const found = findZone(world, host);
  const isGranted = tenant === null || isHostGranted(world, tenant, host);
  if (!isWildcard(host)) {
    const isApex = world.get(certificates, `*.${host}`)?.row.source === "acme";
    return found !== undefined && isGranted && (isApex || found.zone.allHosts) ? found : { kind: "http" };
  }
  if (found === undefined)
    return {
      kind: "none",
      why: "a wildcard needs the DNS challenge, and no zone is named for it; see: aether ingress tls zone set --help",
    };
  if (!isGranted)
    return {
      kind: "none",
      why: `tenant ${tenant} has no grant for it; an operator adds one with: aether tenant set ${tenant} --hosts LIST`,
    };
  return found;
}

/** The longest domain wins. A delegation wins over a zone of the same name. */
function findZone(world: World, host: string): (ChallengeChoice & { readonly kind: "dns" }) | undefined {
  const name = isWildcard(host) ? host.slice(2) : host;
  const candidates = [...world.all(acmeZones)]
    .toSorted((a, b) => (a.id < b.id ? -1 : 1))
    .flatMap(({ id: zoneName, row: { zone } }) => [
      ...zone.delegated.map((domain) => ({
        domain,
        rank: 2 * domain.length + 1,
        zoneName,
        zone,
        recordName: `${name}.${zoneName}`,
      })),
      { domain: zoneName, rank: 2 * zoneName.length, zoneName, zone, recordName: `_acme-challenge.${name}` },
    ]);
  const [best] = candidates.filter(({ domain }) => isAtOrBelow(name, domain)).toSorted((a, b) => b.rank - a.rank);
  return best && { kind: "dns", zoneName: best.zoneName, zone: best.zone, recordName: best.recordName };
}

/** What the key `uses` puts into an instance's environment. */
import { addressText } from "../../kernel/address.ts";
import type { Endpoint } from "./endpoint.ts";
import { clusterDomain, serviceName } from "./naming.ts";

const addressesMax = 100;

export const variable = (name: string): string => name.toUpperCase().replaceAll("-", "_");

/**
 * `turn` picks the instance for `_HOST` and `_PORT`, so that clients spread over the instances. Without an instance those variables are
 * left out. `service` is the name by which the workload knows it.
 */
export function serviceVariables(
  service: string,
  instances: readonly Endpoint[],
  turn: number,
  dnsName = `${serviceName(service)}.${clusterDomain}`,
): Record<string, string> {
  const prefix = `AETHER_SERVICE_${variable(service)}`;
  const addresses = instances.slice(0, addressesMax).map(({ host, ports }) => addressText({ host, port: ports[0]?.port ?? 0 }));
  const chosen = instances[turn % instances.length];
  return {
    [`${prefix}_NAME`]: dnsName,
    [`${prefix}_ADDRESSES`]: addresses.join(","),
    ...(chosen && {
      [`${prefix}_HOST`]: chosen.host,
      ...(chosen.ports[0] && { [`${prefix}_PORT`]: String(chosen.ports[0].port) }),
      ...Object.fromEntries(chosen.ports.map(({ name, port }) => [`${prefix}_PORT_${variable(name)}`, String(port)])),
    }),
  };
}

/** The lasting address, as HOST:PORT: for the first port, and for each by its name. */
export function addressVariables(
  service: string,
  address: { readonly host: string; readonly ports: readonly { readonly name: string; readonly port: number }[] } | undefined,
): Record<string, string> {
  const prefix = `AETHER_SERVICE_${variable(service)}_ADDRESS`;
  const { host = "", ports = [] } = address ?? {};
  const named = ports.toReversed().map(({ name, port }) => [`${prefix}_${variable(name)}`, addressText({ host, port })] as const);
  return { ...Object.fromEntries(named), ...(ports[0] && { [prefix]: addressText({ host, port: ports[0].port }) }) };
}

/** A service's lasting address: docs/internals/delivery.md. Agents load this file, so it imports no Schema. */
import type { Template } from "../../workloads/spec/spec.ts";
import type { AddressFields } from "./events.ts";

/** The row, and what every agent gets as "service-address/NAME". */
export type AddressRow = typeof AddressFields.Type;

/** Default ports start here, high enough that an agent without root may listen on them. */
const firstDefaultPort = 8_000;

/**
 * The number of each port at the lasting address: its `service`, else its `to` or `host`, else a default. Only `service` may take a number
 * that another port has.
 */
export function lastingPorts(ports: Template["ports"]): readonly number[] {
  const taken = ports.map(({ service }) => service);
  const isFree = (number: number, at: number): boolean =>
    ports.every((other, its) => taken[its] !== number || (other.protocol === "udp") !== (ports[at]?.protocol === "udp"));
  for (const [at, { to, host }] of ports.entries())
    taken[at] ??= [to, host].find((number) => number !== undefined && isFree(number, at));
  return ports.map((_port, at) => {
    let number = firstDefaultPort + at;
    while (!isFree(number, at)) number++;
    return (taken[at] ??= number);
  });
}

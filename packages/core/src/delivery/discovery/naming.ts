/** The DNS names of endpoints (docs/guides/delivery/names.md), in lower case and without the domain. */
import type { Endpoint } from "./endpoint.ts";

/** The top-level domain that nodes answer for. */
export const clusterDomain = "aether";

type Port = Endpoint["ports"][number];

export const serviceName = (service: string): string => `${service}.service`;
export const instanceName = ({ service, slot }: Pick<Endpoint, "service" | "slot">): string =>
  `${service}.${slot}.instance`.toLowerCase();
/** It means the same in every application. An instance has its slot before it. */
export const applicationServiceName = ({ application, name }: { readonly application: string; readonly name: string }): string =>
  `${name}.${application}.app`;
export const poolName = ({ pool }: Endpoint): string => `${pool}.pool`.toLowerCase();

/** The labels that go before a name to ask for this port's SRV record (RFC 2782). */
export const portLabels = ({ name, protocol }: Port): string => `_${name}._${protocol === "udp" ? "udp" : "tcp"}`;

/** The service's name, for the workload of one of its releases. */
export const serviceOfWorkload = (workload: string): string => workload.replace(/-r\d+$/, "");

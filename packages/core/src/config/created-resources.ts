/**
 * What Aether has created at the vendor beside machines. The stored configuration lists it in the section `created`, which no file has.
 * Each resource also fills the key that would have named it, so a leader of any release makes its machines with it.
 * All arguments are configurations as `redactConfiguration` writes them.
 */
import type { CloudName } from "./cloud-settings.ts";
import { isSameJson } from "../kernel/canonical-json.ts";

export interface CreatedResources {
  /** The cluster id in the resources' labels. */
  readonly cluster_id: string;
  readonly network?: string;
  readonly firewall?: string;
  readonly identity?: string;
  readonly placement_group?: string;
  readonly load_balancer?: string;
  /** An IP address, or at AWS a DNS name. */
  readonly load_balancer_address?: string;
}

type Section = Readonly<Record<string, unknown>>;

interface Stored extends Partial<Readonly<Record<CloudName, Section>>> {
  readonly cloud?: { readonly provider?: CloudName; readonly create_load_balancer?: boolean };
  readonly created?: CreatedResources;
}

const sectionsOf = (configuration: unknown): Stored => configuration ?? {};

export const createdResourcesIn = (configuration: unknown): CreatedResources | undefined => sectionsOf(configuration).created;

export const wantsLoadBalancer = (configuration: unknown): boolean =>
  sectionsOf(configuration).cloud?.create_load_balancer === true;

/** The load balancers that Aether creates at the other vendors keep the visitor's address. */
export function hidesVisitorAddresses(configuration: unknown): boolean {
  const { cloud, created } = sectionsOf(configuration);
  return cloud?.provider === "hetzner" && (wantsLoadBalancer(configuration) || created?.load_balancer !== undefined);
}

/** A key that the file sets itself goes before the created resource. */
export function withCreatedResources(configuration: unknown, created: CreatedResources): unknown {
  const sections = sectionsOf(configuration);
  const provider = sections.cloud?.provider;
  if (provider === undefined || !Object.hasOwn(vendorKeys, provider)) return configuration;
  const filled = Object.entries(vendorKeys[provider](created)).filter(([, value]) => value !== undefined);
  return { ...sections, [provider]: { ...Object.fromEntries(filled), ...sections[provider] }, created };
}

/** The configuration as its file has it. */
export function withoutCreatedResources(configuration: unknown): unknown {
  const { created, ...sections } = sectionsOf(configuration);
  const provider = sections.cloud?.provider;
  if (created === undefined || provider === undefined) return configuration;
  const filled = vendorKeys[provider](created);
  const ofFile = Object.entries(sections[provider] ?? {}).filter(([key, value]) => !isSameJson(filled[key], value));
  return { ...sections, [provider]: Object.fromEntries(ofFile) };
}

/** Whether the file gives the machines a firewall of its own. */
export function namesFirewall(configuration: unknown): boolean {
  const sections = sectionsOf(withoutCreatedResources(configuration));
  const provider = sections.cloud?.provider;
  if (provider === undefined || !Object.hasOwn(vendorKeys, provider)) return false;
  const ofFirewall = Object.entries(vendorKeys[provider]({ cluster_id: "", firewall: "any" }));
  return ofFirewall.some(([key, value]) => value !== undefined && sections[provider]?.[key] !== undefined);
}

const vendorKeys: Readonly<Record<CloudName, (created: CreatedResources) => Section>> = {
  hetzner: ({ network, firewall, placement_group }) => ({ network, firewalls: firewall && [firewall], placement_group }),
  aws: ({ firewall, identity }) => ({ security_groups: firewall && [firewall], instance_profile: identity }),
  gcp: ({ firewall, identity }) => ({ tags: firewall && [firewall], service_account: identity }),
  azure: ({ network, firewall, identity }) => ({ subnet: network, security_group: firewall, identity }),
};

/**
 * Carries the resources over into a changed configuration. A file without `create_load_balancer` keeps the load balancer, because an
 * old copy of the file must not cost the domain its address.
 */
export function keepCreatedResources(wanted: unknown, inForce: unknown): unknown {
  const created = createdResourcesIn(wanted) ?? createdResourcesIn(inForce);
  if (created === undefined) return wanted;
  const sections = sectionsOf(wanted);
  const keepsBalancer = sections.cloud?.create_load_balancer === undefined && wantsLoadBalancer(inForce);
  const cloud = keepsBalancer ? { ...sections.cloud, create_load_balancer: true } : sections.cloud;
  return withCreatedResources({ ...sections, cloud }, created);
}

/** Nodes in the JSON of Ansible's inventory scripts (docs.ansible.com, "Developing dynamic inventory"). */
import { parseAddress } from "@aether/core/internal/kernel/address";
import { poolAmong } from "@aether/core/internal/workloads/pool/state";
import type { NodeAnswer } from "../../base/context/api.ts";

export type Selecting = Parameters<typeof poolAmong>[0];

export interface Inventory {
  readonly [group: string]: unknown;
  readonly _meta: { readonly hostvars: Readonly<Record<string, object>> };
}

/** Nodes that have no host, yet or any more, are left out. */
export function ansibleInventory(nodes: readonly NodeAnswer[], selecting: Selecting): Inventory {
  const groups = new Map<string, Set<string>>();
  const hostvars = new Map<string, object>();
  for (const { name, member, left, address, roles, duty, contact, agent: anyAgent } of nodes) {
    const agent = anyAgent?.joined === true && !anyAgent.revoked ? anyAgent : undefined;
    if (left || (member === 0 ? agent === undefined : address === null)) continue;
    const host = member === 0 ? address : (parseAddress(address ?? "")?.host ?? null);
    const pool = agent && poolAmong(selecting, agent);
    const names = [
      ...roles.map((role) => `role_${role}`),
      ...(agent === undefined ? [] : [`pool_${pool}`, `class_${agent.class}`]),
      ...Object.entries(agent?.labels ?? {}).flatMap(([key, value]) => [`label_${key}`, `label_${key}_${value}`]),
    ];
    for (const group of names.map(groupName)) groups.set(group, (groups.get(group) ?? new Set<string>()).add(name));
    hostvars.set(name, {
      ...(host !== null && { ansible_host: literal(host) }),
      aether_roles: roles,
      aether_duty: duty,
      aether_contact: contact,
      ...(agent && {
        aether_pool: pool,
        aether_class: agent.class,
        aether_labels: Object.fromEntries(Object.entries(agent.labels).map(([key, value]) => [key, literal(value)])),
        aether_version: agent.version === null ? null : literal(agent.version),
      }),
    });
  }
  const sorted = [...groups].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return {
    ...Object.fromEntries(sorted.map(([group, hosts]) => [group, { hosts: [...hosts] }])),
    _meta: { hostvars: Object.fromEntries(hostvars) },
  };
}

/** Ansible warns of a group whose name is no identifier. */
const groupName = (text: string): string => text.replaceAll(/[^A-Za-z0-9_]/gu, "_");

/** Ansible evaluates a variable's text as a Jinja template, lookups included, unless it comes in this wrapper. */
const literal = (text: string): unknown => (/[{#]/.test(text) ? { __ansible_unsafe: text } : text);

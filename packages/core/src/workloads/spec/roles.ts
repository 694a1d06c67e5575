/**
 * A role is a further check of a service's instances, and a second address that leads to those that pass it
 * (docs/internals/delivery.md). Agents load this file, so it imports no Schema.
 */
import type { Template } from "./spec.ts";

export type Role = NonNullable<Template["roles"]>[number];

/** At most one instance gets the connections of this role. */
export const primaryRole = "primary";
/** A caller's node must see a failover within 2 s, so the times are no keys. */
export const roleCheckMs = { interval: 500, timeout: 1_000 };

export const roleNamesOf = ({ roles = [] }: Template): readonly string[] => roles.map(({ name }) => name);

/** What people write for the role's address. */
export const roleAddressName = (service: string, role: string): string => `${service}-${role}`;

/** What the cluster binds that name to. No service's id has a dot. */
export const roleAddressId = (service: string, role: string): string => `${service}.${role}`;

/** For an entry of a bound template's `uses`. */
export const serviceOfUsed = (id: string): string => id.replace(/\..*/, "");
export const roleOfUsed = (id: string): string | undefined => id.split(".")[1];

/** What a caller's node checks. It cannot run a command, so for such a role it only connects, and takes the claim from the endpoint. */
export function checkOfRole({ port, path }: Role): NonNullable<Template["readiness"]> {
  const times = { intervalMs: roleCheckMs.interval, timeoutMs: roleCheckMs.timeout, graceMs: 0, failures: 1 };
  return { ...(path === undefined ? { type: "tcp" } : { type: "http", path }), ...(port !== undefined && { port }), ...times };
}

/** The template with the role's check in place of its readiness check, for the code that makes or describes that. */
export const withRoleAsReadiness = (template: Template, role: Role): Template => ({ ...template, readiness: checkOfRole(role) });

/** What the instance's own node checks. */
export function ownCheckOfRole(role: Role): NonNullable<Template["readiness"]> {
  const { port: _port, ...times } = checkOfRole(role);
  return role.command === undefined ? checkOfRole(role) : { ...times, type: "exec", command: role.command };
}

/** What a container asks of its node beyond the usual. Agents load this file, so it imports nothing of Effect. */
import { isExtraCapability } from "../../identity/admin/host-access.ts";
import type { Template } from "./spec.ts";

export const extraCapabilities = ({ container }: Pick<Template, "container">): readonly string[] =>
  (container?.capabilities ?? []).filter(isExtraCapability);

export const devicePaths = ({ container }: Pick<Template, "container">): readonly string[] =>
  (container?.devices ?? []).map(({ source }) => source);

/** What an operator can grant to an application. Each is also a flag of `aether app access grant`. */
export const hostAccessKinds = ["privileged", "host-network", "engine-socket"] as const;
export type HostAccess = (typeof hostAccessKinds)[number];

export function listHostAccess({ container = {} }: Pick<Template, "container">): readonly HostAccess[] {
  const asked = {
    privileged: container.privileged,
    "host-network": container.hostNetwork,
    "engine-socket": container.engineSocket,
  };
  return hostAccessKinds.filter((kind) => asked[kind] !== undefined);
}

/** Whether it is a container with a network apart from its node's. One with `host_network` is reached, and reaches others, as a process. */
export const hasContainerNetwork = ({ kind, container }: Pick<Template, "kind" | "container">): boolean =>
  kind === "container" && container?.hostNetwork !== true;

export const grantCommand = (application: string, access: readonly HostAccess[]): string =>
  [`aether app access grant ${application}`, ...access.map((kind) => `--${kind}`)].join(" ");

/**
 * Where a task answers. Its `host` and `ports` are always the node's. A task with an interface in the private network answers at an address
 * and at ports of its own, and has only its published ports on the node.
 */
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { Task } from "./runtime.ts";
import { hasContainerNetwork } from "@aether/core/internal/workloads/spec/privileges";

export const hasOwnInterface = ({ network }: Pick<Task, "network">): boolean => network !== undefined && network.link !== "host";

/** Whether it is a container to which its engine gives an address. */
export const isInEngineNetwork = (task: Task): boolean =>
  hasContainerNetwork(task.template) && !hasOwnInterface(task) && task.template.container?.networkOf === undefined;

/**
 * Whether the task gets what Docker gives a service unasked. The conversion of a Compose file writes both keys, so a project that runs
 * already gets this at its next start, and needs no new release.
 */
export const isComposeService = ({ network, template: { container } }: Pick<Task, "network" | "template">): boolean =>
  network?.link === "veth" && container?.peerGroup !== undefined && container.networks !== undefined;

/** What a container sees as its own name. */
export const hostNameOf = ({ template, workload, slot }: Task): string =>
  template.container?.hostname ?? `${workload}-${slot}`.slice(0, 64);

/** The task with the address and the ports at which it answers. */
export function atOwnAddress(task: Task): Task {
  const { network, template } = task;
  if (network === undefined || network.link === "host") return task;
  const lasting = lastingPorts(template.ports);
  const ports = template.ports.map(({ name, to, host }, index) => [name, to ?? host ?? lasting[index] ?? 0] as const);
  return { ...task, host: network.address, ports: Object.fromEntries(ports) };
}

export const listReportedPorts = ({ ports }: Task): PlacementReport["ports"] =>
  Object.entries(ports).map(([name, port]) => ({ name, port }));

/** What a receipt says of the task's link. */
export function reportLink(task: Task | null): Pick<PlacementReport, "link" | "published"> {
  if (task?.network === undefined) return {};
  const published = hasOwnInterface(task) ? listReportedPorts(task) : [];
  return { link: task.network.link, ...(published.length > 0 && { published }) };
}

/** Whether a program that is not root needs a permission to listen at the task's ports. */
export function hasLowPort(task: Task): boolean {
  const ports = hasOwnInterface(task) ? Object.values(atOwnAddress(task).ports) : task.template.ports.map(({ host }) => host);
  return ports.some((port) => port !== undefined && port < 1_024);
}

/** The names in a container's /etc/hosts. An engine adds the container's own only for a network that it has made. */
export function listHostEntries(task: Task): readonly string[] {
  const { network, hosts = {}, host, template } = task;
  const own = network?.link === "veth" ? { [hostNameOf(task)]: network.address } : {};
  const entries = { ...own, ...hosts, ...template.container?.extraHosts };
  return Object.entries(entries).map(([name, address]) => `${name}:${address === "node" ? host : address}`);
}

/** The DNS servers of a container. */
export const listNameservers = ({ template, resolver }: Task): readonly string[] =>
  template.container?.nameservers ?? resolver?.nameservers ?? [];

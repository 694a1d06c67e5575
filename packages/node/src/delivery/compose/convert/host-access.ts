/** What a service has of its node, for which its application needs a grant (docs/guides/workloads/container-privileges.md#host-access). */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { grantCommand, hostAccessKinds } from "@aether/core/internal/workloads/spec/privileges";
import { child, isTrue, itemsOf, scalarText, textAt, type Node } from "../read/tree.ts";
import { literal, type Conversion, type Table, type Take } from "./conversion.ts";

const keyOfAccess = { privileged: "privileged", "host-network": "host_network", "engine-socket": "engine_socket" } as const;

/** Whether this source of a bind is the API socket of Docker or podman, with or without root. */
export const isEngineSocket = (source: string): boolean => /^\/.*\/(?:docker|podman)\.sock$/.test(source);

/** Without the grant such a service has a network of its own. */
export const hasHostNetwork = ({ network }: Conversion, service: Node): boolean =>
  textAt(service, "network_mode") === "host" && network?.hostNetworkRemedy === undefined;

export function convertHostAccess(c: Conversion, take: Take, service: Node): Table {
  const mode = take("network_mode");
  const remedy = c.network?.hostNetworkRemedy;
  if (mode !== undefined && scalarText(mode) === "host" && remedy !== undefined)
    c.note(
      "changed",
      mode.place,
      "it has a network of its own, with only the ports that it names, and gets no broadcasts",
      remedy,
    );
  const [socket, second] = itemsOf(child(service, "volumes")).filter((entry) => isEngineSocket(textAt(entry, "source") ?? ""));
  if (second !== undefined)
    c.note("refused", second.place, "a container has its engine's socket at one path", "keep one of them");
  const socketPath = socket && textAt(socket, "target");
  return {
    privileged: isTrue(take("privileged")) || undefined,
    host_network: hasHostNetwork(c, service) || undefined,
    engine_socket: socketPath && literal(socketPath),
  };
}

/** Docker discards what such a service publishes, so it listens on the node at the numbers that the container has. */
export const onHostPorts = (ports: readonly Table[]): Table[] =>
  [...Map.groupBy(ports, ({ to, protocol }) => `${String(to)} ${protocol === "udp"}`).values()].map(([port = {}]) => ({
    name: port["name"],
    protocol: port["protocol"],
    host: port["to"] ?? port["host"],
    through: port["through"],
  }));

/** The command that gives the application all that its services and jobs have, if they have anything. */
export function findGrantCommand({ name, services, jobs = [] }: Blueprint): string | undefined {
  const files = [...services, ...jobs].map(({ workload }) => workload.file);
  const access = hostAccessKinds.filter((kind) => files.some((file) => Boolean(file[keyOfAccess[kind]])));
  return access.length === 0 ? undefined : grantCommand(name, access);
}

/** The nginx that every path leads to. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { groups } from "@aether/core/internal/network/policy/groups";
import { assignmentOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import type { BenchNode, Things } from "./bench-node.ts";

const folder = "/var/lib/www";
/** nginx serves the same at both ports. The relay carries the first, and the kernel the second. */
export const serverPorts = [
  { name: "web", protocol: "http", port: 80 },
  { name: "direct", protocol: "tcp", port: 8_080 },
] as const;
const listeners = serverPorts.map(({ port }) => `listen ${port};`).join(" ");
const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path .;`).join(" ");
const configuration = `daemon off; master_process off; pid /dev/null; events {}
  http { access_log off; keepalive_requests 1000000; ${temporary} server { ${listeners} root .; } }`;

export const serverScript = `echo; exec nginx -e stderr -p ${folder} -c nginx.conf`;
export const withInterface = { ownNetwork: true, resources: { cpuMillis: 0, memoryBytes: 0, diskBytes: 0 } } as const;

export function writeServerFiles(): void {
  mkdirSync(folder);
  writeFileSync(join(folder, "small"), "a".repeat(100));
  writeFileSync(join(folder, "large"), Buffer.alloc(2 ** 20));
  writeFileSync(join(folder, "nginx.conf"), configuration);
}

/** Each node has a service of its own name. The client on `near` uses both. */
export const servers = { near: "10.112.1.10", far: "10.112.2.10" } as const;
export const client = { placement: "client.0.00000000", address: "10.112.1.11", uses: Object.keys(servers) };
export const serverPlacement = (name: string): string => `${name}.0.00000000`;

export const addressThings: Things = {
  [`network-address/${client.address}`]: {
    placement: client.placement,
    node: "near",
    groups: client.uses.map((name) => groups.uses(null, name)),
  },
  ...Object.fromEntries(
    Object.entries(servers).map(([name, address]) => [
      `network-address/${address}`,
      { placement: serverPlacement(name), node: name, groups: [groups.service(null, name)] },
    ]),
  ),
};

export async function startServer(node: BenchNode): Promise<void> {
  const ports = serverPorts.map(({ name, protocol, port }) => ({ name, protocol, to: port }));
  const assignment = assignmentOf({ ...withInterface, command: ["sh", "-c", serverScript], ports }, { workload: node.name });
  await node.start({ [serverPlacement(node.name)]: assignment }, addressThings);
}

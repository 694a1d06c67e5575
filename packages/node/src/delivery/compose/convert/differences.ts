/** Names the differences from Docker that no single key's conversion names. docs/guides/delivery/compose-differences.md has them all. */
import { child, type Node } from "../read/tree.ts";
import { overridesOf, type Conversion, type Table } from "./conversion.ts";

interface Difference {
  readonly concerns: (table: Table, service: Node) => boolean;
  readonly message: string;
  readonly remedy: string;
}

const ofSomeServices: readonly Difference[] = [
  {
    concerns: (table, service) => table["ports"] !== undefined && child(child(service, "environment"), "PORT") === undefined,
    message: "the variable PORT is set to the first port",
    remedy: "if the program needs another value, set it in environment",
  },
  {
    concerns: (table) => Number(table["instances"]) > 1,
    message: "DNS gives one address for all instances",
    remedy: "to list them, look up SERVICE.service.aether",
  },
  {
    concerns: (table) => table["nameservers"] !== undefined,
    message: "services are found only through /etc/hosts, which the resolver of nginx does not read",
    remedy: "for such a proxy, remove dns",
  },
  {
    concerns: (table) => table["read_only_root"] === true,
    message: "/tmp, /var/tmp and /run stay writable",
    remedy: "they are in memory, and empty at each start",
  },
  {
    concerns: (table) => table["files"] !== undefined || table["volumes"] !== undefined,
    message: "empty volumes, secrets and configs belong to the service's user, and may have other modes",
    remedy: "a secret or config takes mode",
  },
  {
    concerns: (table) => table["network_of"] !== undefined || table["host_network"] === true,
    message: "a service in a shared network lacks NET_RAW",
    remedy: "for ping or iptables, add it to cap_add",
  },
  {
    concerns: (table) => [table["drop_capabilities"]].flat().some((name) => name === "ALL" || name === "DAC_OVERRIDE"),
    message: "under podman, root needs DAC_OVERRIDE to make a file directly in /",
    remedy: "if it does that, add it to cap_add",
  },
];

export function noteDifferences(c: Conversion, tables: ReadonlyMap<string, Table>, isTenant: boolean): void {
  const { root, services } = c.project;
  const { place } = child(root, "services") ?? root;
  const page = "see docs/guides/delivery/compose-differences.md";
  const hasPrivateNetwork = c.network?.isEnforcing !== false;
  const hasRawSockets = hasPrivateNetwork && !isTenant && !("tenant" in overridesOf(root));
  const sentences = [
    "few programs notice that containers cannot create device files (MKNOD) or write to the kernel's audit log (AUDIT_WRITE)",
    `${hasRawSockets ? "Under podman, unless they start as root, they" : "They"} cannot open raw sockets (NET_RAW)`,
    `They have ${hasPrivateNetwork ? "an MTU of 1280, " : ""}further variables, other default ulimits and other generated names`,
  ];
  c.note("changed", place, sentences.join(". "), page);
  if (!hasPrivateNetwork)
    c.note(
      "changed",
      place,
      "without the private network, no service can listen at its own name, and only /etc/hosts has all names",
      page,
    );
  for (const { concerns, message, remedy } of ofSomeServices) {
    const names = [...services].flatMap(([name, service]) => (concerns(tables.get(name) ?? {}, service) ? name : []));
    if (names.length > 0) c.note("changed", place, `${names.join(", ")}: ${message}`, remedy);
  }
}

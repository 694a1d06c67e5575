/** Warns of the differences from Docker that several keys bring about together. docs/guides/delivery/compose-differences.md has them all. */
import { child } from "../read/tree.ts";
import type { Conversion, Table } from "./conversion.ts";

export function noteDifferences(c: Conversion, tables: ReadonlyMap<string, Table>): void {
  for (const [key, service] of c.project.services) {
    const table = tables.get(key) ?? {};
    const placeOf = (field: string) => (child(service, field) ?? service).place;
    if (table["nameservers"] !== undefined && tables.size > 1)
      c.note(
        "changed",
        placeOf("dns"),
        `${key} finds the other services only through /etc/hosts, which the resolver of nginx does not read`,
        "for such a proxy, remove dns",
      );
    if (lacksRawSockets(table))
      c.note(
        "changed",
        placeOf("network_mode"),
        `${key} lacks NET_RAW, as every service in a shared network does`,
        "for ping or iptables, add it to cap_add; otherwise add it to cap_drop",
      );
  }
}

/** A file that adds or drops the capability gets what it says. */
function lacksRawSockets(table: Table): boolean {
  const isShared = table["network_of"] !== undefined || table["host_network"] === true;
  const named = [table["capabilities"], table["drop_capabilities"]].flat();
  return isShared && table["privileged"] !== true && !named.includes("NET_RAW") && !named.includes("ALL");
}

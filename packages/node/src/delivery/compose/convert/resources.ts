/**
 * Converts a Compose service's reservations and limits of CPU and memory. In a blueprint `cpu` is reserved and is also the limit, unless
 * `cpu_limit` gives a higher one or "none". The same holds for `memory` and `memory_limit`.
 */
import { scalarText, type Node } from "../read/tree.ts";
import { overridesOf, sizeOf, type Conversion, type Table, type Take } from "./conversion.ts";

/** In millicores and bytes, for a service that states neither a reservation nor a limit. Under Compose it reserves nothing. */
const assumedReservation = { cpu: 50, memory: 64 * 2 ** 20 };
/** What such a service reserves, and is limited to, if it is a tenant's. */
export const assumedLimit = { cpu: 500, memory: 2 ** 30 };

/**
 * `take` reads a key of the service. The keys below `deploy.resources` win over the service's own, such as `mem_limit`.
 * `cpu` and `memory` are undefined where the file says nothing of them.
 */
export function convertResources(c: Conversion, take: Take, service: Node): Table {
  const takeFromDeploy = c.open(take("deploy"), "deploy");
  const takeFromResources = c.open(takeFromDeploy("resources"), "resources");
  const takeLimit = c.open(takeFromResources("limits"), "limits");
  const takeReservation = c.open(takeFromResources("reservations"), "reservations");
  // These are taken even where they lose, because a key that nobody takes is reported as left out.
  const ofService = { cpus: take("cpus"), limit: take("mem_limit"), reservation: take("mem_reservation") };
  const overrides = overridesOf(service);

  function toKeys<T>(key: string, reserved: T | undefined, limit: T | undefined, amountOf: (value: T) => number): Table {
    // A limit without a reservation is reserved. A value below x-aether replaces this one, and is the limit too, as in any blueprint.
    if (reserved === undefined || key in overrides) return { [key]: limit };
    if (limit !== undefined && amountOf(limit) <= amountOf(reserved)) return { [key]: limit };
    return { [key]: reserved, [`${key}_limit`]: limit ?? "none" };
  }

  const reservedMemory = sizeOf(takeReservation("memory") ?? ofService.reservation);
  const memoryLimit = sizeOf(takeLimit("memory") ?? ofService.limit);
  const reservedCores = coresOf(takeReservation("cpus"));
  const coresLimit = coresOf(takeLimit("cpus") ?? ofService.cpus);
  return { ...toKeys("cpu", reservedCores, coresLimit, Number), ...toKeys("memory", reservedMemory, memoryLimit, mebibytesOf) };
}

/** Gives each service's table the assumed `cpu` and `memory` where it has none. Call it after x-aether's overrides are in the tables. */
export function fillResources(c: Conversion, tables: ReadonlyMap<string, Table>): void {
  const isOfTenant = "tenant" in overridesOf(c.project.root);
  const assumed = isOfTenant ? assumedLimit : assumedReservation;
  const defaults = { memory: `${assumed.memory / 2 ** 20}MiB`, cpu: assumed.cpu / 1_000 };
  for (const table of tables.values())
    for (const [key, value] of Object.entries(defaults)) {
      if (table[key] !== undefined) continue;
      table[key] = value;
      // Compose limits nothing by default. A tenant's workload may not use more than it reserves.
      if (!isOfTenant) table[`${key}_limit`] ??= "none";
    }
}

const mebibytesOf = (size: string): number => Number.parseInt(size) * (size.endsWith("GiB") ? 1_024 : 1);

function coresOf(node: Node | undefined): number | undefined {
  const cores = Number(scalarText(node) ?? 0);
  return cores === 0 ? undefined : Math.max(0.01, cores);
}

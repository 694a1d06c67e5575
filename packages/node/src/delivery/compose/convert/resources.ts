/** What is reserved for a service, and what it may use. */
import { scalarText, type Node } from "../read/tree.ts";
import { overridesOf, sizeOf, type Conversion, type Table, type Take } from "./conversion.ts";

/** For a service that states neither a reservation nor a limit. Under Compose it reserves nothing. */
const assumedReservation = { cpu: 50, memory: 64 * 2 ** 20 };
/** What such a service reserves, and is limited to, if it is a tenant's. */
export const assumedLimit = { cpu: 500, memory: 2 ** 30 };

const mebibytesOf = (size: string): number => Number.parseInt(size) * (size.endsWith("GiB") ? 1_024 : 1);

function coresOf(node: Node | undefined): number | undefined {
  const cores = Number(scalarText(node) ?? 0);
  return cores === 0 ? undefined : Math.max(0.01, cores);
}

/** `cpu` and `memory` are undefined where the file says nothing of them. A limit without a reservation is reserved. */
export function convertResources(c: Conversion, take: Take, service: Node): Table {
  const resources = c.open(c.open(take("deploy"), "deploy")("resources"), "resources");
  const limits = c.open(resources("limits"), "limits");
  const reservations = c.open(resources("reservations"), "reservations");
  const short = { cpus: take("cpus"), limit: take("mem_limit"), reservation: take("mem_reservation") };
  const overrides = overridesOf(service);

  function convert<T>(key: string, reserved: T | undefined, limit: T | undefined, amountOf: (value: T) => number): Table {
    // Below x-aether, `cpu` and `memory` are the limit too, as in any blueprint.
    if (reserved === undefined || key in overrides) return { [key]: limit };
    if (limit !== undefined && amountOf(limit) <= amountOf(reserved)) return { [key]: limit };
    return { [key]: reserved, [`${key}_limit`]: limit ?? "none" };
  }

  const reservedMemory = sizeOf(reservations("memory") ?? short.reservation);
  return {
    ...convert("cpu", coresOf(reservations("cpus")), coresOf(limits("cpus") ?? short.cpus), Number),
    ...convert("memory", reservedMemory, sizeOf(limits("memory") ?? short.limit), mebibytesOf),
  };
}

/** Call it when the tables have their overrides. */
export function fillResources(c: Conversion, tables: ReadonlyMap<string, Table>): void {
  const isOfTenant = "tenant" in overridesOf(c.project.root);
  const assumed = isOfTenant ? assumedLimit : assumedReservation;
  const defaults = { memory: `${assumed.memory / 2 ** 20}MiB`, cpu: assumed.cpu / 1_000 };
  for (const table of tables.values())
    for (const [key, value] of Object.entries(defaults)) {
      if (table[key] !== undefined) continue;
      table[key] = value;
      if (!isOfTenant) table[`${key}_limit`] ??= "none";
    }
}

/** The application's `failover` is the default of each service and job that would otherwise wait for a fence. */
import { timeText } from "../../config/toml/amounts.ts";
import type { Table } from "../../config/toml/file.ts";

/** A service without data moves anyway, and the key would only replace its instances. Peers fail over by themselves. */
export function withFailover({ failover: own, ...table }: Table, ofApplicationMs: number | undefined): Table {
  if (own === false) return table;
  if (own !== undefined) return { ...table, failover: own };
  if (ofApplicationMs === undefined || "peers" in table) return table;
  const waitsForFence = "volumes" in table || table["singleton"] === true || table["type"] === "job";
  return waitsForFence ? { ...table, failover: timeText(ofApplicationMs) } : table;
}

/** A connection for a command about workloads. It explains misspelt names. */
import { nearest } from "@aether/core/internal/kernel/nearest";
import { clientOf, type Api } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull, workloadsRoute } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export function withWorkloads<A>(
  call: Invocation,
  shell: Shell,
  use: (connection: Connection) => Promise<A>,
  name = call.args["workload"] ?? call.args["auction"],
): Promise<A> {
  if (name !== undefined && !/^\w[\w.-]{0,127}$/.test(name))
    throw usage(`${JSON.stringify(name.slice(0, 60))} is no name of a workload`, "see: aether workload list");
  return withConnection(call, shell, (connection) => use(connection).catch((error) => suggestName(connection.api, name, error)));
}

export async function suggestName(api: Api, name: string | undefined, error: unknown): Promise<never> {
  if (!(error instanceof Failure) || error.reason !== "not_found" || name === undefined) throw error;
  // A service's name is not misspelt. The cluster's refusal already lists its releases.
  if ((await orNull(clientOf(api).applications.get(name))) !== null) throw error;
  const known = await orNull(allItems(api, workloadsRoute, { limit: 5_000 }));
  const meant = nearest(name.toLowerCase().replace(/\..*/, ""), known?.items.map(workloadsRoute.idOf) ?? []) ?? name;
  throw meant === name ? error : new Failure(error.code, error.message, `did you mean ${meant}?`);
}

/** A connection for a command about workloads. It explains misspelt names, and the refusals of a cluster that is too old. */
import { nearest } from "@aether/core/kernel/nearest";
import { connect, type Connection } from "../context/connection.ts";
import { allItems } from "../context/list-items.ts";
import { orNull, workloadsRoute } from "../placement/read.ts";
import type { Invocation } from "../shell/command.ts";
import { exit, Failure, usage } from "../shell/failure.ts";
import type { Shell } from "../shell/shell.ts";

export async function withWorkloads<A>(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<A>): Promise<A> {
  const name = call.args["workload"] ?? call.args["auction"];
  if (name !== undefined && !/^\w[\w.-]{0,127}$/.test(name))
    throw usage(`${JSON.stringify(name.slice(0, 60))} is no name of a workload`, "see: aether workload list");
  const connection = await connect(call, shell);
  try {
    return await use(connection);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    if (error.reason === "feature_level")
      throw new Failure(error.code, "workloads need feature level 3, and this cluster is below it", error.hint);
    if (error.reason !== "not_found") throw error;
    if (error.message.startsWith("there is nothing at "))
      throw new Failure(
        exit.rejected,
        "workloads need release 0.3.0, and the member that answered is older",
        "see: aether cluster upgrade --help",
      );
    if (name === undefined) throw error;
    const known = await orNull(allItems(connection.api, workloadsRoute, { limit: 5_000 }));
    const meant = nearest(name.toLowerCase().replace(/\..*/, ""), known?.items.map(workloadsRoute.idOf) ?? []) ?? name;
    throw meant === name ? error : new Failure(error.code, error.message, `did you mean ${meant}?`);
  } finally {
    connection.close();
  }
}

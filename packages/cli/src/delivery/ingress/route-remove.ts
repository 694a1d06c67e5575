import { routingPrefix } from "@aether/core/internal/delivery/vm-route/state";
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";

/** `aether ingress route remove NAME`. */
export const run: Run = (call, shell) => {
  const given = call.arg("name");
  if (!given.startsWith(routingPrefix))
    throw usage(
      `${given} does not begin with ${routingPrefix}`,
      "to remove a service's route, take it out of the blueprint, and deploy",
    );
  const name = given.slice(routingPrefix.length);
  const remove = async ({ api }: Connection): Promise<number> => {
    const { port, workloads } = await clientOf(api).vmRoutes.get(name);
    const consequence = `port ${port} of the entrances will close; it leads to ${workloads.join(", ") || "no machine"}`;
    await confirm(shell, consequence, call.switched("yes"));
    const { index } = await clientOf(api).vmRoutes.remove(name, once());
    printResult(call, shell, { name, port, index }, `the route of port ${port} is removed`);
    return exit.done;
  };
  return withConnection(call, shell, remove);
};

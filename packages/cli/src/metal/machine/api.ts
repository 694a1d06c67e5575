/** What the commands about machines ask of the cluster. */
import { nodeName } from "@aether/core/internal/kernel/grammar";
import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withConnection, runWithApi } from "../../base/context/connection.ts";

export const machinesRoute = listRoute("machines", "list", "machines", ({ name }) => name);

export function readMachine(api: Api, given: string, stale = false): Promise<MachineDetail> {
  const name = given.toLowerCase();
  if (!nodeName.pattern.test(name))
    throw usage(`${JSON.stringify(given.slice(0, 64))} is no name of a machine`, "see: aether machine list");
  return clientOf(api).machines.get(name, { query: { consistency: stale ? "stale" : undefined } });
}

export const withMachine = (
  call: Invocation,
  shell: Shell,
  use: (api: Api, machine: MachineDetail) => Promise<void>,
): Promise<number> => runWithApi(call, shell, async (api) => use(api, await readMachine(api, call.arg("machine"))));

/** Of machines and of their nodes. */
export const completedNames = (call: Invocation, shell: Shell, timeoutMs: number): Promise<readonly string[]> =>
  withConnection(call, shell, async ({ api }) => {
    const { items } = await allItems(api, machinesRoute, { timeoutMs, stale: true });
    return [...new Set(items.flatMap(({ name, node }) => [node ?? name, name]))];
  });

import { hostDefaults } from "@aether/core/internal/delivery/ingress/defaults";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { localDefaults, withFlags } from "./entrance-settings.ts";
import { entranceTable, readEntrances, warnOf } from "./entrances.ts";

/** `aether ingress open NODE…`. */
export const run: Run = (call, shell) => {
  const named = [...new Set(call.texts("node"))];
  if (named.length > 0 === call.switched("all")) throw usage("name nodes, or give --all", "see: aether node list");
  return withConnection(call, shell, async ({ api }) => {
    const nodes = named.length > 0 ? named : (await readActiveAgents(api)).map(({ name }) => name);
    await open(api, call, nodes);
    const own = async () => (await readEntrances(api)).entrances.filter(({ node }) => nodes.includes(node));
    const waiting = {
      what: "the entrances serve",
      withinMs: call.duration("timeout") ?? 60_000,
      everyMs: 100,
      hint: "see: aether ingress list",
    };
    const entrances = call.switched("detach") ? await own() : await waitFor(waiting, async () => evaluateProgress(await own()));
    printResult(call, shell, { entrances }, nodes.length === 0 ? "no node has an agent" : entranceTable(entrances, call, shell));
    warnOf(entrances, shell);
    return exit.done;
  });
};

async function open(api: Api, call: Invocation, nodes: readonly string[]): Promise<void> {
  const isLocal = (await clientOf(api).cluster.get()).provider === "local";
  const all = new Map((await readEntrances(api)).entrances.map(({ node, settings }) => [node, settings]));
  for (const node of nodes) {
    const settings = withFlags(call, all.get(node) ?? (isLocal ? await localDefaults([...all.values()]) : hostDefaults));
    await clientOf(api).entrances.open(node, once({ body: settings }));
    all.set(node, settings);
  }
}

function evaluateProgress(entrances: readonly EntranceShown[]) {
  const failed = entrances.find(({ state }) => state === "failed");
  const hint = "its agent keeps trying; open it again with other settings, or close it";
  if (failed !== undefined) throw new Failure(exit.failed, `entrance ${failed.node}: ${printable(failed.message)}`, hint);
  const late = entrances.find(({ state }) => state !== "serving");
  return late === undefined
    ? { ready: entrances }
    : { waiting: `${late.node} is ${late.state}${late.message && `: ${printable(late.message)}`}` };
}

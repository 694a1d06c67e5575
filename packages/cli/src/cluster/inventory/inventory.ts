import { clientOf } from "../../base/context/api.ts";
import { readNodes } from "../../base/nodes/roster.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { ansibleInventory } from "./ansible.ts";
import { withConnection } from "../../base/context/connection.ts";

/** `aether node inventory [--list | --host NODE]`. */
export const run: Run = async (call, shell) => {
  const host = call.text("host");
  if (host !== undefined && call.switched("list"))
    throw usage("give either --list or --host", "see: aether node inventory --help");
  const inventory = await withConnection(call, shell, async ({ api }) => {
    const [{ nodes }, { pools }] = await Promise.all([readNodes(api, { role: "all", labels: [] }), clientOf(api).pools.list()]);
    const selecting = pools.flatMap(({ name, rules }) =>
      Object.keys(rules.selector).length > 0 ? { id: name, row: rules } : [],
    );
    return ansibleInventory(
      nodes,
      selecting.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
    );
  });
  const { hostvars } = inventory["_meta"];
  if (host !== undefined && !Object.hasOwn(hostvars, host))
    throw new Failure(exit.notFound, `there is no node ${JSON.stringify(host.slice(0, 64))}`, "see: aether node list");
  shell.out(`${JSON.stringify(host === undefined ? inventory : hostvars[host], null, call.output === "json" ? 0 : 2)}\n`);
  return exit.done;
};

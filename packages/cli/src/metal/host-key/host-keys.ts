/** `aether node known-hosts` and `aether node accept-host-key`. */
import type { HostKeyShown } from "@aether/core/internal/metal/host-key/routes";
import { clientOf, once } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatKnownHosts, withUnconfirmedAddresses } from "./known-hosts.ts";
import { withConnection } from "../../base/context/connection.ts";

const route = listRoute("hostKeys", "list", "hostKeys", ({ node }) => node);
const whoHasKeys = "a node has one if its host has sshd, and its agent has reported";

export const knownHosts: Run = async (call, shell) => {
  const { index, items } = await withConnection(call, shell, ({ api }) => allItems(api, route));
  const all = call.switched("unconfirmed") ? withUnconfirmedAddresses(items) : items;
  const names = call.texts("node");
  const hostKeys = names.length === 0 ? all : names.map((name) => findHostKey(all, name));
  const { lines, warnings } = formatKnownHosts(all, hostKeys);
  for (const warning of warnings) shell.err(`warning: ${warning}\n`);
  if (all.length === 0) shell.err(`no SSH host key is known; ${whoHasKeys}\n`);
  if (lines.length > 0 || call.output === "json") printResult(call, shell, { index, hostKeys }, lines.join("\n"));
  return exit.done;
};

function findHostKey(all: readonly HostKeyShown[], name: string): HostKeyShown {
  const found = all.find(({ node }) => node === name.toLowerCase());
  if (found === undefined) throw new Failure(exit.notFound, `no SSH host key is known for node ${printable(name)}`, whoHasKeys);
  return found;
}

export const accept: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const node = await nodeNamed(api, call.arg("node"));
    const fingerprint = call.arg("fingerprint");
    const { index } = await clientOf(api).hostKeys.accept(node, once({ body: { fingerprint } }));
    const text = `the SSH host key of ${node} is ${fingerprint}\nnext: write your file again with aether node known-hosts`;
    printResult(call, shell, { index, node, fingerprint }, text);
    return exit.done;
  });

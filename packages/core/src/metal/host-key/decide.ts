/**
 * Decides which SSH host key is trusted for a node. An installer records the key that it has made (machine/attempts.ts). For any other
 * node the first key that its agent reports is trusted, because that report comes over the node's own certificate.
 *
 * Invariant: no report replaces a trusted key. Only an operator or a new installation does, and the key ends when the node leaves
 * or is replaced.
 */
import { fingerprintOf } from "../../cluster/agent/ssh-host-key.ts";
import { agents, isMemberName } from "../../cluster/agent/state.ts";
import { nothing, reject, type Decision } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { World } from "../../kernel/world.ts";
import { AcceptHostKey, ReviewHostKey } from "./commands.ts";
import { HostKeyChanged, HostKeyForgotten, HostKeyTrusted, type HostKeyEvent } from "./events.ts";
import { hostKeys } from "./state.ts";

export const hostKeyRules = [
  ReviewHostKey.decidedBy((world, { id }) => ({ events: review(world, id) })),
  AcceptHostKey.decidedBy(accept),
];

export const hostKeyController: Controller = {
  name: "host-keys",
  reconcile: (world, wakeup) =>
    reviewEach(world, wakeup, [agents, hostKeys], (node) => (review(world, node).length > 0 ? [ReviewHostKey.of(node, {})] : [])),
};

function review(world: World, node: string): readonly HostKeyEvent[] {
  const agent = world.get(agents, node)?.row;
  const { row, index = Infinity } = world.get(hostKeys, node) ?? {};
  if (agent === undefined || agent.left) return row === undefined ? [] : [HostKeyForgotten.of(node, {})];
  // The cluster itself chooses the hosts of its members and of its provider's agents, as in `aether node replace`.
  const isReplaced = (isMemberName(node) || agent.managed) && agent.incarnation > index;
  if (isReplaced) return [HostKeyForgotten.of(node, {})];
  const reported = agent.report?.state.ssh?.hostKey;
  // A report without a key changes nothing. Otherwise a host could remove its key, and have the next one trusted as its first.
  if (reported === undefined || agent.revoked) return [];
  if (row === undefined) return [HostKeyTrusted.of(node, { key: reported, source: "agent" })];
  const offered = reported === row.key ? null : reported;
  return offered === row.offered ? [] : [HostKeyChanged.of(node, { offered })];
}

function accept(world: World, { id, fingerprint }: typeof AcceptHostKey.Type): Decision {
  const row = world.get(hostKeys, id)?.row;
  if (row === undefined) return reject("not_found", `no SSH host key is known for node ${id}`, "see: aether node known-hosts");
  if (row.offered === null && fingerprintOf(row.key) === fingerprint) return nothing;
  if (row.offered === null || fingerprintOf(row.offered) !== fingerprint)
    return reject(
      "conflict",
      `node ${id} reports the SSH host key ${fingerprintOf(row.offered ?? row.key)}, and not ${fingerprint}`,
      "an agent reads its host's key every 30 s; if the two still differ, the node is not the host that you looked at",
    );
  return { events: [HostKeyTrusted.of(id, { key: row.offered, source: "operator" })] };
}

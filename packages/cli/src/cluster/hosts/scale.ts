/** The part of `aether cluster scale` that installs on hosts and removes from them. */
import type { Host } from "@aether/core/internal/config/hosts-settings";
import type { MemberProvisioner } from "../provision/machines.ts";
import { awaitMemberAgents, awaitOnDuty, presentNodes, type Scaling } from "../provision/scaling.ts";
import type { NodeAnswer } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { nodeOn } from "./placement.ts";

/** Chooses and checks the hosts that `size` needs. */
export async function prepareMembers(s: Scaling, call: Invocation, size: number): Promise<MemberProvisioner> {
  const { connection, shell, withinMs, inform } = s;
  const present = await presentNodes(s);
  const cluster = await HostsCluster.open(connection.context.cluster.name, shell, inform);
  const rowOf = (name: string): NodeAnswer | undefined => present.find((row) => row.name === name);
  for (const { name } of cluster.nodes) if (rowOf(name) === undefined) await cluster.release(name);
  const staying = cluster.nodes.filter(({ name }) => rowOf(name)?.duty !== "shutting-down");
  if (size > staying.length) await cluster.refuseOutdated(connection.api);
  // An interrupted run has used some of them already.
  const named = (await cluster.unused(call.texts("host"))).filter(
    (host) => !staying.some((node) => cluster.hostOf(node) === host),
  );
  const hosts: Host[] = [...(await cluster.choose(Math.max(0, size - staying.length), named))];
  if (hosts.length > 0) await cluster.check(connection, hosts, call.texts("ignore-check"));
  return {
    remove: (name) => cluster.release(name),
    add: async (row) => {
      const { name } = row;
      let node = cluster.nodes.find((one) => one.name === name);
      if (node === undefined) {
        const host = hosts.shift();
        if (host === undefined) throw new Error(`no host was chosen for ${name}`);
        // A member number is never reused, so neither is the join token of an earlier node of this name.
        node = nodeOn(host, row, row.member);
        await cluster.place(node, host);
      }
      if (row.address === null) await cluster.bringUp(node, withinMs);
      await awaitOnDuty(s, name);
    },
    finish: (added) => awaitMemberAgents(s, added),
  };
}

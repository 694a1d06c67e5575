/** Whether the private network keeps an application from the services that it does not name. */
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import { isNetworkEnforced, portPolicyOf } from "../../cluster/cluster/port-policy.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { isInSubnet, parseIp, parseIpOrSubnet } from "../../kernel/ip.ts";
import type { World } from "../../kernel/world.ts";

/** What an instance sends out has its node's address. If `allow_from` admits that, a new release would reach every service without `uses`. */
export function admittedNodeRefusal(world: World): Rejection | null {
  const cluster = theCluster(world);
  const policy = cluster && portPolicyOf(cluster.row);
  if (policy?.network?.mode !== "enforcing") return null;
  for (const admitted of policy.allowFrom) {
    const subnet = parseIpOrSubnet(admitted);
    const isAdmitted = (address: string): boolean => subnet !== null && isInSubnet(parseIp(address), subnet);
    const node = world.by(agents, "standing", "active").find(({ row }) => listAddresses(row).some(isAdmitted));
    if (node === undefined) continue;
    return reject(
      "forbidden",
      `access to single applications allows no deployment while allow_from has ${admitted}: ` +
        `that covers the node ${node.id}, whose instances may so reach every service`,
      "an operator narrows [network] allow_from to addresses that are no nodes, then: aether cluster apply FILE",
    );
  }
  return null;
}

/** For whoever grants a scope. */
export function warnOfNetwork(world: World): readonly string[] {
  const refusal = admittedNodeRefusal(world);
  if (refusal !== null) return [`${refusal.message}; ${refusal.hint}`];
  return isNetworkEnforced(world)
    ? []
    : ["no private network is enforced, so what is deployed with this access can connect to other applications"];
}

const listAddresses = ({ address, report }: AgentRow): readonly string[] =>
  [address ?? [], report?.state.host ?? [], report?.state.sources ?? []].flat();

/** Opens the private network's UDP port between the members of a security group. */
import { CloudFailure } from "../contract/failure.ts";
import type { PreflightMachine } from "../contract/preflight.ts";
import type { ApiClient } from "../http/api-client.ts";
import { makeCatalogue, type SecurityGroup } from "./catalogue.ts";
import { ec2Version } from "./ec2.ts";
import { formCaller, type Params } from "./wire.ts";

export async function openTunnelPort(
  client: ApiClient,
  { firewalls = [] }: PreflightMachine,
  port: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const [id] = firewalls;
  // Machines without a group get the default one, whose members reach each other.
  if (id === undefined) return [];
  const groups = await makeCatalogue(client).groups(firewalls, signal);
  if (groups.some((group) => admitsMachines(group, firewalls, port))) return [];
  const params: Params = [
    ["GroupId", id],
    ["IpPermissions.1.IpProtocol", "udp"],
    ["IpPermissions.1.FromPort", String(port)],
    ["IpPermissions.1.ToPort", String(port)],
    ["IpPermissions.1.Groups.1.GroupId", id],
  ];
  try {
    await formCaller(client, "ec2", ec2Version)("AuthorizeSecurityGroupIngress", id, params, signal);
  } catch (failure) {
    // An earlier try, whose answer was lost, has added the rule.
    if (!(failure instanceof CloudFailure && failure.error.code === "InvalidPermission.Duplicate")) throw failure;
  }
  return [`security group ${id}`];
}

const admitsMachines = ({ rules }: SecurityGroup, machineGroups: readonly string[], port: number): boolean =>
  rules.some(
    ({ protocol, from, to, sourceGroups }) =>
      sourceGroups.some((group) => machineGroups.includes(group)) &&
      (protocol === "-1" || (protocol === "udp" && from <= port && port <= to)),
  );

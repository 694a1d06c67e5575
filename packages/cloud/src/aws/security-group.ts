/** The cluster's firewall: one security group. Its rule for all outbound traffic is the one that EC2 gives each new group. */
import { BlockList } from "node:net";
import type { CloudResource, OpenPort, ResourceRequest } from "../contract/infrastructure.ts";
import { resourceName } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";
import { hasCode, untilSettled } from "../contract/settling.ts";
import { filterParams, tagParams } from "./ec2.ts";
import { demandOwner, findNetwork, ownLabels, type InfrastructureParts } from "./infrastructure-parts.ts";
import { neededChild, neededList, neededText, parseTags, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";
import { fitsQuota, isEssential, noRoomFor, openWhatFits } from "../contract/port-quota.ts";
import { fault } from "./failure.ts";

/** How answers and requests name each kind of source. */
const sourceKinds = {
  ipv4: { list: "ipRanges", field: "cidrIp", param: "IpRanges.1.CidrIp" },
  ipv6: { list: "ipv6Ranges", field: "cidrIpv6", param: "Ipv6Ranges.1.CidrIpv6" },
  group: { list: "groups", field: "groupId", param: "Groups.1.GroupId" },
  prefixList: { list: "prefixListIds", field: "prefixListId", param: "PrefixListIds.1.PrefixListId" },
};

interface Rule {
  readonly protocol: string;
  /** Both are empty for a protocol without ports. */
  readonly fromPort: string;
  readonly toPort: string;
  readonly kind: (typeof sourceKinds)[keyof typeof sourceKinds];
  readonly source: string;
}

const allProtocols = "-1";
/** More than the default quota holds. A larger request might be refused for its size, and not as over the quota. */
const rulesPerCallMax = 200;

/** Each of these says that our last read was behind. */
const isStaleRead = hasCode(
  "InvalidGroup.Duplicate",
  "InvalidGroup.NotFound",
  "InvalidPermission.Duplicate",
  "InvalidPermission.NotFound",
);

export async function ensureSecurityGroup(
  parts: InfrastructureParts,
  { owner, networks }: ResourceRequest,
  ports: readonly OpenPort[],
  signal: AbortSignal,
): Promise<CloudResource> {
  const name = resourceName(owner);
  const { vpc } = await findNetwork(parts, networks, signal);
  return untilSettled(parts, isStaleRead, signal, async () => {
    const [group] = await findGroups(parts, { "group-name": name, "vpc-id": vpc }, signal);
    if (group !== undefined) demandOwner(`security group ${name}`, parseTags(group), owner);
    const id = neededText(
      group ?? (await parts.callEc2("CreateSecurityGroup", name, createParams(owner, vpc), signal)),
      "groupId",
    );
    const present = group?.items("ipPermissions").flatMap(parseRules) ?? [];
    await setRules(parts, id, present, ports, signal);
    return { kind: "firewall", name, ref: id, labels: owner };
  });
}

async function setRules(
  parts: InfrastructureParts,
  id: string,
  present: readonly Rule[],
  ports: readonly OpenPort[],
  signal: AbortSignal,
): Promise<void> {
  const authorize = (rules: readonly Rule[]) =>
    changeRules(parts, "AuthorizeSecurityGroupIngress", id, without(rules, present), signal);
  const revoke = (rules: readonly Rule[]) => changeRules(parts, "RevokeSecurityGroupIngress", id, rules, signal);
  const inside: Rule = { protocol: allProtocols, fromPort: "", toPort: "", kind: sourceKinds.group, source: id };
  const desired = [inside, ...rulesFor(ports)];
  // New rules come first, so that a port whose sources change is not closed in between.
  const isComplete = desired.length <= rulesPerCallMax && (await fitsQuota(authorize(desired)));
  await revoke(without(present, desired));
  if (isComplete) return;
  await authorize([inside]);
  const leftOut = await openWhatFits(ports, {
    isEssential,
    isOpen: (port) => without(rulesFor([port]), present).length === 0,
    open: (port) => authorize(rulesFor([port])),
    close: (port) => revoke(rulesFor([port])),
  });
  if (leftOut.length > 0) throw fault(noRoomFor(leftOut, "publish fewer ports, or raise the quota of rules per security group"));
}

export async function listSecurityGroups(
  parts: InfrastructureParts,
  selector: Labels,
  signal: AbortSignal,
): Promise<readonly CloudResource[]> {
  const filters = Object.fromEntries(Object.entries(selector).map(([key, value]) => [`tag:${key}`, value]));
  let groups = await findGroups(parts, filters, signal);
  if (groups.length === 0) {
    // A bootstrap that has just failed may have made a group that filters do not show yet.
    await parts.clock.sleep(parts.times.pollMs, signal);
    groups = await findGroups(parts, filters, signal);
  }
  return groups.flatMap((group) => {
    neededChild(group, "tagSet");
    const labels = ownLabels(parseTags(group));
    const name = neededText(group, "groupName");
    // A person's copy of the group can have its tags, but not its name.
    return name === resourceName(labels) ? { kind: "firewall", name, ref: neededText(group, "groupId"), labels } : [];
  });
}

/** False if it was gone already. */
export function deleteSecurityGroup(
  parts: InfrastructureParts,
  { name, ref, labels }: CloudResource,
  signal: AbortSignal,
): Promise<boolean> {
  // The network interfaces of terminated instances hold the group for a while.
  return untilSettled(parts, hasCode("DependencyViolation", "InvalidGroup.NotFound"), signal, async () => {
    const [group] = await findGroups(parts, { "group-id": ref }, signal);
    if (group === undefined) return false;
    demandOwner(`security group ${name}`, parseTags(group), labels);
    await parts.callEc2("DeleteSecurityGroup", name, [["GroupId", ref]], signal);
    return true;
  });
}

export const createParams = (owner: Labels, vpc: string): Params => [
  ["GroupName", resourceName(owner)],
  ["GroupDescription", "Managed by Aether, which removes other inbound rules"],
  ["VpcId", vpc],
  ["TagSpecification.1.ResourceType", "security-group"],
  ...tagParams("TagSpecification.1.", owner),
];

/** Without a page size, EC2 answers with all groups at once. */
async function findGroups({ callEc2 }: InfrastructureParts, filters: Labels, signal: AbortSignal): Promise<readonly XmlNode[]> {
  const params = filterParams(Object.entries(filters).map(([name, value]) => [name, [value]]));
  return neededList(await callEc2("DescribeSecurityGroups", "", params, signal), "securityGroupInfo");
}

function rulesFor(ports: readonly OpenPort[]): readonly Rule[] {
  const rules: Rule[] = [];
  for (const { protocol, port, through = port, sources } of ports) {
    for (const source of sources) {
      const rule = { protocol, fromPort: String(port), toPort: String(through), kind: sourceKinds[familyOf(source)], source };
      // EC2 refuses a request that has a rule twice.
      rules.push(...without([rule], rules));
    }
  }
  return rules;
}

function parseRules(permission: XmlNode): readonly Rule[] {
  const protocol = neededText(permission, "ipProtocol");
  const portOf = (field: string): string => (protocol === allProtocols ? "" : permission.childText(field));
  const traffic = { protocol, fromPort: portOf("fromPort"), toPort: portOf("toPort") };
  return Object.values(sourceKinds).flatMap((kind) =>
    permission.items(kind.list).map((item) => ({ ...traffic, kind, source: neededText(item, kind.field) })),
  );
}

async function changeRules(
  { callEc2 }: InfrastructureParts,
  action: string,
  id: string,
  rules: readonly Rule[],
  signal: AbortSignal,
): Promise<void> {
  if (rules.length === 0) return;
  const params = rules.flatMap((rule, index) => {
    const fields = { IpProtocol: rule.protocol, FromPort: rule.fromPort, ToPort: rule.toPort, [rule.kind.param]: rule.source };
    return Object.entries(fields)
      .filter(([, value]) => value !== "")
      .map(([name, value]) => [`IpPermissions.${index + 1}.${name}`, value] as const);
  });
  await callEc2(action, id, [["GroupId", id], ...params], signal);
}

const without = (rules: readonly Rule[], others: readonly Rule[]): readonly Rule[] =>
  rules.filter((rule) => !others.some((other) => isSameRule(rule, other)));

const familyOf = (subnet: string) => (subnet.includes(":") ? "ipv6" : "ipv4");

function isSameRule(one: Rule, other: Rule): boolean {
  const isSameTraffic = one.protocol === other.protocol && one.fromPort === other.fromPort && one.toPort === other.toPort;
  return isSameTraffic && one.kind === other.kind && (one.source === other.source || isSameSubnet(one.source, other.source));
}

/** EC2 stores 192.0.2.7/24 as 192.0.2.0/24. */
function isSameSubnet(one: string, other: string): boolean {
  const [address = "", length] = one.split("/");
  const [otherAddress = "", otherLength] = other.split("/");
  if (length === undefined || length !== otherLength) return false;
  const subnet = new BlockList();
  subnet.addSubnet(address, Number(length), familyOf(one));
  return subnet.check(otherAddress, familyOf(other));
}

/**
 * The cluster's load balancer: a Network Load Balancer NAME, with a listener and a target group NAME-PORT for each port. It has no security
 * group, so it passes on what its listeners get. Health checks connect to the balanced port, which the firewall opens to everybody.
 */
import { absentAsNull } from "../contract/failure.ts";
import type { CloudResource, ResourceRequest } from "../contract/infrastructure.ts";
import { isOwnedBy, isResourceName, shortResourceName } from "../contract/owned-resources.ts";
import type { CloudError, Labels } from "../contract/provider.ts";
import { hasCode, untilSettled } from "../contract/settling.ts";
import { demandOwner, findNetwork, ownLabels, type InfrastructureParts, type Network } from "./infrastructure-parts.ts";
import { memberParams, neededList, neededText, parseTags, protocol, readAll, tagMemberParams, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";
import { noRoomFor, openWhatFits } from "../contract/port-quota.ts";
import { fault } from "./failure.ts";

type Kind = "LoadBalancer" | "TargetGroup";

interface Part {
  readonly arn: string;
  readonly name: string;
  readonly labels: Labels;
  readonly fields: XmlNode;
}

const isTooNew = (error: CloudError): boolean => error._tag === "NotFound";

export async function ensureBalancer(
  parts: InfrastructureParts,
  { owner, networks }: ResourceRequest,
  ports: readonly number[],
  essential: readonly number[],
  signal: AbortSignal,
): Promise<CloudResource> {
  const name = shortResourceName(owner);
  const network = await findNetwork(parts, networks, signal);
  return untilSettled(parts, isTooNew, signal, async () => {
    const balancers = await findParts(parts, "LoadBalancer", name, signal);
    const groups = await findParts(parts, "TargetGroup", name, signal);
    // This check cannot be left to AWS, which answers a repeated create with the existing object.
    for (const part of [...balancers, ...groups]) demandOwner(part.name, part.labels, owner);
    const subnets = memberParams(
      "Subnets",
      network.subnets.map(({ id }) => id),
    );
    const settings: Params = [["Type", "network"], ["Scheme", "internet-facing"], ...subnets];
    const balancer = balancers[0] ?? (await create(parts, "LoadBalancer", name, owner, settings, signal));
    await coverZones(parts, balancer, network, signal);
    await setPorts(parts, { ...balancer, labels: owner }, groups, network, { ports, essential }, signal);
    return { kind: "load-balancer", name, ref: name, labels: owner, address: neededText(balancer.fields, "DNSName") };
  });
}

export async function listBalancers(
  parts: InfrastructureParts,
  selector: Labels,
  signal: AbortSignal,
): Promise<readonly CloudResource[]> {
  const resources = new Map<string, CloudResource>();
  // Target groups outlive their balancer. A balancer comes second, because it adds the address.
  for (const kind of ["TargetGroup", "LoadBalancer"] as const) {
    for (const { labels, fields } of await findParts(parts, kind, undefined, signal)) {
      if (!isOwnedBy(labels, selector)) continue;
      const name = shortResourceName(labels);
      const address = fields.childText("DNSName");
      resources.set(name, { kind: "load-balancer", name, ref: name, labels, ...(address !== "" && { address }) });
    }
  }
  return [...resources.values()];
}

/** False if it was gone already. Listeners go with their balancer, and release their target groups a little later. */
export async function deleteBalancer(
  parts: InfrastructureParts,
  { name, labels }: CloudResource,
  signal: AbortSignal,
): Promise<boolean> {
  let wasThere = false;
  for (const kind of ["LoadBalancer", "TargetGroup"] as const) {
    for (const part of await findParts(parts, kind, name, signal)) {
      if (!isOwnedBy(part.labels, labels)) continue;
      await remove(parts, kind, part.arn, signal);
      wasThere = true;
    }
  }
  return wasThere;
}

/** The ARNs of the target groups of a balancer that Aether has made. None for any other name. */
export async function madeTargetGroups(
  parts: InfrastructureParts,
  name: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (!isResourceName(name)) return [];
  const groups = await findParts(parts, "TargetGroup", name, signal);
  return groups.filter(({ labels }) => shortResourceName(labels) === name).map(({ arn }) => arn);
}

/** A balancer reaches no target in a zone where it has no subnet. No zone is removed, because machines may still run there. */
async function coverZones(parts: InfrastructureParts, balancer: Part, network: Network, signal: AbortSignal): Promise<void> {
  const covered = neededList(balancer.fields, "AvailabilityZones");
  const missing = network.subnets.filter(({ zone }) => !covered.some((item) => neededText(item, "ZoneName") === zone));
  if (missing.length === 0) return;
  const subnets = [...covered.map((item) => neededText(item, "SubnetId")), ...missing.map(({ id }) => id)];
  await change(parts, "SetSubnets", balancer, memberParams("Subnets", subnets), signal);
}

async function setPorts(
  parts: InfrastructureParts,
  balancer: Part,
  groups: readonly Part[],
  { vpc }: Network,
  { ports, essential }: Readonly<Record<"ports" | "essential", readonly number[]>>,
  signal: AbortSignal,
): Promise<void> {
  const groupName = (port: number): string => `${balancer.name}-${port}`;
  const listed = await readAll(parts.callElb, "DescribeListeners", [["LoadBalancerArn", balancer.arn]], "Listeners", signal);
  const listeners = new Map(listed.map((item) => [Number(neededText(item, "Port")), neededText(item, "ListenerArn")]));
  if (listeners.size === 0) await change(parts, "ModifyLoadBalancerAttributes", balancer, crossZone, signal);
  const groupsByName = new Map(groups.map((group) => [group.name, group]));
  const open = async (port: number): Promise<void> => {
    const name = groupName(port);
    const group =
      groupsByName.get(name) ?? (await create(parts, "TargetGroup", name, balancer.labels, groupSettings(vpc, port), signal));
    groupsByName.set(name, group);
    await copyTargets(parts, groups, group, signal);
    await change(parts, "CreateListener", balancer, listenerSettings(group, port), signal);
  };
  const close = async (port: number): Promise<void> => {
    const arn = listeners.get(port);
    if (arn !== undefined) await remove(parts, "Listener", arn, signal);
  };
  for (const port of listeners.keys()) if (!ports.includes(port)) await close(port);
  const leftOut = await openWhatFits([...new Set(ports)], {
    isEssential: (port) => essential.includes(port),
    isOpen: (port) => listeners.has(port),
    open,
    close,
  });
  // Old target groups go last, because the new ones copy their targets.
  const used = new Set(ports.filter((port) => !leftOut.includes(port)).map(groupName));
  for (const { name, arn } of groupsByName.values()) if (!used.has(name)) await remove(parts, "TargetGroup", arn, signal);
  if (leftOut.length > 0)
    throw fault(noRoomFor(leftOut, "AWS limits listeners, target groups and targets, so use fewer TCP routes"));
}

/** Without this, the balancer's address in a zone serves nobody once that zone's only machine has failed. */
const crossZone: Params = [
  ["Attributes.member.1.Key", "load_balancing.cross_zone.enabled"],
  ["Attributes.member.1.Value", "true"],
];

const groupSettings = (vpc: string, port: number): Params => [
  ["Protocol", "TCP"],
  ["Port", String(port)],
  ["VpcId", vpc],
  ["TargetType", "instance"],
  ["HealthCheckIntervalSeconds", "10"],
  ["HealthyThresholdCount", "2"],
  ["UnhealthyThresholdCount", "2"],
];

const listenerSettings = (group: Part, port: number): Params => [
  ["Protocol", "TCP"],
  ["Port", String(port)],
  ["DefaultActions.member.1.Type", "forward"],
  ["DefaultActions.member.1.TargetGroupArn", group.arn],
];

/** A new port serves at once, with the machines that are healthy on another port. */
async function copyTargets(
  { elb }: InfrastructureParts,
  sources: readonly Part[],
  group: Part,
  signal: AbortSignal,
): Promise<void> {
  const targets = await Promise.all(sources.map(({ arn }) => elb.targets(arn, signal)));
  const healthy = targets.flat().filter(({ state }) => state === "healthy");
  await elb.register(group.arn, [...new Set(healthy.map(({ id }) => id))], signal);
}

/** Finds by name the parts of one balancer, or without `balancer` of all that Aether may have made. */
async function findParts(
  { callElb }: InfrastructureParts,
  kind: Kind,
  balancer: string | undefined,
  signal: AbortSignal,
): Promise<readonly Part[]> {
  const found: Part[] = [];
  for (const fields of await readAll(callElb, `Describe${kind}s`, [], `${kind}s`, signal)) {
    const name = neededText(fields, `${kind}Name`);
    const balancerName = kind === "TargetGroup" ? name.replace(/-\d{1,5}$/, "") : name;
    if (balancer === undefined ? !isResourceName(balancerName) : balancerName !== balancer) continue;
    const arn = neededText(fields, `${kind}Arn`);
    const answer = await callElb("DescribeTags", name, memberParams("ResourceArns", [arn]), signal).catch(absentAsNull);
    if (answer === null) continue;
    for (const tagged of neededList(answer, "TagDescriptions"))
      found.push({ arn, name, fields, labels: ownLabels(parseTags(tagged)) });
  }
  return found;
}

async function create(
  { callElb }: InfrastructureParts,
  kind: Kind,
  name: string,
  labels: Labels,
  settings: Params,
  signal: AbortSignal,
): Promise<Part> {
  const answer = await callElb(`Create${kind}`, name, [["Name", name], ...settings, ...tagMemberParams(labels)], signal);
  const [fields] = answer.members(`${kind}s`);
  if (fields === undefined) throw protocol(`Create${kind}`, `the answer does not describe ${name}`);
  return { arn: neededText(fields, `${kind}Arn`), name, labels, fields };
}

const change = ({ callElb }: InfrastructureParts, action: string, balancer: Part, params: Params, signal: AbortSignal) =>
  callElb(action, balancer.name, [["LoadBalancerArn", balancer.arn], ...params], signal, { ignoresResult: true });

const remove = (parts: InfrastructureParts, kind: Kind | "Listener", arn: string, signal: AbortSignal) =>
  untilSettled(parts, hasCode("ResourceInUse"), signal, () =>
    parts.callElb(`Delete${kind}`, arn, [[`${kind}Arn`, arn]], signal, { ignoresResult: true }).catch(absentAsNull),
  );

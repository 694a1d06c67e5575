/** Preflight checks of the resources that must already exist in the project: networks, firewalls, placement group, SSH keys. */
import { isResourceName } from "../contract/owned-resources.ts";
import { failedAs } from "../contract/failure.ts";
import { distinct, passed, refused, warned, type PreflightMachine } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { checkRange, subnetUses } from "../contract/range-check.ts";
import type { Catalogue, Firewall, Location } from "./catalogue.ts";

export interface Project {
  readonly catalogue: Catalogue;
  readonly locations: readonly Location[];
  readonly machines: readonly (PreflightMachine & { readonly zone: string })[];
  /** How many servers are to be made. */
  readonly count: number;
  readonly nodePort: number;
  readonly range?: string | undefined;
}

export async function projectChecks(project: Project, signal: AbortSignal): Promise<readonly PreflightCheck[]> {
  const { machines } = project;
  const [networks, firewalls, groups, keys] = await Promise.all([
    Promise.all(distinct(machines, (one) => one.networks).map((id) => networkCheck(project, id, signal))),
    firewallChecks(project, signal),
    Promise.all(distinct(machines, (one) => one.placementGroup).map((id) => groupCheck(project, id, signal))),
    keyChecks(project, signal),
  ]);
  return [...networks, ...firewalls, ...groups, ...keys];
}

const defaultRoute = "0.0.0.0/0";

async function networkCheck(
  { catalogue, locations, machines, range }: Project,
  id: string,
  signal: AbortSignal,
): Promise<PreflightCheck> {
  const check = "the network";
  const network = await orNull(catalogue.network(id, signal));
  if (network === null)
    return refused(check, `there is no network ${id}`, "[hetzner] network, as `hcloud network list` shows it");
  const zones = new Set(network.subnets.map((subnet) => subnet.network_zone));
  // A network zone is a group of locations. A server can join the network only if that has a subnet in its location's zone.
  const usedLocations = locations.filter(({ name }) => machines.some((one) => one.zone === name));
  const uncovered = usedLocations.find(({ network_zone: zone }) => !zones.has(zone));
  if (uncovered !== undefined) {
    const detail = `${id} has no subnet in ${uncovered.network_zone}, where ${uncovered.name} is`;
    const command = `hcloud network add-subnet ${id} --type cloud --network-zone ${uncovered.network_zone} --ip-range RANGE`;
    return refused(check, detail, command);
  }
  const [clash] = checkRange(range, subnetUses(network.subnets.map((subnet) => subnet.ip_range)));
  if (clash !== undefined) return clash;
  const lacksPublicIp = machines.some(({ publicIp }) => publicIp === false);
  if (lacksPublicIp && !(network.routes ?? []).some(({ destination }) => destination === defaultRoute)) {
    const detail = `${id} has no route to the internet, and the servers get no public address: they cannot fetch packages or images`;
    return warned(
      check,
      detail,
      `public_ip = true, or a NAT gateway: hcloud network add-route ${id} --destination ${defaultRoute} --gateway IP`,
    );
  }
  return passed(check, id);
}

async function firewallChecks(
  { catalogue, machines, nodePort }: Project,
  signal: AbortSignal,
): Promise<readonly PreflightCheck[]> {
  const check = "the firewall";
  const ids = distinct(machines, ({ firewalls }) => firewalls);
  const found = await Promise.all(ids.map((id) => orNull(catalogue.firewall(id, signal))));
  // The rules of all firewalls add up, so one that opens the port is enough.
  const closed = [nodePort, 22].find((port) => !found.some((firewall) => firewall !== null && opensPort(firewall, port)));
  return ids.map((id, at) => {
    if (found[at] == null)
      return refused(check, `there is no firewall ${id}`, "[hetzner] firewalls, as `hcloud firewall list` shows them");
    if (closed === undefined) return passed(check, id);
    const effect =
      closed === nodePort
        ? "neither this command nor other nodes reach a node"
        : "this command can neither send Aether to a server nor recover the cluster";
    const detail = `${id} lets no TCP in on port ${closed}: ${effect}`;
    const rule = `--direction in --protocol tcp --port ${closed} --source-ips 0.0.0.0/0 --source-ips ::/0`;
    return warned(check, detail, `hcloud firewall add-rule ${id} ${rule}`);
  });
}

/** Whether a rule admits TCP on the port. Its source addresses are not checked: which are needed depends on where the clients are. */
const opensPort = ({ rules = [] }: Firewall, port: number): boolean =>
  rules.some((rule) => {
    const [from = "", to = from] = (rule.port ?? "").split("-");
    const isIn = rule.direction === "in" && rule.protocol === "tcp";
    return isIn && (rule.port === "any" || (Number(from) <= port && port <= Number(to)));
  });

/** The vendor's limit for a group of type spread. */
const groupMax = 10;

async function groupCheck({ catalogue, count }: Project, id: string, signal: AbortSignal): Promise<PreflightCheck> {
  const check = "the placement group";
  const group = await orNull(catalogue.placementGroup(id, signal));
  if (group === null)
    return refused(
      check,
      `there is no placement group ${id}`,
      "[hetzner] placement_group, as `hcloud placement-group list` shows it",
    );
  const used = group.servers?.length ?? 0;
  const detail = `${id} has ${used} of ${groupMax} servers`;
  // Aether's own group holds only members, which always fit. `count` may be that of agents, or of members that exist already.
  if (isResourceName(group.name ?? "") || used + count <= groupMax) return passed(check, detail);
  return refused(check, `${detail}, and ${count} are to be made`, "[hetzner] placement_group: another one, or none");
}

async function keyChecks({ catalogue, machines }: Project, signal: AbortSignal): Promise<readonly PreflightCheck[]> {
  const wanted = distinct(machines, ({ sshKeys }) => sshKeys);
  if (wanted.length === 0) return [];
  const keys = await catalogue.sshKeys(signal);
  return wanted.map((key) => {
    if (keys.some(({ id, name }) => name === key || String(id) === key)) return passed("the SSH key", key);
    const there = keys.length === 0 ? "the project has none" : `the project has ${keys.map(({ name }) => name).join(", ")}`;
    return refused("the SSH key", `there is no SSH key ${key}`, `[cloud] ssh_keys: ${there}`);
  });
}

async function orNull<A>(asked: Promise<A>): Promise<A | null> {
  try {
    return await asked;
  } catch (failure) {
    if (failedAs(failure, "NotFound")) return null;
    throw failure;
  }
}

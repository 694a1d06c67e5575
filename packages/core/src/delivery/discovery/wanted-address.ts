/** What a service's lasting address should be, by the rows of its workloads and deployments. */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { computeSides, hasCompleted } from "../application/sides.ts";
import { services, type Service } from "../application/state.ts";
import { deploymentsOf } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { defaultDrain } from "../routing/plan.ts";
import { wholeWeight } from "../routing/bounds.ts";
import { networksOf } from "../../workloads/spec/container-networks.ts";
import { findOwner } from "../../workloads/names/grant.ts";
import { isServing, placements } from "../../workloads/placement/state.ts";
import { toRemoteCheck } from "../../workloads/spec/checks.ts";
import { withRoleAsReadiness } from "../../workloads/spec/roles.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { lastingPorts, type AddressRow } from "./address.ts";

/**
 * Undefined: there is no such service. Without the private network also if it has no ports, or if no workload uses it and it is in no peer
 * group. With the network its application reaches it at any port, and the attempts of others are counted under its name.
 */
export function wantedAddress(world: World, name: string): AddressRow | undefined {
  const address = findAddress(world, name);
  if (address !== undefined && networkSettingsOf(world) !== undefined) {
    const { sharedWith = [] } = findOwner(world, name) ?? {};
    const isReady = world.countBy(workloads, "awaits", name) > 0 && hasReadyInstance(world, address);
    return { ...address, ...(sharedWith.length > 0 && { sharedWith }), ...(isReady && { isReady }) };
  }
  if (address?.ports.length === 0) return undefined;
  return address?.peers !== undefined || world.countBy(workloads, "uses", name) > 0 ? address : undefined;
}

const hasReadyInstance = (world: World, { sides }: AddressRow): boolean =>
  sides.some(({ workload }) =>
    world.by(placements, "workload", workload).some(({ row }) => row.ended === null && isServing(row)),
  );

function findAddress(world: World, name: string): AddressRow | undefined {
  const service = world.get(services, name);
  if (service !== undefined) return ofService(world, service);
  const row = world.get(workloads, name)?.row;
  if (row === undefined || isRemoved(row.wanted) || row.spec.type === "job") return undefined;
  // A release is a peer under its service's name.
  if (row.spec.service !== undefined && world.countBy(workloads, "uses", name) === 0) return undefined;
  return buildAddress([row.spec], [buildSide(name, wholeWeight, row.spec)], defaultDrain.requestsMs);
}

/** The shares are those of the service's routing, which exists only for a service with routes. */
function ofService(world: World, service: Service): AddressRow | undefined {
  const { stable, candidate, running, split } = computeSides(world, service);
  // A release's ports are known as soon as its deployment is requested, so another workload of the blueprint can start before it.
  const releases = [stable?.release, candidate?.release, deploymentsOf(world, service.id, "open")[0]?.row.release].flatMap(
    (release) => release ?? [],
  );
  const weights = running.length < 2 ? [wholeWeight] : [wholeWeight - (split ?? 0), split ?? 0];
  // A first release in place has the service's name already. Its users start as soon as it is healthy, and must not be refused.
  const isHidden = stable === undefined && split === null && candidate?.release.inPlace !== true;
  const address = buildAddress(
    releases.map(({ spec }) => spec),
    isHidden ? [] : running.map(({ workload, release }, at) => buildSide(workload, weights[at] ?? 0, release.spec)),
    releases[0]?.drain.requestsMs ?? defaultDrain.requestsMs,
  );
  return address && running.length > 0 && running.every(hasCompleted) ? { ...address, hasCompleted: true } : address;
}

/** During a deployment the address has the ports of both the stable and the candidate release. */
function buildAddress(specs: readonly WorkloadSpec[], sides: AddressRow["sides"], drainMs: number): AddressRow | undefined {
  const all = specs.flatMap(({ template: { ports } }) =>
    lastingPorts(ports).map((port, at) => {
      const { name = "", protocol = "tcp", host } = ports[at] ?? {};
      return { name, protocol, port, isFixed: host === port };
    }),
  );
  const ports = all.filter((one, at) => all.findIndex(({ name, port }) => name === one.name && port === one.port) === at);
  const [first] = specs;
  if (first === undefined) return undefined;
  const containers = specs.map(({ template }) => template.container ?? {});
  const group = containers.findLast(({ peerGroup }) => peerGroup !== undefined)?.peerGroup;
  return {
    ...(first.tenant !== undefined && { tenant: first.tenant }),
    ports,
    sides,
    hasContainers: specs.some(({ template }) => template.kind === "container"),
    drainMs,
    ...(group !== undefined && { peers: { group, names: [...new Set(containers.flatMap(({ peerNames = [] }) => peerNames))] } }),
    ...(containers.some(({ networks }) => networks !== undefined) && {
      networks: [...new Set(containers.flatMap(({ networks }) => networksOf(networks)))],
    }),
  };
}

/** Every agent gets the row. So a check that is large, or has any other header (which may be a password), is reduced to a plain connect. */
const publicHeaders = /^(?:host|accept(?:-\w+)?|user-agent|x-forwarded-\w+)$/i;
const checkCharsMax = 512;

function buildSide(workload: string, weight: number, { template }: WorkloadSpec): AddressRow["sides"][number] {
  const roles = template.roles?.flatMap((role) => {
    const ofRole = toRemoteCheck(withRoleAsReadiness(template, role));
    return ofRole === undefined ? [] : { name: role.name, check: ofRole };
  });
  const isByCommand = (name: string) => template.roles?.some((role) => role.name === name && role.command !== undefined);
  const side = { workload, weight, ...Object.groupBy(roles ?? [], ({ name }) => (isByCommand(name) ? "commandRoles" : "roles")) };
  const check = toRemoteCheck(template);
  if (check === undefined) return side;
  const isPublic =
    JSON.stringify(check).length <= checkCharsMax && Object.keys(check.headers ?? {}).every((name) => publicHeaders.test(name));
  return { ...side, check: isPublic ? check : { port: check.port, timeoutMs: check.timeoutMs } };
}

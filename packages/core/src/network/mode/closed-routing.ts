/**
 * The network admits entrances by a release's routes. A routing that a program sets with `SetRouting` names bare addresses, which pass to other
 * workloads in time. So it opens no port, and is refused where it would lead to a closed one.
 */
import type { Instance, Routing } from "../../delivery/routing/spec.ts";
import type { World } from "../../kernel/world.ts";
import { placements, instanceOf } from "../../workloads/placement/state.ts";
import { privatePortsOf } from "../../workloads/spec/private-ports.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import { networkAddresses } from "../address/state.ts";

interface PrivatePort {
  /** Such as "the private port sql of db.0". */
  readonly text: string;
  /** The address at which entrances are admitted, if a release's route leads to the port. */
  readonly routedAt: string | undefined;
}

/** Gives a function that names the first port of a routing which entrances cannot reach when enforcing. It reads all addresses once. */
export function closedPortFinder(world: World): (routing: Routing) => string | undefined {
  const privatePorts = indexPrivatePorts(world);
  const listClosed = ({ host, address, port, ports = {} }: Instance): readonly string[] =>
    [port, ...Object.values(ports)].flatMap((number) => {
      const found = privatePorts.get(`${address ?? host} ${number}`);
      const isAdmitted = address !== undefined && found?.routedAt === address;
      return found === undefined || isAdmitted ? [] : found.text;
    });
  return ({ sides }) => sides.flatMap(({ instances }) => instances.flatMap(listClosed))[0];
}

/** By "HOST PORT", at the node's address and at the private one. */
function indexPrivatePorts(world: World): ReadonlyMap<string, PrivatePort> {
  const index = new Map<string, PrivatePort>();
  for (const { id: address, row } of world.by(networkAddresses, "state", "used")) {
    const placement = world.get(placements, row.placement)?.row;
    const workload = placement && world.get(workloads, placement.workload)?.row;
    const template = placement && workload && templateAt(workload, placement.revision);
    const reported = placement?.report?.state;
    if (template === undefined || reported === undefined) continue;
    const names = privatePortsOf(template, true).flatMap(({ name, protocol }) => (protocol === "udp" ? [] : name));
    for (const { name, port } of reported.ports.filter((each) => names.includes(each.name))) {
      const text = `the private port ${name} of ${instanceOf(row.placement)}`;
      const routedAt = row.routedPorts?.includes(name) === true ? address : undefined;
      for (const host of [reported.host, address]) index.set(`${host} ${port}`, { text, routedAt });
    }
  }
  return index;
}

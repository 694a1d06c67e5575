/** Who may use each lasting address in the private network, as rules for the relay, the host and the router. It is loaded only with the network. */
import type { HostPort } from "@aether/core/internal/kernel/address";
import { parseIp } from "@aether/core/internal/kernel/ip";
import { groups } from "@aether/core/internal/network/policy/groups";
import { listAddressesByAge, networkAddressesInView } from "@aether/core/internal/network/protocol/view-key";
import { roleOfUsed, serviceOfUsed } from "@aether/core/internal/workloads/spec/roles";
import { hostInterface } from "../../host-interface.ts";
import type { View } from "../../ports.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import type { Directory } from "../dns/directory.ts";
import type { NetworkEnvironment, RoutedAddress } from "../ingress/network-ports.ts";
import type { PrivatePaths } from "../ingress/private-paths.ts";
import type { Binding } from "./bindings.ts";
import type { HttpRelay } from "./http-relay.ts";
import { translationsOf, type Translations } from "./kernel.ts";
import type { Forward } from "./table.ts";

export interface Bound {
  readonly binding: Binding;
  readonly forwards: readonly Forward[];
}

export interface Served {
  /** For the relay. */
  readonly forwards: readonly Forward[];
  readonly needsRelay: boolean;
  readonly translations: Translations;
  readonly lasting: readonly RoutedAddress[];
}

const fromRouter = `iifname "${hostInterface}"`;

export class PrivateAddresses {
  readonly #paths: PrivatePaths;
  readonly #directory: Directory;
  /** By placement. */
  readonly #addresses: ReadonlyMap<string, string>;
  readonly #view: Pick<View, "things">;
  readonly httpRelay: Pick<HttpRelay, "apply" | "traffic">;
  /** Resolves when the router has it. */
  readonly publish: (lasting: NetworkEnvironment["lasting"]) => Promise<void>;

  constructor(
    view: Pick<View, "things">,
    paths: PrivatePaths,
    directory: Directory,
    { httpRelay, publish }: Pick<PrivateAddresses, "httpRelay" | "publish">,
  ) {
    this.#paths = paths;
    this.#directory = directory;
    this.#addresses = new Map(networkAddressesInView.entries(view).map(([address, { placement }]) => [placement, address]));
    this.#view = view;
    this.httpRelay = httpRelay;
    this.publish = publish;
  }

  allInstancesOf(workload: string, tenant: string | null) {
    return this.#paths.dial(this.#directory.instancesOf(workload, tenant), "agent");
  }

  /** An instance whose path is broken is left out while its release has another. */
  instancesOf(workload: string, tenant: string | null) {
    const all = this.allInstancesOf(workload, tenant);
    const open = all.filter((one) => !this.#paths.isBroken(one));
    return open.length > 0 ? open : all;
  }

  /** `tasks` have their peers among their `uses`. Undefined without a router: the node then serves its addresses as without the network. */
  async serve(bound: readonly Bound[], tasks: readonly Task[]): Promise<Served | undefined> {
    if (this.#paths.sources === undefined) return undefined;
    const haproxy = await this.httpRelay.apply(
      this.#paths.sources.agent,
      bound.flatMap(({ forwards }) => forwards),
    );
    const all = bound.map((one) => this.#serveOne(one, tasks, haproxy));
    return {
      forwards: all.flatMap(({ forwards }) => forwards),
      needsRelay: all.some(({ needsRelay }) => needsRelay),
      translations: {
        output: all.flatMap(({ translations }) => translations.output),
        prerouting: all.flatMap(({ translations }) => translations.prerouting),
      },
      lasting: all.flatMap(({ lasting }) => lasting),
    };
  }

  #serveOne(
    { binding: { service, tenant, host }, forwards }: Bound,
    tasks: readonly Task[],
    haproxy: HostPort | undefined,
  ): Served {
    const row = this.#directory.addressOf(service, tenant);
    const users =
      row === undefined ? [] : tasks.filter((task) => task.tenant === tenant && task.template.uses?.includes(service));
    const callers = [...new Set(users.map(({ id }) => id))].toSorted();
    const sources = callers.flatMap((id) => this.#addresses.get(id) ?? []);
    // As at the declared ports, a candidate gets nothing before it is given a share.
    const shared = row?.sides.filter(({ weight }) => weight > 0) ?? [];
    // A role's address has only the declared ports, since the kernel does not know who has the role.
    const isOfRole = roleOfUsed(service) !== undefined;
    const sides = isOfRole ? [] : shared;
    const ready = sides.flatMap(({ workload }) => this.instancesOf(workload, tenant));
    const instances = ready.flatMap(({ id, address }) => (this.#directory.hasInterface(id) ? (address ?? []) : []));
    // As under Compose. Two services whose checks need each other would else never be ready.
    const unready =
      !isOfRole && row?.networks !== undefined && ready.length === 0 ? this.#listPlaced(row.tenant ?? null, service) : [];

    // The network's table marks the connections of a task on the host with its address. No other program may borrow the relay's rights.
    const marks = `ct mark { ${sources.map((address) => parseIp(address)?.value).join(", ")} } `;
    const ofTasks = translationsOf(sources.length === 0 ? [] : forwards, marks);
    const otherPorts =
      sources.length === 0 || instances.length === 0 ? [] : [`${marks}ip daddr ${host} dnat to ${chooseAmong(instances)}`];
    // While the cluster only counts, a task that the host cannot tell from other programs keeps its way, through the relay.
    const open = this.#paths.isEnforcing ? [] : forwards.map(throughRelayIfPrivate);
    const ofOthers = translationsOf(open);
    const ofRouter = forwards.map(
      ({ protocol, relayPort }) =>
        `${fromRouter} ip daddr ${host} ${protocol === "udp" ? "udp" : "tcp"} dport ${relayPort} accept`,
    );
    const toHaproxy = redirect(forwards, haproxy, sources.length === 0 ? undefined : marks);
    return {
      forwards: forwards.map((forward) => ({ ...forward, subnets: [...forward.subnets, ...sources.map((one) => `${one}/32`)] })),
      needsRelay: [...forwards, ...open].some(({ isDirect }) => !isDirect),
      translations: {
        output: [...toHaproxy.output, ...ofTasks.output, ...ofOthers.output, ...otherPorts],
        prerouting: [...toHaproxy.prerouting, ...ofRouter, ...ofTasks.prerouting, ...ofOthers.prerouting, ...otherPorts],
      },
      lasting: [{ service: serviceOfUsed(service), host, callers, forwards, instances, ...(unready.length > 0 && { unready }) }],
    };
  }

  /** The addresses of the service's instances. Of two placements in a slot the newer one counts. */
  #listPlaced(tenant: string | null, service: string): readonly string[] {
    const placed = listAddressesByAge(this.#view)
      .filter(([, value]) => value.groups.includes(groups.service(tenant, service)))
      .map(([address, { placement }]) => ({ address, slot: placement.split(".")[1] }));
    return [...new Map(placed.map(({ slot, address }) => [slot, address])).values()];
  }
}

/**
 * A forward without instances stays with the relay in Node, which lets a connection wait for one. A program that dials HAProxy's listener
 * itself has named no lasting address, and is refused.
 */
function redirect(forwards: readonly Forward[], haproxy: HostPort | undefined, marks: string | undefined): Translations {
  if (haproxy === undefined) return { output: [], prerouting: [] };
  const carried = forwards.filter(({ protocol, sides }) => protocol === "http" && sides.length > 0);
  const rule = (match: string, host: string, port: number) =>
    `${match}ip daddr ${host} tcp dport ${port} dnat to ${haproxy.host}:${haproxy.port}`;
  const ofTasks = marks === undefined ? [] : carried.map(({ host, port }) => rule(marks, host, port));
  return {
    output: ofTasks,
    prerouting: [...ofTasks, ...carried.map(({ host, relayPort }) => rule(`${fromRouter} `, host, relayPort))],
  };
}

function throughRelayIfPrivate(forward: Forward): Forward {
  const isPrivate = forward.sides.some(({ instances }) => instances.some(({ localAddress }) => localAddress !== undefined));
  return isPrivate ? { ...forward, isDirect: false } : forward;
}

const chooseAmong = (hosts: readonly string[]): string =>
  `numgen random mod ${hosts.length} map { ${hosts.map((host, turn) => `${turn} : ${host}`).join(", ")} }`;

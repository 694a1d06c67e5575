/**
 * A node's service directory, from which its resolver answers. Members broadcast the endpoints and addresses of all services. An
 * instance on this node is left out as soon as its task fails, without waiting for the next broadcast.
 */
import type { Frame } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import {
  bySlot,
  endpointOf,
  isVisibleTo,
  type Endpoint,
  type EndpointRow,
} from "@aether/core/internal/delivery/discovery/endpoint";
import { serviceOfWorkload } from "@aether/core/internal/delivery/discovery/naming";
import { addressesInView, endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import type { RosterRow } from "@aether/core/internal/workloads/roster/state";
import { rostersInView } from "@aether/core/internal/workloads/roster/view-key";
import { defaultNetwork, listCommonNetworks } from "@aether/core/internal/workloads/spec/container-networks";
import { serviceOfUsed } from "@aether/core/internal/workloads/spec/roles";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { ApplicationNames, isNameThing } from "./application-names.ts";
import { Zone, type ZoneAccess } from "./zone.ts";

export type Changes = Omit<Frame<"broadcast">, "t">;

type Asker = Pick<Task, "tenant" | "template" | "scope">;

export interface Peer {
  readonly service: string;
  readonly names: readonly string[];
}

/** A release answers to its workload's name, `web-r3`, and while it leads also to its service's, `web`. */
const namesOf = (id: string, { alias }: EndpointRow): readonly string[] => [id.slice(0, id.indexOf(".")), alias ?? []].flat();

export const atPrivateAddress = (endpoint: Endpoint): Endpoint => ({ ...endpoint, host: endpoint.address ?? endpoint.host });

export class Directory {
  readonly #reportOf: (id: string) => PlacementReport | undefined;
  /** The endpoints of each service name, sorted by slot. */
  readonly #services = new Map<string, readonly Endpoint[]>();
  /** The rows as they were broadcast, by "endpoint/ID", "service-address/ID", "roster/ID", "app-service/ID" and "workload/ID". */
  readonly things = new Map<string, unknown>();
  #names = new ApplicationNames(this.things);
  #zone: Zone | undefined;
  /** The services of each "TENANT GROUP". */
  #peers: ReadonlyMap<string, readonly Peer[]> | undefined;
  /**
   * With the private network, endpoints come in views too, and then only there. One that either of the two has is listed, so that none is
   * missing for a moment when the mode changes. Until the first view, the private ones of the agent's files stand for it.
   */
  readonly #broadcast = new Map<string, EndpointRow>();
  #inView = new Map<string, EndpointRow>();
  #hasView = false;
  /** The services of an application reach each other without `uses`. */
  hasApplicationPeers = false;
  findPlaced: ZoneAccess["findPlaced"];
  onChange = (): void => undefined;

  /** `reportOf`: the state of a task of this node. */
  constructor(reportOf: (id: string) => PlacementReport | undefined) {
    this.#reportOf = reportOf;
  }

  /** Applies a broadcast: `things` are new or changed rows, and with `whole` they replace all. Only the services that it changes are rebuilt. */
  take({ whole, things, removed }: Changes): void {
    if (whole) for (const known of [this.things, this.#services, this.#broadcast]) known.clear();
    const isOfService = (thing: string): boolean =>
      addressesInView.owns(thing) || rostersInView.owns(thing) || isNameThing(thing);
    for (const thing of removed) if (isOfService(thing)) this.things.delete(thing);
    for (const [thing, row] of Object.entries(things)) if (isOfService(thing)) this.things.set(thing, row);
    if (whole || [...removed, ...Object.keys(things)].some(isOfService)) {
      this.#peers = undefined;
      this.#names = new ApplicationNames(this.things);
    }
    const named = [...removed, ...Object.keys(things)].filter((one) => endpointsInView.owns(one));
    if (whole && !this.#hasView) this.#inView.clear();
    for (const thing of named) {
      const row = things[thing] as EndpointRow | undefined;
      this.#broadcast.delete(thing);
      if (row?.isPrivate !== true && row !== undefined) this.#broadcast.set(thing, row);
      if (this.#hasView) continue;
      if (row?.isPrivate === true) this.#inView.set(thing, row);
      else this.#inView.delete(thing);
    }
    this.#rebuild(whole ? [...named, ...this.#inView.keys()] : named);
  }

  /** Takes the endpoints of a view, and returns whether any has changed. */
  takeView(view: { readonly things: Readonly<Record<string, unknown>> }): boolean {
    const before = this.#inView;
    this.#inView = new Map(endpointsInView.entries(view).map(([id, row]) => [endpointsInView.key(id), row]));
    this.#hasView = true;
    const changed = [...before.keys(), ...this.#inView.keys()].filter((thing) => before.get(thing) !== this.#inView.get(thing));
    if (changed.length > 0) this.#rebuild(changed);
    return changed.length > 0;
  }

  #rebuild(things: readonly string[]): void {
    const changed = new Map<string, Map<string, Endpoint>>();
    const instancesOf = (name: string): Map<string, Endpoint> => {
      if (!changed.has(name)) changed.set(name, new Map(this.#services.get(name)?.map((one) => [one.id, one])));
      return changed.get(name)!;
    };
    for (const thing of things) {
      const id = thing.slice(endpointsInView.key("").length);
      const before = this.things.get(thing) as EndpointRow | undefined;
      const row = this.#inView.get(thing) ?? this.#broadcast.get(thing);
      if (before !== undefined) for (const name of namesOf(id, before)) instancesOf(name).delete(id);
      if (row === undefined) this.things.delete(thing);
      else {
        const endpoint = row.isPrivate ? atPrivateAddress(endpointOf(id, row)) : endpointOf(id, row);
        for (const name of namesOf(id, row)) instancesOf(name).set(id, endpoint);
        this.things.set(thing, row);
      }
    }
    for (const [name, instances] of changed)
      if (instances.size === 0) this.#services.delete(name);
      else this.#services.set(name, [...instances.values()].toSorted(bySlot));
    this.forget();
  }

  /** Drops the cached DNS zone and tells the listener. Call it when a task's state has changed. */
  forget(): void {
    this.#zone = undefined;
    this.onChange();
  }

  zone = (): Zone => (this.#zone ??= this.#buildZone(this.#services));

  /** A zone with private addresses also while the cluster only counts. It is for the tasks with an interface. */
  buildPrivateZone(): Zone {
    return this.#buildZone(new Map(Array.from(this.#services, ([name, all]) => [name, all.map(atPrivateAddress)])));
  }

  #buildZone(services: ReadonlyMap<string, readonly Endpoint[]>): Zone {
    const findPlaced = (service: string, slot: string) => this.findPlaced?.(service, slot) ?? this.#findPeer(service, slot);
    return new Zone(services, (one) => this.#serves(one), this.#names, { isVisibleTo: this.#isVisibleTo, findPlaced });
  }

  rosterOf(service: string): RosterRow | undefined {
    return this.things.get(rostersInView.key(service)) as RosterRow | undefined;
  }

  /** An instance of a service with `[peers]` has its name also while it is not ready. */
  #findPeer(service: string, slot: string): Endpoint | undefined {
    const { tenant, peers = [] } = this.rosterOf(service) ?? {};
    const host = peers.find((peer) => String(peer.slot) === slot)?.host;
    if (host === undefined) return undefined;
    return endpointOf(`${service}.${slot}`, { node: "", pool: "", host, ports: [], ...(tenant !== undefined && { tenant }) });
  }

  #isVisibleTo = (tenant: string | null, endpoint: EndpointRow & { readonly service?: string }): boolean => {
    if (isVisibleTo(tenant, endpoint)) return true;
    const { service = "" } = endpoint;
    const rows = [service, serviceOfWorkload(service)].map((name) => this.addressOf(name, tenant));
    return rows.some((row) => row !== undefined && row.tenant === endpoint.tenant);
  };

  /** Whether the endpoint answers at all ports of its private address. */
  hasInterface(id: string): boolean {
    const row = this.things.get(endpointsInView.key(id)) as EndpointRow | undefined;
    return row !== undefined && row.host === row.address;
  }

  get names(): ApplicationNames {
    return this.#names;
  }

  /** The healthy instances, as a workload of this tenant may see them. */
  instancesOf(service: string, tenant: string | null): readonly Endpoint[] {
    return (this.#services.get(service) ?? []).filter((one) => this.#isVisibleTo(tenant, one) && this.#serves(one));
  }

  /** Undefined: nobody uses the service, or it is another tenant's that is not shared with this one. A role has its service's row. */
  addressOf(service: string, tenant: string | null): AddressRow | undefined {
    const row = this.things.get(addressesInView.key(serviceOfUsed(service))) as AddressRow | undefined;
    return tenant === null || row?.tenant === tenant || row?.sharedWith?.includes(tenant) === true ? row : undefined;
  }

  /** The services that a task reaches without `uses`: those of its peer group, and in the private network those of its application. */
  peersOf(task: Asker): readonly Peer[] {
    return this.#familyOf(task).filter(({ service }) => this.#sharesNetwork(task, service));
  }

  /** Whether only the key `networks` keeps the task from this service. */
  isOnOtherNetwork(task: Asker, id: string): boolean {
    return this.#familyOf(task).some(({ service }) => service === id) && !this.#sharesNetwork(task, id);
  }

  /** As in the address's groups, only the default network reaches beyond an application. */
  #sharesNetwork({ template, scope }: Asker, service: string): boolean {
    const common = listCommonNetworks(template.container?.networks, this.addressOf(service, null)?.networks);
    if (common.includes(defaultNetwork)) return true;
    const application = scope === undefined ? undefined : this.#names.applicationOf(scope);
    return common.length > 0 && application === this.#names.serviceOf(service)?.application;
  }

  #familyOf(task: Asker): readonly Peer[] {
    const ofGroup = this.#peersInGroup(task);
    const application = this.hasApplicationPeers && task.scope !== undefined ? this.#names.applicationOf(task.scope) : undefined;
    if (application === undefined) return ofGroup;
    const further = this.#names.idsIn(application).filter((id) => {
      const row = this.addressOf(id, null);
      return row !== undefined && (row.tenant ?? null) === task.tenant && ofGroup.every(({ service }) => service !== id);
    });
    return [...ofGroup, ...further.toSorted().map((service) => ({ service, names: [] }))];
  }

  /** Sorted by name. Each tenant has groups of its own. */
  #peersInGroup({ tenant, template }: Pick<Task, "tenant" | "template">): readonly Peer[] {
    const group = template.container?.peerGroup;
    if (group === undefined) return [];
    if (this.#peers === undefined) {
      const things = [...this.things.keys()].filter((thing) => addressesInView.owns(thing)).toSorted();
      const all = things.flatMap((thing) => {
        const { peers, tenant: owner = null } = this.things.get(thing) as AddressRow;
        const service = thing.slice(addressesInView.key("").length);
        if (peers === undefined) return [];
        const { name = service } = this.#names.serviceOf(service) ?? {};
        return { key: `${owner ?? ""} ${peers.group}`, service, names: name === service ? peers.names : [...peers.names, name] };
      });
      this.#peers = Map.groupBy(all, ({ key }) => key);
    }
    return this.#peers.get(`${tenant ?? ""} ${group}`) ?? [];
  }

  /** The addresses of these services, and the endpoints of their releases. */
  thingsOf(services: readonly string[]): Record<string, unknown> {
    const names = services.map(serviceOfUsed).flatMap((service) => {
      const endpoints = this.addressOf(service, null)?.sides.flatMap(({ workload }) => this.#services.get(workload) ?? []);
      return endpoints === undefined ? [] : [addressesInView.key(service), ...endpoints.map(({ id }) => endpointsInView.key(id))];
    });
    return Object.fromEntries(names.map((name) => [name, this.things.get(name)]));
  }

  /** The order to stop can come before the successor's endpoint. The instance drains while it is listed, so it serves until then. */
  #serves({ id }: Endpoint): boolean {
    const state = this.#stateOf(id);
    if (state !== "draining") return state === "ready";
    const siblings = this.#services.get(id.slice(0, id.indexOf("."))) ?? [];
    return siblings.every((sibling) => this.#stateOf(sibling.id) !== "ready");
  }

  /** An instance on another node has no report here, and counts as ready while it is broadcast. */
  #stateOf(id: string): "ready" | "draining" | "down" {
    const report = this.#reportOf(id);
    if (report === undefined) return "ready";
    if (report.health !== "healthy" && report.health !== "unchecked") return "down";
    if (report.phase === "running") return "ready";
    return report.phase === "stopping" ? "draining" : "down";
  }
}

import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { workloadOf } from "../../workloads/placement/state.ts";
import { noTenant, tenants } from "../../workloads/tenant/state.ts";
import { RecordFeed, RemoveFeed, SetFeed, UpdateAddress, UpdateEndpoints } from "./commands.ts";
import type { EndpointRow } from "./endpoint.ts";
import {
  AddressRemoved,
  AddressSet,
  EndpointListed,
  EndpointUnlisted,
  FeedObserved,
  FeedRemovalOrdered,
  FeedRemoved,
  FeedSet,
} from "./events.ts";
import type { FeedTarget } from "./feed-target.ts";
import { addresses, endpoints, feeds, limits, listedPorts, reportedEndpoint } from "./state.ts";
import { wantedAddress } from "./wanted-address.ts";

const feedsMax = 16;

/** Returns a function that says whether one more endpoint fits the limits, and counts it if it does. */
export function roomIn(world: World): (id: string, endpoint: EndpointRow) => boolean {
  const counts = new Map<string, number>();
  let ports = listedPorts(world);
  return (id, endpoint) => {
    if (world.get(endpoints, id) !== undefined) return true;
    const service = workloadOf(id);
    const count = counts.get(service) ?? world.countBy(endpoints, "service", service);
    if (count >= limits.instancesOfService || ports + endpoint.ports.length > limits.portsOfCluster) return false;
    counts.set(service, count + 1);
    ports += endpoint.ports.length;
    return true;
  };
}

export const endpointRules = [
  UpdateEndpoints.decidedBy((world, { list, unlist }) => {
    const fits = roomIn(world);
    const events: DomainEvent[] = [...new Set(unlist)].flatMap((id) =>
      world.get(endpoints, id) ? EndpointUnlisted.of(id, {}) : [],
    );
    for (const id of new Set(list)) {
      const endpoint = reportedEndpoint(world, id);
      if (endpoint !== undefined && !isSameJson(endpoint, world.get(endpoints, id)?.row) && fits(id, endpoint))
        events.push(EndpointListed.of(id, { endpoint }));
    }
    return { events };
  }),
];

export const addressRules = [
  UpdateAddress.decidedBy((world, { id }) => {
    const stored = world.get(addresses, id)?.row;
    const address = wantedAddress(world, id);
    if (address === undefined) return { events: stored === undefined ? [] : [AddressRemoved.of(id, {})] };
    return { events: isSameJson(stored, address) ? [] : [AddressSet.of(id, { address })] };
  }),
];

export const noFeed = (name: string): Rejection =>
  reject("not_found", `there is no feed ${name}`, "aether service feed list shows the feeds");

const placeOf = (target: FeedTarget): string => (target.type === "dns" ? `${target.domain} in zone ${target.zone}` : "Consul");

/** Why a feed cannot change to this target. After a move it would never delete the records that it wrote to the old one. */
export const feedObstacle = (before: FeedTarget | undefined, target: FeedTarget): string | undefined =>
  before !== undefined && placeOf(before) !== placeOf(target) ? `it feeds ${placeOf(before)}, and that cannot change` : undefined;

export const feedRules = [
  SetFeed.decidedBy((world, { id, target }) => {
    const row = world.get(feeds, id)?.row;
    if (target.type === "dns" && !`.${target.domain}`.endsWith(`.${target.zone}`))
      return reject(
        "invalid",
        `${target.domain} is not in the zone ${target.zone}`,
        `choose a domain such as aether.${target.zone}`,
      );
    const why = feedObstacle(row?.target, target);
    if (why !== undefined) return reject("conflict", `feed ${id} exists: ${why}`, `first: aether service feed remove ${id}`);
    if (row === undefined && world.count(feeds) >= feedsMax)
      return reject("too_large", `a cluster has at most ${feedsMax} feeds`, "remove one first");
    const unknown = target.tenants.find((tenant) => world.get(tenants, tenant) === undefined);
    return unknown === undefined ? { events: [FeedSet.of(id, { target })] } : noTenant(unknown);
  }),
  RemoveFeed.decidedBy((world, { id, force }) =>
    world.get(feeds, id) === undefined ? noFeed(id) : { events: [(force ? FeedRemoved : FeedRemovalOrdered).of(id, {})] },
  ),
  RecordFeed.decidedBy((world, { id, order, fault }) => {
    const row = world.get(feeds, id)?.row;
    if (row?.order !== order) return { events: [] };
    if (row.removing && fault === "") return { events: [FeedRemoved.of(id, {})] };
    return { events: row.seen?.order === order && row.seen.fault === fault ? [] : [FeedObserved.of(id, { order, fault })] };
  }),
];

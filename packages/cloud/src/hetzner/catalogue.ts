/** Read-only calls for preflight and prices: what Hetzner sells, and the project's networks, firewalls, placement groups and SSH keys. */
import * as Schema from "effect/Schema";
import { optional } from "effect/Schema";
import type { ApiCall, ApiClient } from "../http/api-client.ts";
import { jsonReader } from "../http/json.ts";
import type { MachinePrices } from "../contract/provider.ts";
import { allPages, pageReader, perPage, type Query } from "./pages.ts";

const Id = Schema.Int;
const Text = optional(Schema.String);
const Deprecation = optional(Schema.NullOr(Schema.Struct({ unavailable_after: Text })));
const Prices = optional(Schema.Array(Schema.Struct({ location: Text, price_hourly: optional(Schema.Struct({ net: Text })) })));

/** The smallest type of load balancer. It takes 5 ports and 25 targets. */
export const balancerType = "lb11";

const LocationShape = Schema.Struct({ id: Id, name: Schema.String, network_zone: Schema.String });
export type Location = typeof LocationShape.Type;

const ServerTypeShape = Schema.Struct({
  id: Id,
  name: Schema.String,
  cores: optional(Schema.Number),
  /** GB. */
  memory: optional(Schema.Number),
  architecture: Schema.String,
  /** Hetzner writes GB, and Aether takes the number for GiB. */
  disk: optional(Schema.Number),
  prices: Prices,
  /** Where it is sold. `available` is false while it is sold out. Each location withdraws a type at its own date. */
  locations: Schema.Array(Schema.Struct({ name: Schema.String, available: optional(Schema.Boolean), deprecation: Deprecation })),
});
export type ServerType = typeof ServerTypeShape.Type;

const ImageShape = Schema.Struct({
  id: Id,
  /** The smallest disk that holds it. */
  disk_size: optional(Schema.Number),
  architecture: Schema.String,
  deprecation: Deprecation,
});
export type Image = typeof ImageShape.Type;

const NetworkShape = Schema.Struct({
  subnets: Schema.Array(Schema.Struct({ network_zone: Schema.String, ip_range: Schema.optional(Schema.String) })),
  routes: optional(Schema.Array(Schema.Struct({ destination: Text }))),
});
export type Network = typeof NetworkShape.Type;

const FirewallShape = Schema.Struct({
  rules: optional(Schema.Array(Schema.Struct({ direction: Text, protocol: Text, port: optional(Schema.NullOr(Schema.String)) }))),
});
export type Firewall = typeof FirewallShape.Type;

const GroupShape = Schema.Struct({ name: Text, servers: optional(Schema.Array(Id)) });
export type PlacementGroup = typeof GroupShape.Type;

const readLocations = jsonReader(Schema.Struct({ locations: Schema.Array(LocationShape) }));
const readServerTypes = jsonReader(Schema.Struct({ server_types: Schema.Array(ServerTypeShape) }));
const readImages = jsonReader(Schema.Struct({ images: Schema.Array(ImageShape) }));
const readImage = jsonReader(Schema.Struct({ image: ImageShape }));
const readNetwork = jsonReader(Schema.Struct({ network: NetworkShape }));
const readFirewall = jsonReader(Schema.Struct({ firewall: FirewallShape }));
const readGroup = jsonReader(Schema.Struct({ placement_group: GroupShape }));
const readSshKeys = jsonReader(Schema.Struct({ ssh_keys: Schema.Array(Schema.Struct({ id: Id, name: Schema.String })) }));

const readBalancerTypes = jsonReader(
  Schema.Struct({ load_balancer_types: optional(Schema.Array(Schema.Struct({ prices: Prices }))) }),
);

const VolumePrice = Schema.Struct({ price_per_gb_month: optional(Schema.Struct({ net: Text })) });
const readPricing = jsonReader(Schema.Struct({ pricing: optional(Schema.Struct({ volume: optional(VolumePrice) })) }));

const locationPage = pageReader(readLocations, ({ locations }) => locations);
const typePage = pageReader(readServerTypes, ({ server_types }) => server_types);
const imagePage = pageReader(readImages, ({ images }) => images);
const sshKeyPage = pageReader(readSshKeys, ({ ssh_keys }) => ssh_keys);

function hourlyPrice(prices: typeof Prices.Type, zone: string): number | null {
  const price = Number(prices?.find(({ location }) => location === zone)?.price_hourly?.net);
  return Number.isNaN(price) ? null : price;
}

export function extractPrices(types: readonly ServerType[]): MachinePrices {
  const typeOf = (size: string) => types.find(({ name }) => name === size);
  return {
    currency: "EUR",
    hourly: (size, zone) => hourlyPrice(typeOf(size)?.prices, zone),
    diskGiB: (size) => typeOf(size)?.disk ?? null,
  };
}

export async function fetchPrices(client: ApiClient, signal: AbortSignal): Promise<MachinePrices> {
  const call = { op: "read the load balancer's price", method: "GET", path: "/load_balancer_types", idempotent: true } as const;
  const [types, balancers, { pricing }] = await Promise.all([
    makeCatalogue(client).serverTypes(signal),
    client.call({ ...call, query: [["name", balancerType]], read: readBalancerTypes }, signal),
    client.call({ ...call, op: "read the price of volumes", path: "/pricing", read: readPricing }, signal),
  ]);
  const volumePrice = Number(pricing?.volume?.price_per_gb_month?.net);
  return {
    ...extractPrices(types),
    loadBalancerHourly: (zone) => hourlyPrice(balancers.load_balancer_types?.[0]?.prices, zone),
    volumeGiBMonthly: () => (Number.isNaN(volumePrice) ? null : volumePrice),
  };
}

/** A thing that is asked for by id and is not there is a NotFound. */
export interface Catalogue {
  readonly locations: (signal: AbortSignal) => Promise<readonly Location[]>;
  readonly serverTypes: (signal: AbortSignal) => Promise<readonly ServerType[]>;
  /** The images of that name, one for each architecture. Deprecated ones are included. */
  readonly images: (name: string, signal: AbortSignal) => Promise<readonly Image[]>;
  readonly image: (id: string, signal: AbortSignal) => Promise<Image>;
  readonly network: (id: string, signal: AbortSignal) => Promise<Network>;
  readonly firewall: (id: string, signal: AbortSignal) => Promise<Firewall>;
  readonly placementGroup: (id: string, signal: AbortSignal) => Promise<PlacementGroup>;
  readonly sshKeys: (signal: AbortSignal) => Promise<readonly { readonly id: number; readonly name: string }[]>;
}

export function makeCatalogue(client: ApiClient): Catalogue {
  const get = <A>(op: string, path: string, read: ApiCall<A>["read"], signal: AbortSignal): Promise<A> =>
    client.call({ op, method: "GET", path, idempotent: true, read }, signal);
  const all = <A extends { readonly id: number }>(
    what: string,
    path: string,
    page: Parameters<typeof allPages<A>>[4],
    signal: AbortSignal,
    query: Query = [],
  ): Promise<readonly A[]> => allPages(client, path, `list ${what}`, query, page, perPage, signal);
  return {
    locations: (signal) => all("locations", "/locations", locationPage, signal),
    serverTypes: (signal) => all("server types", "/server_types", typePage, signal),
    images: (name, signal) => {
      const query: Query = [
        ["name", name],
        ["include_deprecated", "true"],
      ];
      return all(`images called ${name}`, "/images", imagePage, signal, query);
    },
    image: async (id, signal) => (await get(`read image ${id}`, `/images/${id}`, readImage, signal)).image,
    network: async (id, signal) => (await get(`read network ${id}`, `/networks/${id}`, readNetwork, signal)).network,
    firewall: async (id, signal) => (await get(`read firewall ${id}`, `/firewalls/${id}`, readFirewall, signal)).firewall,
    placementGroup: async (id, signal) =>
      (await get(`read placement group ${id}`, `/placement_groups/${id}`, readGroup, signal)).placement_group,
    sshKeys: (signal) => all("SSH keys", "/ssh_keys", sshKeyPage, signal),
  };
}

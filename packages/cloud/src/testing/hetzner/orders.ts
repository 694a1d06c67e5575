/** What the fake Hetzner says to a request for a server: the server as ordered, or the vendor's refusal. */
import type { Boot } from "../machines.ts";
import type { FakeServerType } from "./catalogue.ts";
import type { FakeProject } from "./project.ts";
import type { FakeServer } from "./rows.ts";

export class Refused extends Error {
  readonly status: number;
  readonly code: string;
  readonly details: unknown;
  constructor(status: number, code: string, message: string, details: unknown = null) {
    super(message);
    this.status = status;
    this.code = code;
    this.details = details;
  }
}

interface Shop {
  readonly project: Pick<FakeProject, "types" | "images" | "networks" | "firewalls" | "groups">;
  readonly servers: readonly FakeServer[];
  readonly room: Readonly<Record<string, number>>;
  readonly serversMax: number;
  readonly now: () => number;
}

type Order = Pick<
  FakeServer,
  "name" | "type" | "image" | "location" | "userData" | "publicNet" | "networks" | "firewalls" | "placementGroup" | "labels"
>;

/** Throws a Refused, in the vendor's order: what cannot be read, what does not fit together, what there is no room for. */
export function orderOf(body: Record<string, unknown>, shop: Shop): Order {
  const invalid = (field: string): Refused => {
    const details = { fields: [{ name: field }] };
    return new Refused(422, "invalid_input", `invalid input in field '${field}': ${JSON.stringify(body)}`, details);
  };
  const { types, images, networks: ownNetworks, firewalls: ownFirewalls } = shop.project;
  const name = String(body["name"]);
  const location = (body["location"] ?? "fsn1") as string;
  const userData = (body["user_data"] ?? "") as string;
  if (!/^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/i.test(name)) throw invalid("name");
  // By number too, as the vendor's own command does.
  const type = [...types.values()].find((one) => one.name === body["server_type"] || one.id === Number(body["server_type"]));
  if (type === undefined) throw invalid("server_type");
  const image = images.find(
    (one) => one.id === Number(body["image"]) || (one.name === body["image"] && one.architecture === type.architecture),
  );
  if (image?.architecture !== type.architecture) throw invalid("image");
  if (!(location in shop.room)) throw invalid("location");
  if (Buffer.byteLength(userData) > 32 * 1024) throw invalid("user_data");
  const networks = (body["networks"] ?? []) as readonly number[];
  if (networks.some((id) => ownNetworks.every((one) => one.id !== id))) throw invalid("networks");
  const firewalls = (body["firewalls"] ?? []) as readonly { readonly firewall: number }[];
  if (firewalls.some(({ firewall }) => ownFirewalls.every((one) => one.id !== firewall))) throw invalid("firewalls");
  refuseFull(type, name, location, shop);
  const placementGroup = body["placement_group"] as number | undefined;
  if (placementGroup !== undefined) {
    if (shop.project.groups.every(({ id }) => id !== placementGroup)) throw invalid("placement_group");
    if (shop.servers.filter((server) => server.placementGroup === placementGroup).length >= 10)
      throw new Refused(
        422,
        "placement_group_member_limit_reached",
        `placement group with ID ${placementGroup} contains already 10 servers`,
      );
  }
  const net = body["public_net"] as { readonly enable_ipv4?: boolean } | undefined;
  const labels = (body["labels"] ?? {}) as Record<string, string>;
  const publicNet = net?.enable_ipv4 ?? true;
  if (!publicNet && firewalls.length > 0) throw new Refused(422, "private_net_only_server", "the server has no public interface");
  return {
    name,
    type,
    image,
    location,
    userData,
    publicNet,
    networks,
    firewalls: firewalls.map(({ firewall }) => firewall),
    placementGroup,
    labels,
  };
}

/** The DHCP of a private network sends neither a router nor name servers. */
export const bootOf = (id: number, { name, userData, type, publicNet, networks }: Order): Boot => ({
  id: String(id),
  name,
  userData,
  diskGiB: type.disk,
  network: { publicAddress: publicNet ? "direct" : "none", hasPrivateAddress: networks.length > 0, hasDefaultRoute: publicNet },
});

function refuseFull(type: FakeServerType, name: string, location: string, { servers, serversMax, room, now }: Shop): void {
  const sold = type.locations.get(location);
  if (sold === undefined || (sold.unavailableAfter !== null && Date.parse(sold.unavailableAfter) < now()))
    throw new Refused(422, "invalid_input", "unsupported location for server type");
  if (servers.some((server) => server.name === name))
    throw new Refused(409, "uniqueness_error", "server name is already used", { fields: [{ name: "name" }] });
  if (servers.length >= serversMax)
    throw new Refused(403, "resource_limit_exceeded", "server limit exceeded", { limits: [{ name: "server_limit" }] });
  if (!sold.available || servers.filter((server) => server.location === location).length >= (room[location] ?? 0))
    throw new Refused(412, "resource_unavailable", `no room in ${location}`);
}

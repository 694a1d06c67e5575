/** The routes of machines' networks. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { placements } from "../placement/state.ts";
import { RemoveVmNetwork, SetVmNetwork } from "./commands.ts";
import { VmNetwork } from "./events.ts";
import { NicShown, showNic } from "./show.ts";
import { instanceOfNic } from "./nic.ts";
import { nics, vmNetworks } from "./state.ts";

const Text = Schema.String;

const summary = { name: Text, version: Count, settings: VmNetwork, instances: Count };
const NetworkSummary = named("VmNetworkSummary", Schema.Struct(summary));
export type NetworkSummary = typeof NetworkSummary.Type;

/** `node` is null for an instance that does not run. */
const Member = Schema.Struct({ instance: Text, node: Schema.NullOr(Text), ...NicShown.fields });
const NetworkShown = named("VmNetwork", Schema.Struct({ ...summary, nics: Schema.Array(Member) }));
export type NetworkShown = typeof NetworkShown.Type;

const one = { path: "/v1/vm-networks/{name}", params: { name: Text } } as const;

export const vmNetworkRoutes = routeGroup("vmNetworks", "Networks of the site that virtual machines are bridged into.", {
  list: route({
    method: "GET",
    path: "/v1/vm-networks",
    roles: readers,
    summary: "The networks",
    query: consistency,
    success: named("VmNetworks", Schema.Struct({ index: Count, networks: Schema.Array(NetworkSummary) })),
    read: (world, { index }) => ({
      index,
      networks: Array.from(world.all(vmNetworks), (each) => summarise(world, each)).toSorted((a, b) =>
        a.name < b.name ? -1 : 1,
      ),
    }),
  }),
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    summary: "One network with its instances' addresses",
    query: consistency,
    success: NetworkShown,
    etag: true,
    read: (world, { params: { name } }) => {
      const network = world.get(vmNetworks, name);
      if (network === undefined) return reject("not_found", `there is no network ${name}`, "see: aether workload network list");
      return { ...summarise(world, network), nics: listMembers(world, name) };
    },
  }),
  set: route({
    ...one,
    method: "PUT",
    roles: ["operator"],
    summary: "Create or replace a network",
    payload: VmNetwork,
    success: Written,
    command: (_world, { params, payload }) => SetVmNetwork.unparsed(params.name, { network: payload }),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    roles: ["operator"],
    summary: "Remove a network that has no instances",
    success: Written,
    command: (_world, { params }) => RemoveVmNetwork.unparsed(params.name, {}),
  }),
});

const summarise = (world: World, { id, version, row }: Stored<VmNetwork>): NetworkSummary => ({
  name: id,
  version,
  settings: row,
  instances: new Set(world.by(nics, "network", id).map((nic) => instanceOfNic(nic.id))).size,
});

const listMembers = (world: World, name: string): NetworkShown["nics"] =>
  world.by(nics, "network", name).map(({ id, row: { network, mac, address = null } }) => {
    const live = world.by(placements, "nic", mac)[0]?.row;
    const allocated = { network, mac, address, source: address === null ? null : ("cluster" as const) };
    const shown = live?.nic?.mac === mac ? showNic(world, live).nic : undefined;
    return { instance: instanceOfNic(id), node: live?.node ?? null, ...(shown ?? allocated) };
  });

import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { nodeFindingsField } from "../../cluster/findings/findings-field.ts";
import { addressText } from "../../kernel/address.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { isConfined } from "../../kernel/tenancy.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { listBalancersOf } from "./balancer.ts";
import { CloseEntrance, OpenEntrance } from "./commands.ts";
import { EntranceSettings, proxyKinds } from "./settings.ts";
import { balancers, entrances, mayServe, type EntranceRow } from "./state.ts";
import { publicHostOf } from "../../cluster/public-address/public-host.ts";
import { balancerHostOf, findAddressChange } from "./public-hosts.ts";
import { listPortFaults } from "../../cluster/cloud-instance-condition/port-faults.ts";
import { ListedFindings } from "../../kernel/finding-shapes.ts";

export const EntranceShown = named(
  "Entrance",
  Schema.Struct({
    node: Schema.String,
    state: Schema.Literals(["starting", "serving", "waiting", "failed", "closing", "silent", "lost"]),
    settings: EntranceSettings,
    /** Its address 0.0.0.0 includes IPv6. */
    ipv6: Schema.optionalKey(Schema.Literal(true)),
    proxy: Schema.NullOr(Schema.Literals(proxyKinds)),
    /** The IP address at which other nodes reach it; empty until its agent has said it. */
    host: Schema.String,
    /** Where visitors reach it, if that is not `host`. */
    publicHost: Schema.optionalKey(Schema.String),
    /** The address of the load balancer that Aether has created. */
    balancerHost: Schema.optionalKey(Schema.String),
    /** The last change of its public address, unless it is behind a load balancer. `at` is in Unix milliseconds. */
    addressChange: Schema.optionalKey(Schema.Struct({ from: Schema.String, to: Schema.String, at: Count })),
    url: Schema.NullOr(Schema.String),
    message: Schema.String,
    /** Those of its node. A tenant's people get none. */
    findings: Schema.optionalKey(ListedFindings),
  }),
);
export type EntranceShown = typeof EntranceShown.Type;

export const shownEntrances = (world: World): readonly EntranceShown[] =>
  [...world.all(entrances)].map((entrance) => show(world, entrance)).toSorted((a, b) => (a.node < b.node ? -1 : 1));

function show(world: World, { id, row }: Stored<EntranceRow>): EntranceShown {
  const { settings, ipv6, report } = row;
  const { proxy = null, host = "", message = "" } = report?.state ?? {};
  const state = deriveState(world, id, row);
  const faults = listBalancersOf(world, settings).flatMap((name) => {
    const { fault = "" } = world.get(balancers, name)?.row ?? {};
    return fault === "" ? [] : [`load balancer ${name}: ${fault}`];
  });
  const publicHost = publicHostOf(world, id, host);
  const balancerHost = balancerHostOf(world);
  const addressChange = findAddressChange(world, id, row);
  const url = host === "" ? null : `http://${addressText({ host: publicHost, port: settings.httpPort })}`;
  return {
    node: id,
    state,
    settings,
    ...(ipv6 && { ipv6 }),
    proxy,
    host,
    ...(publicHost !== host && { publicHost }),
    ...(balancerHost !== undefined && { balancerHost }),
    ...(addressChange !== undefined && { addressChange }),
    url,
    message: [message, ...faults, ...listPortFaults(world)].filter(Boolean).join("; "),
  };
}

export function deriveState(world: World, node: string, { closing, report }: EntranceRow): EntranceShown["state"] {
  const phase = report?.state.phase ?? "starting";
  if (closing || phase === "closed") return "closing";
  const agent = world.get(agents, node)?.row;
  // Until a node's new agent has joined, the report is that of its earlier machine.
  if (!mayServe(world, node)) return agent?.key === null ? "starting" : "lost";
  return agent?.contact === "suspected" ? "silent" : phase;
}

const params = { node: Schema.String };

export const entranceRoutes = routeGroup("entrances", "Nodes that take the traffic of services.", {
  list: route({
    method: "GET",
    path: "/v1/entrances",
    roles: readers,
    tenants: "own",
    summary: "The entrances",
    description: "A tenant's people get no messages, which may name the hosts of others.",
    query: consistency,
    success: Schema.Struct({ index: Count, entrances: Schema.Array(EntranceShown) }),
    read: (world, { index, caller }) => ({
      index,
      entrances: shownEntrances(world).map((one) =>
        isConfined(world, caller) ? { ...one, message: "" } : { ...one, ...nodeFindingsField(world, one.node) },
      ),
    }),
  }),
  open: route({
    method: "PUT",
    path: "/v1/entrances/{node}",
    roles: ["operator"],
    summary: "Make a node an entrance, or change its settings",
    params,
    payload: EntranceSettings,
    success: Written,
    command: (_world, { params: { node }, payload }) => OpenEntrance.unparsed(node, { settings: payload }),
  }),
  close: route({
    method: "DELETE",
    path: "/v1/entrances/{node}",
    roles: ["operator"],
    summary: "Stop a node's proxy",
    params,
    success: Written,
    command: (_world, { params: { node } }) => CloseEntrance.unparsed(node, {}),
  }),
});

import * as Schema from "effect/Schema";
import { GroupName } from "../../kernel/labels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, Index, listOf, matching, NodeName, text } from "../../kernel/fields.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { HostName } from "../../workloads/spec/container.ts";
import { PeerGroup } from "../../workloads/spec/keys/container.ts";
import { rolesMax } from "../../workloads/spec/bounds.ts";
import { Ipv4, Name } from "../../workloads/spec/spec.ts";
import { FeedTarget } from "./feed-target.ts";

const port = { name: Name, protocol: Schema.Literals(["http", "https", "tcp", "udp"]), port: between(1, 65_535) };

export const EndpointFields = Schema.Struct({
  node: NodeName,
  pool: GroupName,
  tenant: Schema.optionalKey(Name),
  /** For a workload of an application: the name of its service, which is used in place of the workload's name. */
  alias: Schema.optionalKey(Name),
  host: matching(/^[0-9A-Fa-f.:]{2,45}$/, "an IP address"),
  /** In the order of the template. */
  ports: listOf(Schema.Struct(port), 32),
  // For the rest, see docs/internals/network.md.
  /** In the private network. */
  address: Schema.optionalKey(Ipv4),
  /** The nodes that watch one of these have the endpoint in their views. */
  groups: Schema.optionalKey(listOf(text(200), 64)),
  /** The ports of its node at which everybody reaches it. */
  published: Schema.optionalKey(listOf(Schema.Struct({ name: Name, port: port.port }), 32)),
  /** It is in no broadcast. */
  isPrivate: Schema.optionalKey(Schema.Literal(true)),
  /** The roles whose commands pass in it. */
  claims: Schema.optionalKey(listOf(Name, rolesMax)),
});

/** The id is the placement's. */
export const EndpointListed = defineEvent({ type: "EndpointListed", fields: { endpoint: EndpointFields } });
export const EndpointUnlisted = defineEvent({ type: "EndpointUnlisted", fields: {} });

export const endpointEvents = [EndpointListed, EndpointUnlisted];
export type EndpointEvent = EventOf<(typeof endpointEvents)[number]>;

/** The check that a node makes of an instance while there is no leader. Without a check the node only opens a connection. */
const Check = Schema.Struct({
  port: Name,
  timeoutMs: Index,
  path: Schema.optionalKey(privateField("path", text(1_024))),
  isTls: Schema.optionalKey(Schema.Boolean),
  headers: Schema.optionalKey(Schema.Record(Schema.String, privateField("text", text(4_096)))),
});

const RoleChecks = listOf(Schema.Struct({ name: Name, check: Check }), rolesMax);

const Side = Schema.Struct({
  workload: Name,
  weight: between(0, 10_000),
  check: Schema.optionalKey(Check),
  /** The checks that the nodes of its callers make at all times. */
  roles: Schema.optionalKey(RoleChecks),
  /** Their checks only connect. In `roles`, they would make every instance a holder. */
  commandRoles: Schema.optionalKey(RoleChecks),
});

export const AddressFields = Schema.Struct({
  tenant: Schema.optionalKey(Name),
  /** `port` leads to the instances' port of that name. `isFixed`: instances have the same number on their nodes. */
  ports: listOf(Schema.Struct({ ...port, isFixed: Schema.Boolean }), 96),
  /** The workloads whose endpoints get connections, the stable release first. Weights add up to 10,000. */
  sides: listOf(Side, 2),
  hasContainers: Schema.Boolean,
  /** How long an instance that leaves may keep its connections. */
  drainMs: Index,
  /** The containers of this group and tenant reach it without `uses`, also by these further names. */
  peers: Schema.optionalKey(Schema.Struct({ group: PeerGroup, names: listOf(HostName, 48) })),
  /** The `networks` of its releases, if one has that key. It is then reached also before it is ready. */
  networks: Schema.optionalKey(listOf(PeerGroup, 24)),
  /** The other tenants that may use it. */
  sharedWith: Schema.optionalKey(listOf(Name, 64)),
  /** It has a ready instance. Set only for those that wait for it without using it, and so see no endpoint. */
  isReady: Schema.optionalKey(Schema.Literal(true)),
  /** It has run once, and ended well, so nobody waits for it any longer. */
  hasCompleted: Schema.optionalKey(Schema.Literal(true)),
});

/** The id is the service's name. */
export const AddressSet = defineEvent({
  type: "ServiceAddressSet",
  fields: { address: AddressFields },
});
export const AddressRemoved = defineEvent({
  type: "ServiceAddressRemoved",
  fields: {},
});

export const addressEvents = [AddressSet, AddressRemoved];
export type AddressEvent = EventOf<(typeof addressEvents)[number]>;

/** `order` is the feed row's `order` when the leader began its work. `fault` is empty when the target holds the right records. */
export const feedOutcome = { order: Index, fault: diagnostic(500) };

export const FeedSet = defineEvent({ type: "FeedSet", fields: { target: FeedTarget } });
export const FeedRemovalOrdered = defineEvent({ type: "FeedRemovalOrdered", fields: {} });
export const FeedObserved = defineEvent({ type: "FeedObserved", fields: feedOutcome });
export const FeedRemoved = defineEvent({ type: "FeedRemoved", fields: {} });

export const feedEvents = [FeedSet, FeedRemovalOrdered, FeedObserved, FeedRemoved];
export type FeedEvent = EventOf<(typeof feedEvents)[number]>;

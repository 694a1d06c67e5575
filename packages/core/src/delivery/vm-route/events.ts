import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { Port } from "../ingress/settings.ts";
import { Networks } from "../routing/spec.ts";

export const VmRouteSpec = Schema.Struct({
  /** Of the entrances. */
  port: Port,
  /** Of the guests. */
  to: Port,
  /** Bridged machines of the route's tenant. They need not exist yet. */
  workloads: listOf(Name, 64),
  /** Only clients from these networks are served. */
  allow: Schema.optionalKey(Networks),
});

/** `by`: the person who has set it last. */
export const VmRoute = Schema.Struct({ ...VmRouteSpec.fields, tenant: Schema.NullOr(Name), by: text(200) });
export type VmRoute = typeof VmRoute.Type;

export const VmRouteSet = defineEvent({ type: "VmRouteSet", fields: { route: VmRoute } });
export const VmRouteRemoved = defineEvent({ type: "VmRouteRemoved", fields: {} });

export const vmRouteEvents = [VmRouteSet, VmRouteRemoved];
export type VmRouteEvent = EventOf<(typeof vmRouteEvents)[number]>;

import * as Schema from "effect/Schema";
import { FenceLevelType } from "../../cluster/fence-levels/levels.ts";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RequestBoot, RequestPower } from "./commands.ts";
import { Action, BootOrder } from "./events.ts";
import { powers, powerStates } from "./state.ts";

const Power = Schema.Literals(["on", "off", "changing", "unknown"]);

export const PowerStatus = named(
  "PowerStatus",
  Schema.Struct({
    node: Schema.String,
    /** According to the first fence device that knows the state. */
    power: Power,
    /** The member that has queried the devices, with its own secrets. */
    readBy: Schema.String,
    /** One for each level, in order. A lease has no `power`. */
    readings: Schema.Array(
      Schema.Struct({ level: FenceLevelType, usable: Schema.Boolean, power: Schema.NullOr(Power), evidence: Schema.String }),
    ),
  }),
);
export type PowerStatus = typeof PowerStatus.Type;

export const PowerRequest = named(
  "PowerRequest",
  Schema.Struct({
    node: Schema.String,
    action: Action,
    boot: Schema.optionalKey(BootOrder),
    state: Schema.Literals(powerStates),
    since: Count,
    requested: Schema.Struct({ index: Count, at: Count, by: Schema.String }),
    level: Schema.NullOr(FenceLevelType),
    evidence: Schema.String,
  }),
);
export type PowerRequest = typeof PowerRequest.Type;

const params = { name: Schema.String };

export const powerRoutes = routeGroup("power", "The power of nodes, through their fence devices.", {
  status: route({
    method: "GET",
    path: "/v1/nodes/{name}/power",
    roles: ["operator"],
    summary: "Read each of a node's levels now",
    params,
    success: PowerStatus,
  }),
  set: route({
    method: "POST",
    path: "/v1/nodes/{name}/power",
    roles: ["operator"],
    summary: "Switch a node on or off, or reset it",
    params,
    payload: Schema.Struct({ action: Action }),
    success: Written,
    command: (_world, request) => RequestPower.unparsed(request.params.name, request.payload),
  }),
  boot: route({
    method: "POST",
    path: "/v1/nodes/{name}/power/boot",
    roles: ["operator"],
    summary: "Boot a node once from an image or another device, by its BMC; or eject the image",
    params,
    payload: Schema.Struct({ boot: BootOrder }),
    success: Written,
    command: (_world, request) => RequestBoot.unparsed(request.params.name, request.payload),
  }),
  request: route({
    method: "GET",
    path: "/v1/nodes/{name}/power/request",
    roles: readers,
    summary: "The newest request to change a node's power, and what came of it",
    params,
    query: consistency,
    success: PowerRequest,
    read: (world, { params: { name } }) => {
      const row = world.get(powers, name)?.row;
      if (row === undefined)
        return reject("not_found", `nobody has switched node ${name} within a day`, `see: aether cluster history power/${name}`);
      const { incarnation: _incarnation, settling: _settling, ...shown } = row;
      return { node: name, ...shown };
    },
  }),
});

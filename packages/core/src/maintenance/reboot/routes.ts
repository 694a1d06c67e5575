/** The API routes of rolling reboots. */

import * as Schema from "effect/Schema";
import { consistency, Count, named, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { countsOf } from "./adapter.ts";
import { CancelReboot, rebootRequest, RequestReboot } from "./commands.ts";
import { noSuchReboot } from "./decide.ts";
import { explainHeldDrain } from "../../scheduling/plan/held-drain.ts";
import { availabilityConflict } from "../operation/service-order.ts";
import { missingAmong } from "../operation/instances.ts";
import { nodeReboots, nodeRebootStates, reboots, type NodeRebootRow, type RebootRow } from "./state.ts";

const summary = {
  id: Schema.String,
  /** `stopping`: no further node begins, and those that have their order go on. */
  state: Schema.Literals(["running", "stopping", "done", "failed", "cancelled"]),
  why: Schema.String,
  reason: Schema.String,
  /** How many nodes may be under way at a time. */
  atOnce: Count,
  requested: Schema.Struct({ index: Count, at: Count, by: Schema.String }),
  endedAt: Schema.NullOr(Count),
  total: Count,
  done: Count,
};
const RebootSummary = named("RebootSummary", Schema.Struct(summary));
export type RebootSummary = typeof RebootSummary.Type;

const RebootAnswer = named(
  "Reboot",
  Schema.Struct({
    ...summary,
    nodes: Schema.Array(
      Schema.Struct({
        name: Schema.String,
        state: Schema.Literals(nodeRebootStates),
        since: Count,
        until: Schema.NullOr(Count),
        /** The node was on duty before, so the reboot ends its drain. */
        undrains: Schema.Boolean,
        /** While it is `resuming`: the instances that are not ready yet. */
        waitsFor: Schema.Array(Schema.String),
        /** While it is `queued` or `draining`: the service whose availability it waits for, as a clause. */
        protects: Schema.optionalKey(Schema.String),
        /** The node's boot id when it got the order, and the one that followed. */
        oldBoot: Schema.NullOr(Schema.String),
        newBoot: Schema.NullOr(Schema.String),
        why: Schema.String,
      }),
    ),
  }),
);
export type RebootAnswer = typeof RebootAnswer.Type;

function summariseReboot(world: World, { id, row }: Stored<RebootRow>): RebootSummary {
  const { stopped, ended, reason, atOnce, requested } = row;
  const state = deriveState(row);
  const { total, done } = ended ?? countsOf(world, id);
  return { id, state, why: stopped?.why ?? "", reason, atOnce, requested, endedAt: ended?.at ?? null, total, done };
}

function deriveState({ stopped, ended }: RebootRow): RebootSummary["state"] {
  if (ended !== null) return stopped?.as ?? "done";
  return stopped === null ? "running" : "stopping";
}

/** While another node is under way, a queued one only waits for its turn. */
function explainProtection(world: World, node: string, { state, reboot }: NodeRebootRow, now: number): string | null {
  if (state === "draining") return explainHeldDrain(world, node, now);
  const isNext = state === "queued" && world.countBy(nodeReboots, "state", `${reboot}/busy`) === 0;
  return isNext ? availabilityConflict(world)(node, new Set()) : null;
}

const params = { id: Schema.String };

export const rebootRoutes = routeGroup("reboots", "Rolling reboots of nodes.", {
  list: route({
    method: "GET",
    path: "/v1/reboots",
    roles: readers,
    summary: "The reboots of the last week, oldest first",
    query: consistency,
    success: Schema.Struct({ reboots: Schema.Array(RebootSummary) }),
    read: (world) => ({
      reboots: Array.from(world.all(reboots), (one) => summariseReboot(world, one)).toSorted(
        (a, b) => a.requested.index - b.requested.index,
      ),
    }),
  }),
  get: route({
    method: "GET",
    path: "/v1/reboots/{id}",
    roles: readers,
    summary: "One reboot, with its nodes that no later one has taken",
    params,
    query: consistency,
    success: RebootAnswer,
    read: (world, { params: { id }, now }) => {
      const reboot = world.get(reboots, id);
      if (reboot === undefined) return noSuchReboot(id);
      const nodes = world.by(nodeReboots, "reboot", id).map(({ id: name, row }) => {
        const { reboot: _reboot, incarnation: _incarnation, instances = [], ...shown } = row;
        const waitsFor = row.state === "resuming" ? missingAmong(world, instances) : [];
        const protects = explainProtection(world, name, row, now);
        return { name, ...shown, waitsFor, ...(protects !== null && { protects }) };
      });
      return { ...summariseReboot(world, reboot), nodes };
    },
  }),
  request: route({
    method: "PUT",
    path: "/v1/reboots/{id}",
    roles: ["operator"],
    summary: "Drain and reboot nodes, a few at a time; the id is 8 hex digits of the caller's choice",
    params,
    payload: Schema.Struct(rebootRequest),
    // `nodes` counts the nodes that it takes. `silent` names up to 100 that it leaves out because they are silent.
    success: writtenWith({ nodes: Schema.Number, silent: Schema.Array(Schema.String) }),
    command: (_world, request) => RequestReboot.unparsed(request.params.id, request.payload),
  }),
  cancel: route({
    method: "POST",
    path: "/v1/reboots/{id}/cancel",
    roles: ["operator"],
    summary: "Reboot no further node",
    params,
    success: Written,
    command: (_world, request) => CancelReboot.unparsed(request.params.id, {}),
  }),
});

/** The dashboard's routes on the API's port. Those on its own port are in protocol.ts. */
import * as Schema from "effect/Schema";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { PersonRole } from "../operator/events.ts";
import { accessRefusal, operatorOf } from "../../cluster/cluster/access.ts";
import { loginRefusal } from "../login/view.ts";
import { loginIdOf, personRoles } from "../../kernel/person.ts";
import type { World } from "../../kernel/world.ts";
import { EndDashboardSession } from "./commands.ts";
import { Ttl } from "./events.ts";
import { dashboards, isValid, type DashboardRow } from "./state.ts";

const LinkRequest = named(
  "DashboardLinkRequest",
  Schema.Struct({
    role: Schema.optionalKey(PersonRole),
    ttlMs: Schema.optionalKey(Ttl),
    direct: Schema.optionalKey(Schema.Boolean),
  }),
);
export type LinkRequest = typeof LinkRequest.Type;

const person = { id: Schema.String, name: Schema.String, role: PersonRole };

/** `origin`: where the answering member listens for browsers. It is null while it does not, and `fault` says why if it should. */
const LinkAnswer = named(
  "DashboardLink",
  Schema.Struct({
    ...person,
    code: Schema.String,
    expires: Count,
    origin: Schema.NullOr(Schema.String),
    fault: Schema.NullOr(Schema.String),
  }),
);
export type LinkAnswer = typeof LinkAnswer.Type;

const SessionLine = Schema.Struct({
  ...person,
  state: Schema.Literals(["link", "session"]),
  expires: Count,
  from: Schema.NullOr(Schema.String),
});
export type SessionLine = typeof SessionLine.Type;

export const dashboardRoutes = routeGroup("dashboard", "How browsers are let in.", {
  link: route({
    method: "POST",
    path: "/v1/dashboard/links",
    roles: personRoles,
    tenants: "own",
    summary: "Make a one-time link to the dashboard, for the caller",
    description:
      "The link is `ORIGIN/#code=CODE`. `ttlMs` is the life of its session. With `direct`, members listen beyond loopback.",
    payload: LinkRequest,
    success: LinkAnswer,
  }),
  list: route({
    method: "GET",
    path: "/v1/dashboard/sessions",
    roles: readers,
    summary: "The dashboard's sessions and unused links",
    query: consistency,
    success: named("DashboardSessions", Schema.Struct({ index: Count, sessions: Schema.Array(SessionLine) })),
    read: (world, { index, now }) => ({
      index,
      sessions: [...world.all(dashboards)]
        .filter((stored) => isValid(world, stored, now) && hasAccess(world, stored.row, now))
        .toSorted((a, b) => a.row.created - b.row.created)
        .map(({ id, row: { name, role, state, until, from } }) => ({ id, name, role, state, expires: until, from })),
    }),
  }),
  revoke: route({
    method: "DELETE",
    path: "/v1/dashboard/sessions/{id}",
    roles: ["operator"],
    summary: "End a session of the dashboard, or void a link",
    params: { id: Schema.String },
    success: Written,
    command: (_world, { params }) => EndDashboardSession.unparsed(params.id, {}),
  }),
  end: route({
    method: "POST",
    path: "/v1/dashboard/sessions/{id}/end",
    roles: personRoles,
    tenants: "own",
    summary: "End one of the caller's own sessions or links",
    description: "`ended` is false if the caller has none of this id.",
    params: { id: Schema.String },
    success: Schema.Struct({ ended: Schema.Boolean }),
  }),
  tunnel: route({
    method: "GET",
    path: "/v1/dashboard/tunnel",
    roles: personRoles,
    tenants: "own",
    summary: "The bytes of one connection of a browser to the dashboard",
    raw: "websocket",
  }),
});

const hasAccess = (world: World, { name, issue }: DashboardRow, now: number): boolean =>
  (loginIdOf(name) === undefined
    ? accessRefusal(name, issue, operatorOf(world, name), now)
    : loginRefusal(world, name, issue, now)) === null;

/** The routes between members. Their protocols are in docs/internals/contracts.md and members.md. */
import { route, routeGroup } from "../kernel/route.ts";

export const peerRoutes = routeGroup("peers", "Traffic between members.", {
  status: route({
    method: "GET",
    path: "/v1/peer/notes",
    roles: ["member"],
    summary: "This member's peer status",
    always: true,
    raw: "application/json",
  }),
  append: route({
    method: "GET",
    path: "/v1/peer/append",
    roles: ["member"],
    summary: "Raft entries",
    raw: "websocket",
  }),
  control: route({
    method: "GET",
    path: "/v1/peer/control",
    roles: ["member"],
    summary: "Raft votes and heartbeats",
    raw: "websocket",
  }),
  snapshot: route({
    method: "GET",
    path: "/v1/peer/snapshot",
    roles: ["member"],
    summary: "Raft snapshots",
    raw: "websocket",
  }),
});

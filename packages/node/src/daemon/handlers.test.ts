import { expect, it } from "vitest";
import { routeGroups } from "@aether/core/internal/api/routes";
import { handlerFaults } from "../cluster/server/handler.ts";
import { daemonHandlers } from "./handlers.ts";

it("every route has exactly one handler", () => {
  expect(handlerFaults(routeGroups, daemonHandlers())).toEqual([]);
});

it("a route without a handler is named", () => {
  const handlers = daemonHandlers().filter(({ route }) => route.path !== "/v1/stream");
  expect(handlerFaults(routeGroups, handlers)).toEqual(["GET /v1/stream needs one websocket handler, and has none"]);
});

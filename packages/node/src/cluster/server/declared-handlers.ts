/** Serves every route that declares `read`, `list` or `command`. */
import { InvalidCommand, type Rejection } from "@aether/core/internal/kernel/command";
import type { Route, RouteContext } from "@aether/core/internal/kernel/route";
import { readPoint, submitCommand, type OperationDeps } from "../gateway/operations.ts";
import { handle, handleLong, isRefusal, type DecodedRequest, type Handler } from "./handler.ts";
import { listTables } from "./lists.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

export interface WorldParts extends OperationDeps {
  readonly cluster: { readonly name: string };
  readonly clock: () => number;
}

export const declaredHandlers = (routes: readonly Route[]): Handler<WorldParts>[] =>
  routes.flatMap((route) => {
    const { read, list, command } = route;
    const handlers: Handler<WorldParts>[] = [];
    if (read !== undefined) {
      handlers.push(
        handle(
          route,
          async (d, request) =>
            (await barrier(d, request)) ?? read(worldFor(d.store.world, request.caller), inContext(d, request)),
        ),
      );
    }
    if (list !== undefined) {
      handlers.push(handleLong(route, (d, request) => listTables(d, list, inContext(d, request))));
    }
    if (command !== undefined)
      handlers.push(handle(route, (d, request) => submit(d, route, command, request).catch(toRejection)));
    return handlers;
  });

async function submit(
  d: WorldParts,
  route: Route,
  commandOf: NonNullable<Route["command"]>,
  request: DecodedRequest,
): Promise<unknown> {
  const refusal = route.readFirst === true ? await barrier(d, request) : null;
  const command = refusal ?? commandOf(worldFor(d.store.world, request.caller), inContext(d, request));
  // Tests for `type`, because a command from outside may have any field, even `rejected`.
  if (!("type" in command)) return command;
  const written = await submitCommand(d, request, command);
  return isRefusal(written) || route.answer === undefined ? written : route.answer(written, request);
}

/** A command's constructor throws on input that the route's schemas let through. */
function toRejection(error: unknown): Rejection {
  if (error instanceof InvalidCommand) return error.rejection;
  throw error;
}

async function barrier(d: WorldParts, { query }: DecodedRequest): Promise<Rejection | null> {
  const at = await readPoint(d, query["consistency"] === "stale" ? "stale" : "linearizable");
  return typeof at === "number" ? null : at;
}

function inContext({ store, cluster, clock }: WorldParts, request: DecodedRequest): DecodedRequest & RouteContext {
  const { voters, outgoing, learners } = store.membership;
  return {
    ...request,
    clusterName: cluster.name,
    index: store.applied,
    now: clock(),
    membership: { voters, outgoing, learners },
  };
}

/** `?at=INDEX`: the routes that only read the world are given the world of that entry. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Route } from "@aether/core/internal/kernel/route";
import { byText, sortSteps } from "@aether/core/internal/kernel/sort-steps";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore } from "@aether/store/internal/types";
import { byName } from "@aether/core/internal/kernel/world";
import { wholeNumber } from "../../base/http/events-feed.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import type { Handler, RawRequest } from "../../cluster/server/handler.ts";
import type { Past, PastWorld } from "./past.ts";

const readsWorld = ({ read, list }: Route): boolean => read !== undefined || list !== undefined;

/** Null for a request about the present. */
export async function loadPastWorld(past: Past, { req, res, call }: RawRequest): Promise<PastWorld | Rejection | null> {
  const index = wholeNumber(call.url.searchParams, "at", 0, Number.MAX_SAFE_INTEGER);
  if (typeof index !== "number") return index;
  // At that time the tenant's name may have belonged to another tenant.
  if (tenantOf(call.caller) !== undefined)
    return reject("forbidden", "the people of a tenant may not read the past", "leave out `at`");
  const isWanted = (): boolean => !req.socket.destroyed && !res.destroyed;
  return past.worldAt(index, isWanted, (release) => res.once("close", release));
}

/** Wraps the handlers of routes that only read the world, so that they answer `?at=` from the past. */
export const alsoInThePast = (handlers: readonly Handler<WorldParts>[]): Handler<WorldParts & { readonly past: Past }>[] =>
  handlers.map((handler) => ({
    ...handler,
    serve: (parts, request: RawRequest) => {
      const serve = (then: WorldParts): unknown => handler.serve(then, request as never);
      if (!request.call.url.searchParams.has("at")) return serve(parts);
      return loadPastWorld(parts.past, request).then((past) => {
        if (past === null) return serve(parts);
        return "rejected" in past ? past : serve(partsAt(parts, past));
      });
    },
  }));

/** Makes all other routes refuse `?at=`. They would answer with the present, and the caller would take that for the past. */
export const refusingThePast = <D>(handlers: readonly Handler<D>[]): Handler<D>[] =>
  handlers.map((handler) => {
    const { route } = handler;
    if (readsWorld(route) || route.query?.["at"] !== undefined) return handler;
    const refusal = reject("invalid", `${route.method} ${route.path} knows only the present`, "leave out `at`");
    const serve = (parts: D, request: RawRequest) =>
      request.call.url.searchParams.has("at") ? refusal : handler.serve(parts, request as never);
    return { ...handler, serve };
  });

function partsAt(parts: WorldParts, { world, index, at }: PastWorld): WorldParts {
  const numbers = (isVoter: boolean) =>
    joinedMembers(world).flatMap(({ duty, member }) => ((duty !== "joining") === isVoter ? member : []));
  const store: Pick<EventStore, "world" | "applied" | "membership" | "list"> = {
    world,
    applied: index,
    membership: { voters: numbers(true), learners: numbers(false), outgoing: [], learnersNext: [], autoLeave: false },
    list: async (noun, { prefix = "", after = "" }) => {
      const rows = [...world.all(byName(noun))].filter(({ id }) => id > after && id.startsWith(prefix));
      return { index, rows: await readTurns.run(sortSteps(rows, (a, b) => byText(a.id, b.id))), close: () => undefined };
    },
  };
  // Reads and lists use no more of the store than this.
  return {
    ...parts,
    store: store as EventStore,
    clock: () => at,
    gateway: { ...parts.gateway, barrier: () => Promise.resolve(index) },
  };
}

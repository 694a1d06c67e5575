/** The routes of the fleet view that need heartbeats or keys, and the endpoint at which sites deliver. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { parseJson } from "@aether/core/internal/kernel/json";
import { noSite } from "@aether/core/internal/sites/fleet/decide";
import { fleetRoutes } from "@aether/core/internal/sites/fleet/routes";
import { listedSite, showSite } from "@aether/core/internal/sites/fleet/show";
import { sites } from "@aether/core/internal/sites/fleet/state";
import { envelopeBytesMax, type Envelope } from "@aether/core/internal/sites/fleet/statement";
import { hubRoutes } from "@aether/core/internal/sites/hub/routes";
import { readAtMost } from "@aether/system/internal/read-at-most";
import { sendProblem } from "../../base/http/problem.ts";
import { readPoint, type Consistency, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Intake } from "./intake.ts";

interface Parts extends OperationDeps {
  readonly clock: () => number;
  readonly heartbeats: Heartbeats;
  readonly seal: (hubTime: null) => Promise<Envelope | Rejection>;
}

const { list, get, heartbeats } = fleetRoutes.routes;

async function catchUp(p: Parts, consistency: Consistency = "linearizable"): Promise<number | Rejection> {
  const [index] = await Promise.all([readPoint(p, consistency), p.store.world.count(sites) > 0 && p.heartbeats.fetch()]);
  return index;
}

export const fleetHandlers: readonly Handler<Parts>[] = [
  handle(list, async (p: Parts, { query }) => {
    const index = await catchUp(p, query.consistency);
    if (typeof index !== "number") return index;
    const { world } = p.store;
    const now = p.clock();
    const listed = Array.from(world.all(sites), ({ id }) => id)
      .toSorted()
      .map((name) => listedSite(world, name, p.heartbeats.of(name), now))
      .map(({ summary, ...site }) => ({ ...site, summary: summary && { ...summary, reasons: summary.reasons.slice(0, 1) } }));
    return { index, now, sites: listed };
  }),
  handle(get, async (p: Parts, { params: { name }, query }) => {
    const index = await catchUp(p, query.consistency);
    return typeof index === "number" ? (showSite(p.store.world, name, p.heartbeats.of(name), p.clock()) ?? noSite(name)) : index;
  }),
  handle(heartbeats, (p: Parts, { query }) => p.heartbeats.since(query.since)),
  handle(hubRoutes.routes.export, (p: Parts) => p.seal(null)),
];

/** Anybody may connect, so the body and the whole exchange have limits. */
const bodyMs = 5_000;
const answerMs = 20_000;

/** Answers one request, and never rejects. */
export async function serveSite(intake: Intake, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { socket } = request;
  const bodyTimer = setTimeout(() => socket.destroy(), bodyMs).unref();
  const answerTimer = setTimeout(() => socket.destroy(), answerMs).unref();
  socket.once("close", () => [bodyTimer, answerTimer].forEach(clearTimeout));
  try {
    const body = await readAtMost(request, envelopeBytesMax);
    clearTimeout(bodyTimer);
    const answer =
      body === null ? reject("too_large", "the summary is too large") : await intake.take(parseJson(body.toString()));
    if ("rejected" in answer) sendProblem(response, answer);
    else response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(answer));
  } catch {
    // The site has hung up, or the member is stopping. The site tries again.
    socket.destroy();
  }
}

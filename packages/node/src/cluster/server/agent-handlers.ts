/** Handlers of the routes that need the agents' sessions. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { AgentLog, agentNodeRoutes, agentRoutes, type Sample } from "@aether/core/internal/cluster/agent/routes";
import { samplesMax } from "@aether/core/internal/cluster/agent/sample-limit";
import { agents as agentRows } from "@aether/core/internal/cluster/agent/state";
import { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import { reject } from "@aether/core/internal/kernel/command";
import type { EventStore } from "@aether/store/internal/types";
import type { Reply } from "../agent-sessions/questions.ts";
import type { AgentService } from "../agent-sessions/service.ts";
import { handle, handleLong, type Handler } from "./handler.ts";

export interface AgentParts {
  readonly agents: AgentService;
  readonly store: EventStore;
}

const logMs = 3_000;
const telemetryMs = 1_000;
const decodeTelemetry = Schema.decodeUnknownOption(Telemetry);
const isLog = Schema.is(AgentLog);

export const agentHandlers: readonly Handler<AgentParts>[] = [
  handle(
    agentRoutes.routes.heard,
    async ({ agents }, { payload }) =>
      (await agents.liveness.confirm(payload)) ?? reject("no_leader", "this member does not lead"),
  ),
  handle(agentRoutes.routes.ask, async ({ agents, store }, { payload }) => ({
    index: store.applied,
    replies: await agents.hub.questions.ask(payload),
  })),
  handle(agentNodeRoutes.routes.log, async ({ agents, store }, { params: { name }, query }) => {
    if (store.world.get(agentRows, name)?.row.left !== false)
      return reject("not_found", `there is no agent ${name}`, "aether node list --role agent");
    const [reply] = await agents.ask({ names: [name], topic: "log", body: { lines: 100, ...query }, withinMs: logMs });
    if (isLog(reply?.body)) return { lines: reply.body.lines, next: reply.body.next };
    // Not a refusal: clients would try the other members, which were asked already.
    return {
      lines: [],
      next: query.after ?? 0,
      fault: reply === undefined ? "it does not answer" : (reply.fault ?? "its answer is invalid"),
    };
  }),
  handleLong(agentNodeRoutes.routes.telemetry, async ({ agents, store }, { query }) => {
    const names = query.names.split(",");
    if (names.length > samplesMax) return reject("invalid", `a request names at most ${samplesMax} nodes`, "send several");
    const replies = await agents.ask({ names, topic: "telemetry", withinMs: telemetryMs });
    return { head: { index: store.applied }, name: "samples", batches: [decodeSamples(replies)] };
  }),
];

/** One at a time, so that the writer can yield to the event loop between them. */
function* decodeSamples(replies: readonly Reply[]): Generator<Sample> {
  for (const { name, body, ageMs = 0, unfit } of replies)
    yield { name, ageMs, telemetry: Option.getOrNull(decodeTelemetry(body)), ...(unfit === undefined ? {} : { fault: unfit }) };
}

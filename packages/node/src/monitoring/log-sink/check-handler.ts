/** Handles the check of a log sink: agents send it a line, and say what came of that. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { reject } from "@aether/core/internal/kernel/command";
import { isRecord } from "@aether/core/internal/kernel/json";
import type { World } from "@aether/core/internal/kernel/world";
import { logSinkCheckTopic, type LogSinkCheckQuestion } from "@aether/core/internal/monitoring/log-sink/protocol";
import { checkedNodesMax, logSinkRoutes } from "@aether/core/internal/monitoring/log-sink/routes";
import { logSinks } from "@aether/core/internal/monitoring/log-sink/state";
import { faultCharsMax } from "@aether/core/internal/monitoring/sink/limits";
import type { Reply } from "../../cluster/agent-sessions/questions.ts";
import { readPoint, type OperationDeps } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";

const withinMs = 10_000;

export const logSinkCheckHandler: Handler<OperationDeps & AgentParts> = handle(
  logSinkRoutes.routes.check,
  async (parts, { params: { name }, query: { node } }) => {
    const at = await readPoint(parts, "linearizable");
    if (typeof at !== "number") return at;
    const { world } = parts.store;
    const row = world.get(logSinks, name)?.row;
    if (row === undefined) return reject("not_found", `there is no log sink ${name}`, "see: aether cluster log-sink list");
    if (node !== undefined && world.get(agents, node)?.row.left !== false)
      return reject("not_found", `there is no agent ${node}`, "aether node list --role agent");
    const names = node === undefined ? chooseNodes(world) : [node];
    const body: LogSinkCheckQuestion = { name, revision: row.revision };
    const replies = names.length === 0 ? [] : await parts.agents.ask({ names, topic: logSinkCheckTopic, body, withinMs });
    return { nodes: names.map((each) => ({ node: each, fault: faultOf(replies.find((reply) => reply.name === each)) })) };
  },
);

function chooseNodes(world: World): readonly string[] {
  const outdated = new Set(world.by(agents, "has", "outdated").map(({ id }) => id));
  const candidates = [...world.by(agents, "has", "log-sink-trouble"), ...world.by(agents, "contact", "reachable")];
  const able = candidates.filter(({ id, row }) => row.contact === "reachable" && row.observeOnly !== true && !outdated.has(id));
  return [...new Set(able.map(({ id }) => id))].slice(0, checkedNodesMax).toSorted();
}

function faultOf(reply: Reply | undefined): string | null {
  if (reply === undefined) return `the sink or the node gave no answer within ${withinMs / 1_000} s`;
  const fault = isRecord(reply.body) ? reply.body["fault"] : reply.fault;
  if (fault === null) return null;
  return typeof fault === "string" ? fault.slice(0, faultCharsMax) : "its answer is invalid";
}

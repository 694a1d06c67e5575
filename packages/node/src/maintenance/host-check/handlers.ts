/** Passes the checks of a host, and orders to fix it, to its agent. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { OrderHostFix } from "@aether/core/internal/cluster/agent/commands";
import { agents as agentRows } from "@aether/core/internal/cluster/agent/state";
import { reject } from "@aether/core/internal/kernel/command";
import { hostCheckTopic, hostFixTopic, type HostCheckQuestion } from "@aether/core/internal/maintenance/host-check/protocol";
import { hostCheckRoutes, HostReportAnswer } from "@aether/core/internal/maintenance/host-check/routes";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { World } from "@aether/core/internal/kernel/world";
import { wantedPackagesIn } from "@aether/core/internal/config/package-settings";
import { submitCommand, type OperationDeps } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";

const withinMs = 4_000;
const decode = Schema.decodeUnknownOption(HostReportAnswer);

export const hostCheckHandlers: readonly Handler<OperationDeps & AgentParts>[] = [
  handle(hostCheckRoutes.routes.check, (parts, { params: { name }, payload }) =>
    parts.store.world.get(agentRows, name)?.row.left === false
      ? askAgent(parts, name, hostCheckTopic, buildQuestion(parts.store.world, payload.again))
      : reject("not_found", `there is no agent ${name}`, "aether node list --role agent"),
  ),
  handle(hostCheckRoutes.routes.fix, async (parts, request) => {
    const { params, payload } = request;
    // The leader decides who is an admin, and the log has the order before the host changes.
    const written = await submitCommand(parts, request, OrderHostFix.unparsed(params.name, payload));
    return "rejected" in written ? written : askAgent(parts, params.name, hostFixTopic, payload);
  }),
];

function buildQuestion(world: World, again: boolean): HostCheckQuestion {
  return { again, packages: wantedPackagesIn(theCluster(world)?.row.configuration, "agent") };
}

/** Silence is no refusal: clients would try the other members, which were asked already. */
async function askAgent({ agents }: AgentParts, name: string, topic: string, body: object): Promise<HostReportAnswer> {
  const [reply] = await agents.ask({ names: [name], topic, body, withinMs });
  if (reply === undefined) return { checks: [], isComplete: false, fault: "its agent does not answer" };
  return Option.getOrElse(decode(reply.body), () => ({
    checks: [],
    isComplete: true,
    fault: reply.fault ?? "its answer is invalid",
  }));
}

/** The live figures of a deployment, which are in no row. */
import { deploymentRoutes } from "@aether/core/internal/delivery/application/routes";
import { noDeployment, visibleDeployment } from "@aether/core/internal/delivery/application/steering-rules";
import { evaluateStage } from "@aether/core/internal/delivery/application/canary-verdict-rules";
import { isEvidence, readStages, StageMeter } from "./stage-meter.ts";
import { readPoint } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

export const deploymentHandlers: readonly Handler<WorldParts & AgentParts>[] = [
  handle(deploymentRoutes.routes.traffic, async (d, { params: { id }, caller }) => {
    const at = await readPoint(d, "linearizable");
    if (typeof at !== "number") return at;
    const { world } = d.store;
    const deployment = visibleDeployment(worldFor(world, caller), caller, id);
    if (deployment === undefined) return noDeployment(id);
    if (deployment.row.stage?.baseline == null) return { judgement: null };
    const meter = new StageMeter(world, deployment);
    const [readings = []] = await readStages(world, (question) => d.agents.ask(question), [deployment]);
    const traffic = meter.advance(readings);
    return {
      judgement: isEvidence(world, deployment, readings) ? evaluateStage(world, deployment, traffic, d.clock()) : null,
    };
  }),
];

/** Handlers of the routes that need the agents' sessions. */
import { agentRoutes } from "@aether/core/agent/routes";
import { reject } from "@aether/core/kernel/command";
import type { EventStore } from "@aether/store/types";
import type { AgentService } from "../sessions/service.ts";
import { handle, type Handler } from "./handler.ts";

export interface AgentParts {
  readonly agents: AgentService;
  readonly store: EventStore;
}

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
];

/** Turns due times into commands, and makes the agent of a member's node follow that member's duty. */
import type { Command } from "../../kernel/command.ts";
import { dueIds, type Controller } from "../../kernel/controller.ts";
import { members, type NodeRow } from "../member/state.ts";
import { DrainAgent, ExpireAgent, ShutDownAgent, UndrainAgent } from "./commands.ts";
import { agents, agentLifecycle, type AgentRow } from "./state.ts";
import { isDrained } from "./transitions.ts";

export const agentController: Controller = {
  name: "agents",
  reconcile: (world, wakeup) => [
    ...dueIds(wakeup, agents.name).map((id) => ExpireAgent.of(id, {})),
    ...[...world.all(members)].flatMap(({ id, row }) => follow(row, world.get(agents, id)?.row)),
  ],
};

function follow({ name, duty, reason }: NodeRow, agent: AgentRow | undefined): readonly Command[] {
  if (agent === undefined || agent.duty === "shutting-down") return [];
  if (duty === "shutting-down") return [ShutDownAgent.of(name, { force: true, reason: "its member was shut down" })];
  if (agentLifecycle(agent) !== "active") return [];
  if (isDrained(duty) && agent.duty === "on-duty") return [DrainAgent.of(name, { reason })];
  if (agent.report?.state.isReclaimed === true) return [];
  return duty === "on-duty" && isDrained(agent.duty) ? [UndrainAgent.of(name, {})] : [];
}

import { expect, it } from "vitest";
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import type { World } from "../../kernel/world.ts";
import { deriveState } from "./routes.ts";
import type { EntranceRow } from "./state.ts";

const serving = { closing: false, report: { state: { phase: "serving" } } } as EntranceRow;

function stateWith(agent: Partial<AgentRow>) {
  const row = { handover: null, key: "key", contact: "reachable", duty: "on-duty", left: false, revoked: false, ...agent };
  return deriveState({ get: (table: unknown) => (table === agents ? { row } : undefined) } as unknown as World, "n3", serving);
}

it("an entrance's last report counts only while that agent may serve", () => {
  expect(stateWith({})).toBe("serving");
  expect(stateWith({ contact: "lost" })).toBe("lost");
  expect(stateWith({ key: null, contact: "unknown" })).toBe("starting");
});

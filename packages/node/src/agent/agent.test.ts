import { expect, it } from "vitest";
import { idlePorts } from "../testing/test-agent.ts";
import { Agent } from "./agent.ts";
import { emptyView } from "./link/view.ts";
import type { AgentIdentity, AgentPorts } from "./ports.ts";

it.each([
  [{ lasting: true }, false],
  [{ lasting: true, virtual: { address: "192.0.2.1" } }, true],
  [{}, true],
])("with the entrance %j, the lease limits an upgrade's trial: %s", (entrance, needsLease) => {
  const view = { ...emptyView, things: { "entrance/n1": entrance } };
  const agent = new Agent(idlePorts() as AgentPorts, { name: "n1" } as AgentIdentity, view);
  expect(agent.contact.needsLease).toBe(needsLease);
});

it("an agent without a view does not claim that it needs no lease", () => {
  const agent = new Agent(idlePorts() as AgentPorts, { name: "n1" } as AgentIdentity, emptyView);
  expect(agent.contact.needsLease).toBe(true);
});

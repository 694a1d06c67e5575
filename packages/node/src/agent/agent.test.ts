import type { AgentFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { expect, it, onTestFinished } from "vitest";
import { idlePorts } from "../testing/test-agent.ts";
import { Agent } from "./agent.ts";
import { emptyView } from "./link/view.ts";
import type { AgentIdentity, AgentPorts, DialEvents } from "./ports.ts";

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

it.each([
  ["lost", 2],
  ["behind", 1],
])("after the report that a standby is %s, the agent has sent %i heartbeats", async (link, beats) => {
  const sent: string[] = [];
  const dialled = Promise.withResolvers<DialEvents>();
  const states: Record<string, unknown> = {};
  const dial: AgentPorts["dial"] = (_address, _identity, events) => {
    dialled.resolve(events);
    return { send: (text) => sent.push((JSON.parse(text) as AgentFrame).t), close: () => undefined };
  };
  const work = { obey: () => undefined, observe: () => ({ running: [], states }) };
  const identity = { name: "n1", clusterId: "home", addresses: ["127.0.0.1:1"] } as unknown as AgentIdentity;
  const agent = new Agent({ ...idlePorts(), random: () => 0.99, dial, work }, identity, emptyView);
  onTestFinished(() => agent.stop());
  agent.start();
  const member = await dialled.promise;
  const receive = (frame: object) => member.onFrame(JSON.stringify(frame));
  member.onOpen("home");
  const things = { "standby/db.0.data": {} };
  receive({ t: "view", epoch: { generation: 1, index: 1 }, level: 9, whole: true, things, removed: [], refused: {} });
  receive({ t: "confirmed", n: 1, lease: true, leaseMs: 15_000, beatMs: 5_000 });
  await expect.poll(() => sent).toContain("receipts");

  states["standby/db.0.data"] = { link };
  agent.report();
  expect(sent.filter((type) => type === "beat")).toHaveLength(beats);
});

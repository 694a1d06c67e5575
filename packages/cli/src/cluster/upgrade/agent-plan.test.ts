import { expect, it } from "vitest";
import { planAgents, type AgentNode } from "./agent-plan.ts";

const before = "0.6.0+aaaaaaaaaaaa";
const wanted = "0.7.0+bbbbbbbbbbbb";

function agent(name: string, id: string, changes: Partial<AgentNode["agent"]> = {}): AgentNode {
  const reported = { version: id.split("+")[0]!, level: 6, release: { id, platform: "linux-x64" } };
  return { name, agent: { ...reported, contact: "reachable", duty: "on-duty", address: null, managed: false, ...changes } };
}

const fleet = [
  agent("behind", before),
  agent("there", wanted),
  agent("other-build", "0.7.0+cccccccccccc"),
  agent("installed", "0.7.0"),
  agent("ahead", "0.8.0"),
  agent("away", before, { contact: "lost" }),
  agent("arm", before, { release: { id: before, platform: "linux-arm64" } }),
  agent("arm-there", wanted, { release: { id: wanted, platform: "linux-arm64" } }),
  agent("old", "0.5.0", { level: 5 }),
];

function plan(release: string, back: boolean) {
  const { ordered, left } = planAgents(fleet, { release, back, platforms: ["linux-x64"] });
  return {
    ordered: ordered.map(({ name }) => name),
    left: left.map(({ node, why }) => `${node}: ${why}`),
  };
}

it("an upgrade takes the agents that are behind, and names those that it cannot take", () => {
  expect(plan(wanted, false)).toEqual({
    ordered: ["behind", "other-build"],
    left: ["away: it is lost", "arm: there is no bundle for linux-arm64", "old: it takes no order to upgrade"],
  });
});

it("the way back needs no bundle, and takes nobody forward", () => {
  expect(plan(before, true)).toEqual({ ordered: ["there", "other-build", "installed", "ahead", "arm-there"], left: [] });
});

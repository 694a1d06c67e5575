import { beforeEach, describe, expect, it } from "vitest";
import { agents } from "../../cluster/agent/state.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { isListed } from "./filter.ts";
import { showNode, type NodeAnswer } from "./node.ts";
import { rosterRoutes } from "./routes.ts";
import { summariseAgents } from "./summary.ts";

describe("a drained member whose agent is still draining", () => {
  let bench: RulesBench;
  let sequence = 0;
  const node = () => showNode(bench.world, "n2") as NodeAnswer;
  const report = (running: number, obeys: number | null = null) => {
    const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: ++sequence };
    const state = { version: "0.8.0", level: 8, running, strays: [], refused: [], obeys };
    bench.try({ type: "ReportAgent", id: "n2", stamp, state }, { name: "n2", role: "agent" });
  };
  const lose = () => {
    for (const contact of ["suspected", "lost"])
      bench.try({ type: "RecordAgentContact", id: "n2", names: ["n2"], contact, asOf: 1e6 }, memberOf("n1"));
  };
  const shutdown = (payload: object) =>
    rosterRoutes.routes.shutdown.command?.(bench.world, { params: { name: "n2" }, payload } as never);

  beforeEach(() => {
    bench = readyCluster(3);
    const hash = "ab".repeat(32);
    bench.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash, name: "n2" });
    bench.try({ type: "JoinAgent", id: "n2", hash, key: hash, address: "192.0.2.7" }, memberOf("n1"));
    report(0);
    for (const type of ["DrainNode", "DrainAgent"]) bench.try({ type, id: "n2" });
    bench.try({ type: "CompleteDrain", id: "n2" }, memberOf("n2"));
  });

  it("is drained, and can be shut down, when the agent says that nothing runs", () => {
    expect(node()).toMatchObject({ roles: ["member", "agent"], member: 2, duty: "draining" });
    expect(shutdown({})).toMatchObject({ reason: "illegal_transition" });
    expect(shutdown({ force: true, reason: "now" })).toMatchObject({ type: "ShutDownNode" });
    report(0, bench.world.get(agents, "n2")?.row.since.index);
    expect([node().duty, shutdown({})]).toMatchObject(["decommissioned", { type: "ShutDownNode" }]);
  });

  it("does not wait for a lost agent that ran nothing, and shows the loss", () => {
    lose();
    expect(node()).toMatchObject({ duty: "decommissioned", contact: "reachable", agent: { contact: "lost" } });
    expect(["lost", "suspected"].map((contact) => isListed(node(), { role: "all", contact, labels: [] }))).toEqual([true, false]);
    expect(summariseAgents(bench.world)).toMatchObject({ total: 1, lost: 1, reachable: 0 });
  });

  it("waits for a lost agent that ran something, until that is revoked", () => {
    report(2);
    lose();
    expect(node().duty).toBe("draining");
    bench.try({ type: "RevokeAgent", id: "n2" });
    expect(node().duty).toBe("decommissioned");
  });
});

/** A rescue takes a member's machine down, so it keeps to the budget for disruptions. */
import { expect, it } from "vitest";
import { AgentDrainStarted, AgentJoined, AgentReported } from "../../cluster/agent/events.ts";
import { disruptionController } from "../../maintenance/disruption/decide.ts";
import { BeginDisruption, EndDisruption } from "../../cluster/disruption/commands.ts";
import { budgetId, disruptionOf } from "../../cluster/disruption/state.ts";
import { DrainNode, RecordContact } from "../../cluster/member/commands.ts";
import { AdoptMachine, RescueMachine } from "./commands.ts";
import { fleetWith, MachineBench, member, outcome, sha } from "./testing/machine-bench.ts";

const restart = BeginDisruption.of(budgetId, { purpose: "restart", node: "n1", forMs: 60_000 });

/** The machine of n2, which is being drained. */
function drainedMember(members: number) {
  const bench = new MachineBench(fleetWith(), 100, members);
  const box = bench.box();
  const profile = { class: "worker", pool: "default", labels: {}, limits: {} };
  const stamp = { epoch: { generation: 1, index: 1 }, boot: "b", sequence: 1 };
  const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null };
  bench.record([
    AgentJoined.of("n2", { key: sha("n2"), token: "0".repeat(12), profile, address: "" }),
    AgentReported.of("n2", { stamp, state }),
  ]);
  box.name = "n2";
  box.ask(AdoptMachine);
  box.bootSystem();
  bench.do(DrainNode.of("n2", {}));
  bench.record([AgentDrainStarted.of("n2", { reason: "", evacuates: true })]);
  const settle = () => {
    for (const command of disruptionController.reconcile(bench.world, { changed: new Set(), due: [], sweep: true }, bench.now))
      bench.do(command, member);
  };
  return { bench, box, settle };
}

it("one of two members can be drained, but is not rescued: nobody could end the rescue", () => {
  const { box } = drainedMember(2);
  expect([box.row.phase, box.ask(RescueMachine)]).toEqual(["draining", "quorum_at_risk"]);
});

it("a rescue waits for another disruption, and holds the budget until its member is seen to be down", () => {
  const { bench, box, settle } = drainedMember(5);
  box.ask(RescueMachine);
  bench.do(restart);
  box.report();
  expect([box.row.reboot, JSON.stringify(box.shown)]).toEqual([null, expect.stringContaining("ops is restarting member n1")]);
  bench.do(EndDisruption.of(budgetId, { index: disruptionOf(bench.world)!.index }));
  settle();
  expect([box.row.reboot === null, outcome(bench.do(restart))]).toEqual([false, "quorum_at_risk"]);
  bench.do(RecordContact.of("n2", { contact: "lost" }), member);
  settle();
  expect(outcome(bench.do(restart))).toBe("ok");
});

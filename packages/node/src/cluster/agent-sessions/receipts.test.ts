/** The receipts of one frame, between the real agent and the real hub. Cost is counted in entries. */
import { DrainAgent, RecordReceipts } from "@aether/core/internal/cluster/agent/commands";
import { PlacementMade } from "@aether/core/internal/workloads/placement/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { samples } from "@aether/core/internal/workloads/placement/testing/samples";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { beforeEach, expect, it } from "vitest";
import { joinBox, type LabBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

const running = {
  phase: "running",
  health: "unchecked",
  run: 1,
  restarts: 0,
  exit: null,
  message: "",
  host: "",
  ports: [],
  unenforced: [],
};
const ids = ["web.0.a", "web.1.a", "web.2.a"];

let lab: Lab;
let box: LabBox;
beforeEach(async () => {
  lab = new Lab();
  box = await joinBox(lab, "box");
  lab.submit(DeclareWorkload.of("web", { spec: specOf({ replicas: 3 }) }));
  const { tenant: _tenant, ...made } = samples[0] as typeof PlacementMade.Type;
  lab.append(ids.map((id) => ({ ...made, id, node: "box", incarnation: box.row!.incarnation })));
  await lab.clock.advance(10);
});

/** Sends one frame with a state for each placement. Returns the new entries as "actor: event id, …". */
async function report(...states: readonly unknown[]): Promise<readonly string[]> {
  const before = lab.entries.length;
  box.states = Object.fromEntries(states.map((state, at) => [`placement/${ids[at]}`, state as string]));
  box.running = Object.keys(box.states);
  box.agent.report();
  await lab.clock.advance(10);
  return lab.entries
    .slice(before)
    .map(({ actor, events }) => `${actor.role} ${actor.name}: ${events.map(({ type, id }) => `${type} ${id}`).join(", ")}`);
}

const recorded = () => box.frames.findLast((frame) => frame.t === "recorded")?.things;
const stampAt = (sequence: number, boot = "first") => ({ epoch: { generation: 1, index: lab.entries.length }, boot, sequence });

function recordTogether(receipts: (typeof RecordReceipts.Type)["receipts"], name = "box", boot = "first") {
  const answer = lab.submit(RecordReceipts.of(name, { stamp: stampAt(1e9, boot), receipts }), { name, role: "agent" });
  return answer.ok ? answer.answer : answer.rejection.message;
}

it("the receipts of a frame are one entry, whose actor is the agent", async () => {
  expect(await report(running, running, running)).toEqual([
    "agent box: PlacementReported web.0.a, PlacementReported web.1.a, PlacementReported web.2.a, AgentReported box",
  ]);
  expect(recorded()).toEqual([...box.running, "agent/box"]);
});

it.each([
  ["is malformed", { ...running, phase: "dancing" }],
  ["has an unknown field", { ...running, mood: 1 }],
  ["is nested too deeply", JSON.parse(`${"[".repeat(200)}${"]".repeat(200)}`) as unknown],
])("a receipt that %s does not refuse its neighbours", async (_, state) => {
  expect(await report(running, state, running)).toEqual([
    "agent box: PlacementReported web.0.a, PlacementReported web.2.a, AgentReported box",
  ]);
  expect(recorded()).toEqual(["placement/web.0.a", "placement/web.2.a", "agent/box"]);
});

it("nor does a stale one", async () => {
  const stamp = { ...stampAt(1, "later"), epoch: { generation: 1, index: 1e9 } };
  lab.submit({ type: "ReportPlacement", id: "web.0.a", stamp, state: running }, { name: "box", role: "agent" });
  expect(await report(running, running)).toEqual(["agent box: PlacementReported web.1.a, AgentReported box"]);
});

it("a refusal, and a receipt that leads to more, get their own entries", async () => {
  const failed = { ...running, phase: "failed", lastLines: ["no such file"] };
  expect(await report({ ...running, phase: "refused" }, failed, running)).toEqual([
    "agent box: PlacementReported web.2.a, AgentReported box",
    "agent box: PlacementReported web.0.a",
    "agent box: PlacementReported web.1.a, PlacementLinesKept web.1.a",
  ]);
  expect(recorded()).toHaveLength(4);
});

it("an agent's report is no routine if it comes from a new boot, or ends a drain", () => {
  const own = (state: object) => [{ type: "ReportAgent", id: "box", state: { ...box.row!.report!.state, ...state } }];
  expect(recordTogether(own({}), "box", "second")).toEqual([]);
  lab.submit(DrainAgent.of("box", {}));
  expect(recordTogether(own({ obeys: box.row!.since.index }))).toEqual([]);
  expect(recordTogether(own({}))).toEqual([0]);
});

it("the shared entry takes nothing of another node, nothing twice, and no other command", async () => {
  await joinBox(lab, "other");
  const receipt = { type: "ReportPlacement", id: "web.0.a", state: running };
  expect(recordTogether([receipt, { type: "ReportAgent", id: "box", state: box.row!.report!.state }], "other")).toEqual([]);
  const stopped = { ...receipt, state: { ...running, phase: "stopped" } };
  expect(recordTogether([{ type: "LeaveAgent", id: "box", state: {} }, stopped, receipt])).toEqual([1]);
  expect(lab.leader.world.get(placements, "web.0.a")?.row.ended).toBe("stopped");
});

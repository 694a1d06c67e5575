/** An agent below the floor keeps its work running, and can only be upgraded. */
import { firstLost } from "@aether/core/internal/cluster/agent/port-reuse-horizon";
import { floorLevel } from "@aether/core/internal/old-data/floor";
import { beforeEach, expect, it } from "vitest";
import { suitsOutdatedAgent } from "./outdated-agents.ts";
import { PlaceJob } from "./testing/job-noun.ts";
import { joinBox, type LabBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

let lab: Lab;
let box: LabBox;

async function place(id: string, text: string): Promise<void> {
  lab.submit(PlaceJob.of(id, { node: "box", text, needs: 0 }));
  await lab.clock.advance(10);
}

beforeEach(async () => {
  lab = new Lab();
  box = await joinBox(lab, "box");
  await place("web", "v1");
  box.frames.length = 0;
  box.restart({ level: floorLevel - 1, topics: new Map([["log", async () => "a line"]]) });
  await lab.clock.advance(2_000);
});

it("keeps its work and its lease, and gets changes only after its upgrade", async () => {
  await place("web", "v2");
  await place("new", "v1");
  await lab.clock.advance(60_000);
  expect(box.jobs).toEqual({ "job/web": "v1" });
  expect([box.hasLease, box.agent.orders.carries, box.row?.contact]).toEqual([true, true, "reachable"]);
  expect(box.frames.filter(({ t }) => t === "broadcast")).toEqual([]);

  box.restart();
  await lab.clock.advance(2_000);
  expect(box.jobs).toEqual({ "job/web": "v2", "job/new": "v1" });
});

it("is asked for its log, but for no bid", async () => {
  const ask = async (topic: string) => {
    const replies = lab.members[0].hub.questions.ask({ names: ["box"], topic, withinMs: 100 });
    await lab.clock.advance(100);
    return replies;
  };
  expect(await ask("log")).toEqual([{ name: "box", body: "a line" }]);
  expect(await ask("bid")).toEqual([{ name: "box", fault: "the agent of box is outdated; run: aether cluster upgrade" }]);
});

it("has all nodes hold their ports back until its upgrade", async () => {
  expect(firstLost(lab.leader.world)).toEqual({ node: "box", index: 0, isOutdated: true });
  box.restart();
  await lab.clock.advance(2_000);
  expect(firstLost(lab.leader.world)).toBeUndefined();
});

it.each([
  ["operation-target/1.a1", { kind: "agent-upgrade" }, true],
  ["operation-target/2.a1", { kind: "rollout" }, false],
  ["signers/current", {}, true],
  ["placement/db.0.1", { wanted: "ended" }, true],
  ["placement/db.0.1", { wanted: "running" }, false],
  ["volume/db.0.data", {}, false],
])("%s as %j is sent to an outdated agent: %s", (thing, rendered, isSent) => {
  expect(suitsOutdatedAgent(thing, rendered)).toBe(isSent);
});

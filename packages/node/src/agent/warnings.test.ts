/** From a line in an agent's log to the condition of its node, between the real agent and hub. */
import { agentWarning } from "@aether/core/internal/cluster/agent/conditions";
import { beforeEach, expect, it } from "vitest";
import { PlaceJob } from "../cluster/agent-sessions/testing/job-noun.ts";
import { joinBox, type LabBox } from "../cluster/agent-sessions/testing/lab-box.ts";
import { Lab } from "../cluster/agent-sessions/testing/lab.ts";
import type { AgentPorts } from "./ports.ts";
import { Warnings } from "./warnings.ts";

let lab: Lab;
let box: LabBox;
let log: AgentPorts["log"];

beforeEach(async () => {
  lab = new Lab();
  box = await joinBox(lab, "box");
  const warnings = new Warnings(lab.clock);
  log = warnings.watch({ info: () => undefined, warn: () => undefined });
  box.restart({ log, warnings: () => warnings.list() });
});

async function summaryAfter(ms: number): Promise<string | undefined> {
  await lab.clock.advance(ms);
  const finding = agentWarning.check(box.row!, "box", lab.leader.world, 0);
  return typeof finding === "string" ? finding : finding?.summary;
}

it("a stuck task is a condition until the last one goes on", async () => {
  for (const task of ["a", "b"]) log.warn("task-stuck", { task, why: "busy" });
  log.warn("no-session", { why: "it passes" });
  expect(await summaryAfter(7_000)).toBe("the agent of box reports task-stuck: a: busy");
  log.info("task-unstuck", { task: "a" });
  expect(await summaryAfter(7_000)).toContain("b: busy");
  log.info("task-unstuck", { task: "b" });
  expect(await summaryAfter(7_000)).toBeUndefined();
});

it("a warning that is not repeated ends, however long its text", async () => {
  log.warn("volume-not-deleted", { volume: "db.0.data", why: "x".repeat(5_000) });
  expect(await summaryAfter(7_000)).toContain("db.0.data");
  expect(await summaryAfter(60_000)).toBeUndefined();
});

it.each(["secret-hidden", "secrets-not-sealed", "tenants-not-filtered"])("%s reaches an operator", async (event) => {
  log.warn(event, { why: "this" });
  expect(await summaryAfter(7_000)).toBe(`the agent of box reports ${event}: this`);
});

it("a full disk is told although no view can be stored", async () => {
  await lab.clock.advance(2_000);
  box.diskFull = true;
  lab.submit(PlaceJob.of("web", { node: "box", text: "v1", needs: 3 }));
  expect(await summaryAfter(3_000)).toContain("not-saved: no space left");
  box.diskFull = false;
  expect(await summaryAfter(3_000)).toBeUndefined();
});

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { leaseMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { agentFolder } from "../cluster/configuration/agent-folder.ts";
import { idlePorts } from "../testing/test-agent.ts";
import { askAgent } from "./control.ts";
import { emptyView } from "./link/view.ts";
import type { AgentReleases } from "./maintenance/upgrade/ports.ts";
import { AgentTrialEvaluator } from "./maintenance/upgrade/trial-evaluator.ts";
import { NodeWork } from "./node-work.ts";
import type { AgentIdentity, View } from "./ports.ts";
import { AgentProcess } from "./process.ts";

const release = "0.8.0+bbbbbbbbbbbb";

/** The status of an agent on trial that is still opening its work, as on a busy machine. */
async function statusWhileOpening(things: View["things"]) {
  const folder = agentFolder(mkdtempSync(join(tmpdir(), "aether-opening-")));
  await folder.saveIdentity({ name: "n1" } as AgentIdentity);
  await folder.saveView({ ...emptyView, things });
  vi.spyOn(folder, "keyOf").mockResolvedValue("");
  const begun = Promise.withResolvers<void>();
  const opened = Promise.withResolvers<NodeWork>();
  vi.spyOn(NodeWork, "open").mockImplementation(() => (begun.resolve(), opened.promise));
  const releases = { running: { id: release }, isOnTrial: true } as AgentReleases;
  const agent = new AgentProcess({ version: "0.8.0", releases, log: idlePorts().log, readLog: () => [] }, folder, []);
  const ended = agent.run(() => expect.unreachable());
  onTestFinished(async () => {
    agent.stop();
    opened.resolve({ close: () => Promise.resolve() } as NodeWork);
    await ended;
    rmSync(folder.path, { recursive: true });
  });
  await Promise.race([begun.promise, ended]);
  return askAgent(folder.path, { t: "status" });
}

it("an agent that is still opening its work shows the duty of its stored view", async () => {
  expect(await statusWhileOpening({ "agent/n1": { duty: "draining" } })).toMatchObject({ duty: "draining", epoch: null });
});

it.each([
  [{ lasting: true }, "open"],
  [{ lasting: true, virtual: { address: "192.0.2.1" } }, "failed"],
])("with the entrance %j, the trial of an agent that takes a lease's time to start is %s", async (entrance, verdict) => {
  // An agent of 0.7.0 hands over that it needs its lease for any entrance.
  const supervisor = new AgentTrialEvaluator(release, { heardAt: 1, hasReported: true, needsLease: true });
  expect(supervisor.evaluate(await statusWhileOpening({ "entrance/n1": entrance }), leaseMs).kind).toBe(verdict);
});

it.each([
  ["no entrance", {}],
  ["a virtual address", { "entrance/n1": { lasting: true, virtual: { address: "192.0.2.1" } } }],
])("an agent with %s does not seem to hang while it opens its work", async (_, things) => {
  const supervisor = new AgentTrialEvaluator(release, { heardAt: 1, hasReported: true, needsLease: true });
  supervisor.evaluate(await statusWhileOpening(things), 1_000);
  // A supervisor of 0.7.0 discards slow answers.
  expect(supervisor.evaluate(null, 9_000).kind).toBe("open");
});

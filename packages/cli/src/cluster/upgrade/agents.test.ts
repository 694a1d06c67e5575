/** The command's second half, against the real rules of operations. */
import { Readable } from "node:stream";
import { expect, it, vi } from "vitest";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { UpgradeAgents } from "@aether/core/internal/maintenance/agent-upgrade/commands";
import { OperationBench } from "@aether/core/internal/maintenance/operation/testing/operation-bench";
import type { Command } from "@aether/core/internal/kernel/command";
import { ArtifactTagged } from "@aether/core/internal/workloads/artifact/events";
import { refused } from "../../base/terminal/failure.ts";
import { cancelStaging, stageAgents, upgradeAgents, type AgentUpgrade } from "./agents.ts";
import type { Bundle } from "./bundles.ts";

const release = "0.8.0+bbbbbbbbbbbb";
const agent = { version: "0.7.0", level: 7, contact: "reachable", joined: true };

// As the supervisor of 0.7.0 words them.
const notHeard = "the cluster has not heard it for 10 s (it does not answer on its socket); 0.7.0+aaaaaaaaaaaa runs again";
const hangs = "it hangs: it has stopped answering on its socket; 0.7.0+aaaaaaaaaaaa runs again";
const crashes = "it ended with exit code 1: Error: it hangs: a broken agent; 0.7.0+aaaaaaaaaaaa runs again";

/** `failures`: why each agent's first trials fail. Time passes in the cluster whenever the command reads an operation. */
function fleet(failures: Readonly<Record<string, readonly string[]>>) {
  const names = Object.keys(failures);
  const bench = new OperationBench(names);
  bench.apply([FeatureLevelRaised.of("home", { from: 6, level: 8 })]);
  const trials: string[] = [];
  const carried: { instances: () => readonly object[]; entrances: readonly object[] } = { instances: () => [], entrances: [] };
  bench.answer = (node, { step }) => {
    if (step !== "trial") return { outcome: "done" };
    const why = failures[node]?.[trials.filter((one) => one === node).length];
    trials.push(node);
    return why === undefined ? { outcome: "done" } : { outcome: "failed", why };
  };
  const submit = (command: Command) => {
    const decision = bench.try(command);
    if ("rejected" in decision) throw refused(decision);
  };
  const call = async (method: string, url: string, { body }: { readonly body?: object } = {}) => {
    const [path = ""] = url.split("?");
    const id = /[0-9a-f]{8}/.exec(path)?.[0] ?? "";
    if (path === "/v1/upgrade/agents") {
      const [open] = bench.world.by(operations, "is", "open");
      return { operation: open === undefined ? null : { id: open.id, release } };
    }
    if (path === "/v1/entrances") return { entrances: carried.entrances };
    if (path.endsWith("/instances")) return { instances: carried.instances() };
    if (method === "PUT") return submit({ type: UpgradeAgents.type, id, ...body });
    if (path.endsWith("/resume")) return submit({ type: "ResumeOperation", id, ...body });
    if (path.endsWith("/cancel")) return submit({ type: "CancelOperation", id });
    for (let round = 0; round < 50; round++) bench.round();
    return bench.show(id);
  };
  const nodes = names.map((name) => ({ name, roles: ["agent"], agent }));
  const bytes = async () => Readable.from([Buffer.from(JSON.stringify({ index: 1, nodes }))]);
  const shell = { err: () => undefined, drained: () => Promise.resolve() };
  const progress = { inform: () => undefined, end: () => undefined };
  const goal = { featureLevel: 8, release, bundles: [], back: false, withinMs: 60_000, uploaded: new Map() };
  return {
    bench,
    carried,
    nodes,
    trials,
    upgrade: { ...goal, shell, progress, connection: { api: { call, bytes } } } as unknown as AgentUpgrade,
  };
}

it("lets an agent try again that has only missed a deadline, and goes on with the others", async () => {
  const { trials, upgrade } = fleet({ a1: [notHeard, hangs], a2: [notHeard] });
  await upgradeAgents(upgrade);
  expect(trials).toEqual(["a1", "a1", "a1", "a2", "a2"]);
});

it("stops at an agent that is late three times, and says why", async () => {
  const { trials, upgrade } = fleet({ a1: [notHeard, notHeard, notHeard], a2: [] });
  await expect(upgradeAgents(upgrade)).rejects.toThrow("a1: the cluster has not heard it for 10 s");
  expect(trials).toEqual(["a1", "a1", "a1"]);
});

const singleton = { name: "db.0", whenCutOff: "stop", state: "running", since: 0 };

it.each(["running", "restarting", "unknown"])(
  "does not try again after a trial has stopped a singleton, now %s",
  async (state) => {
    const { bench, carried, trials, upgrade } = fleet({ a1: [notHeard] });
    carried.instances = () => [{ ...singleton, state, since: state === "unknown" ? 0 : bench.now }];
    await expect(upgradeAgents(upgrade)).rejects.toMatchObject({ hint: expect.stringContaining("aether node drain a1") });
    expect(trials).toEqual(["a1"]);
  },
);

it("does not try again on a node with a virtual address", async () => {
  const { carried, trials, upgrade } = fleet({ a1: [hangs] });
  carried.entrances = [{ node: "a1", settings: { virtual: { address: "192.0.2.1" } } }];
  await expect(upgradeAgents(upgrade)).rejects.toMatchObject({ hint: expect.stringContaining("aether node drain a1") });
  expect(trials).toEqual(["a1"]);
});

it("tries again beside a plain entrance, instances that need no lease, and a singleton that has kept running", async () => {
  const { bench, carried, trials, upgrade } = fleet({ a1: [notHeard, notHeard] });
  carried.entrances = [
    { node: "a1", settings: {} },
    { node: "a2", settings: { virtual: { address: "192.0.2.1" } } },
  ];
  const restarting = () => ({ state: "restarting", since: bench.now });
  carried.instances = () => [singleton, restarting(), { ...restarting(), whenCutOff: "run" }];
  await upgradeAgents(upgrade);
  expect(trials).toEqual(["a1", "a1", "a1"]);
});

it("does not try a release again that has crashed, even if another agent was only late", async () => {
  const { trials, upgrade } = fleet({ a1: [], a2: [], a3: [], a4: [], a5: [notHeard], a6: [crashes] });
  await expect(upgradeAgents(upgrade)).rejects.toThrow("rolled back");
  expect(trials.toSorted()).toEqual(["a1", "a2", "a3", "a4", "a5", "a6"]);
});

it("does not wait for an agent that is still staging when the members are done", async () => {
  const { bench, nodes, trials, upgrade } = fleet({ a1: [], a2: [] });
  await stageAgents(upgrade, nodes as never);
  const [staging] = bench.world.by(operations, "is", "open");
  const { answer } = bench;
  bench.answer = (node, order) => (node === "a2" && order.operation === staging?.id ? null : answer(node, order));
  await upgradeAgents(upgrade);
  expect([bench.show(staging?.id).state, ...trials]).toEqual(["cancelled", "a1", "a2"]);
});

it("does not upload a bundle again that the staging has uploaded", async () => {
  const { bench, nodes, trials, upgrade } = fleet({ a1: [] });
  const platform = "linux-x64";
  Object.assign(nodes[0]!, { agent: { ...agent, release: { id: "0.7.0+aaaaaaaaaaaa", platform } } });
  const digest = `sha256:${"ab".repeat(32)}`;
  const tag = { name: "aether", version: "1", file: "1", temporary: true, uploaded: 1, by: "operator", bytes: 9 };
  bench.apply([ArtifactTagged.of(digest, tag)]);
  const archive = vi.fn<Bundle["archive"]>();
  const bundles = [{ release: { platform, levels: { newest: 9 } }, archive } as unknown as Bundle];
  await upgradeAgents({ ...upgrade, bundles, uploaded: new Map([[platform, digest]]) });
  expect(trials).toEqual(["a1"]);
  expect(archive).not.toHaveBeenCalled();
});

it("ends the staging of a release that has failed at a member", async () => {
  const { bench, nodes, upgrade } = fleet({ a1: [] });
  bench.answer = () => null;
  await stageAgents(upgrade, nodes as never);
  const [staging] = bench.world.by(operations, "is", "open");
  await cancelStaging(upgrade);
  bench.until();
  expect(bench.show(staging?.id).state).toBe("cancelled");
});

it("goes on if the staging completes before it is cancelled, or cannot begin", async () => {
  const { nodes, trials, upgrade } = fleet({ a1: [] });
  await stageAgents(upgrade, nodes as never);
  // The first operation holds the node.
  await stageAgents(upgrade, nodes as never);
  await upgradeAgents(upgrade);
  expect(trials).toEqual(["a1"]);
});

import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import type { Api } from "../context/api.ts";
import { exit } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { confirmDrain, planDrain, warnOfDeadline, warnOfStops } from "./drain-plan.ts";
import { Evacuation } from "./evacuation.ts";

const firecracker = "only machines under QEMU migrate";
const local = { volumes: [{ id: "db.0.data", node: "n1", driver: "folder" }] };
const withoutNode = (stops: boolean) => ({
  kind: "process",
  unplaced: [{ instance: "db.0", stops, reasons: ["nodes: no other is on duty"] }],
});

/** It answers for the node, its drain's plan and the workload alike. */
function clusterWith(more: object, migration?: object): Api {
  const instance = { name: "db.0", workload: "db", node: "n1", state: "running" };
  const instances = [
    { ...instance, ...(migration && { migration: { blocker: null, holdsUpDrain: false, ...migration } }) },
    { ...instance, name: "db.1", node: "n2" },
    { ...instance, name: "db.2", state: "failed" },
  ];
  const workload = { name: "db", kind: "vm", type: "service", spec: specOf(), volumes: [], instances, ...more };
  return { call: async () => workload as unknown as WorkloadShown } as unknown as Api;
}

const stepsOf = async (api: Api, keepsVolumes = false) => (await planDrain(api, ["n1"], { keepsVolumes })).steps;

it.each<[string, string, object, object?]>([
  ["move", "moves to another node", { kind: "process" }],
  ["move", "moves to another node, if one fits", { kind: "process", complete: false }],
  ["stop", "stops until n1 is back on duty", { kind: "process", ...local }],
  [
    "move",
    "moves to the node of its copy, if it fits there",
    { kind: "process", volumes: [{ node: "n1", driver: "drbd", hasCurrentCopy: true }] },
  ],
  ["stop", "stops and stays down, since no other node is known to fit (nodes: no other is on duty)", withoutNode(true)],
  ["wait", "runs on, and the drain waits: no other node is known to fit (nodes: no other is on duty)", withoutNode(false)],
  ["finish", "runs to its end", { type: "job" }, { blocker: "it is a job" }],
  ["migrate", "migrates live; if that fails, the drain waits", {}, { holdsUpDrain: true }],
  ["migrate", "migrates live; if that fails, it stops until n1 is back on duty", local, {}],
  ["wait", "runs on, and the drain waits: it has snapshots", {}, { blocker: "it has snapshots", holdsUpDrain: true }],
  ["stop", 'stops, and boots on another node, since on_drain is "stop"', { spec: { ...specOf(), onDrain: "stop" } }, {}],
])("a drain's plan says %s: %s", async (action, text, workload, migration) => {
  expect(await stepsOf(clusterWith(workload, migration))).toMatchObject([{ instance: "db.0", action, text }]);
});

it("a drain says that it waits for the availability of a service whose other instance is down elsewhere", async () => {
  const instances = [
    { name: "db.0", placement: "db.0.a", workload: "db", node: "n1", state: "running", ready: true, message: "" },
  ];
  const volumesWith = (node: string) => [...local.volumes, { id: "db.1.data", node, driver: "folder" }];
  const waiting = { reasons: [{ text: "volume: its node n2 is off duty" }] };
  const database = { kind: "process", desired: 3, ready: 2, instances, waiting, spec: { ...specOf(), service: "db" } };
  const api = clusterWith({ ...database, volumes: volumesWith("n2") });
  const why = "1 of db not ready, and its min_available or max_unavailable keeps 2 of 3 ready";
  expect(await stepsOf(api)).toMatchObject([{ action: "wait", text: expect.stringContaining(why) }]);
  const lines: string[] = [];
  const evacuation = new Evacuation(api, "n1", (line) => lines.push(line));
  await evacuation.begin();
  await evacuation.poll();
  expect(lines).toEqual([`db.0 waits: ${why}`]);
  expect(await stepsOf(clusterWith({ ...database, volumes: volumesWith("n1") }))).toMatchObject([{ action: "stop" }]);
});

it("a drain says which of a node's instances min_available will hold, and that is the primary", async () => {
  const instance = { workload: "db", node: "n1", state: "running", ready: true };
  const instances = [
    { ...instance, name: "db.0", roles: ["primary"] },
    { ...instance, name: "db.1" },
  ];
  const api = clusterWith({ kind: "process", desired: 3, ready: 3, minAvailable: 2, instances, ...local });
  expect(await stepsOf(api)).toMatchObject([
    { action: "wait", text: expect.stringContaining("db has min_available = 2, and would be left with 1 ready") },
    { action: "stop" },
  ]);
});

it("a drain warns of the machines that it will switch off, of what stays down, and of nothing else", async () => {
  expect(await warnOfStops(clusterWith({}, { blocker: firecracker, rootDisk: "lost" }), ["n1"])).toBe(
    `warning: the machine db.0 stops, and boots on another node, since it cannot migrate: ${firecracker}; its root disk is lost\n`,
  );
  expect(await warnOfStops(clusterWith({}, {}), ["n1"])).toBe("");
  expect(await warnOfStops(clusterWith({ kind: "process" }), ["n1"])).toBe("");
  expect(await warnOfStops(clusterWith({ kind: "process", ...local }), ["n1"])).toBe(
    "warning: db.0 stops until n1 is back on duty\n",
  );
});

it("a drain with a deadline names what it will stop without a successor, apart from what migrates before it", async () => {
  expect(await warnOfDeadline(clusterWith(withoutNode(false)), "n1", "2 minutes", [])).toBe(
    "warning: db.0 is stopped if it still runs on n1 after 2 minutes\n",
  );
  const database = clusterWith({ kind: "process", ...local });
  expect(await warnOfDeadline(database, "n1", "2 minutes", [])).toBe("warning: db.0 stops until n1 is back on duty\n");
  expect(await warnOfDeadline(database, "n1", "2 minutes", ["db.0"])).toBe("");
});

it("a drain says when the members could not check every instance", async () => {
  expect(await warnOfStops(clusterWith({ kind: "process", complete: false }), ["n1"])).toBe(
    "warning: the node has too many instances to check each: 1 instance may find no other node\n",
  );
});

/** Resolves with all that was printed. A person who is asked types `answer`. */
async function confirmAs(workload: object, { answer = "n", yes = false, inIsTerminal = true } = {}) {
  let printed = "";
  const err = (text: string): void => void (printed += text);
  const ask = async (question: string): Promise<string> => {
    err(question);
    return answer;
  };
  await confirmDrain(clusterWith(workload), { inIsTerminal, err, ask } as Shell, ["n1"], { yes });
  return printed;
}

it("a person is asked before an instance is left without a node, and only then", async () => {
  await expect(confirmAs(withoutNode(true))).rejects.toMatchObject({ code: exit.rejected });
  expect(await confirmAs(withoutNode(true), { answer: "y" })).toMatch(/^warning: db.0 stops.*\nthis stops 1 instance .*Go on/);
  expect(await confirmAs(withoutNode(false))).toBe("");
  expect(await confirmAs({ type: "daemon", kind: "process" })).toBe("");
});

it("a script needs --yes to leave an instance without a node, and only then", async () => {
  const inScript = { inIsTerminal: false };
  const refusal = { code: exit.rejected, hint: expect.stringContaining("--yes") };
  await expect(confirmAs(withoutNode(true), inScript)).rejects.toMatchObject(refusal);
  expect(await confirmAs(withoutNode(true), { ...inScript, yes: true })).toMatch(/^warning: db.0 stops.*\n$/);
  expect(await confirmAs(withoutNode(false), inScript)).toBe("");
});

it("a drain names the DRBD snapshots that an instance leaves behind", async () => {
  const volume = { node: "n1", driver: "drbd", hasCurrentCopy: true, stayingSnapshots: ["monday"] };
  const volumes = ["db.0.data", "db.2.data"].map((id) => ({ ...volume, id }));
  expect(await warnOfStops(clusterWith({ kind: "process", volumes }), ["n1"])).toMatch(
    /^warning: db.0 moves .* stay on n1, and no other node can restore them: db.0.data@monday\n$/,
  );
});

const volumeMove = { volumes: [{ id: "db.0.data", sizeBytes: 2 ** 30 }], users: ["db.0"] };

it("a drain whose volumes can move names their size and target, and asks nothing", async () => {
  const cluster = { kind: "process", ...local, volumeMoves: [{ ...volumeMove, to: "n2" }] };
  expect(await confirmAs(cluster, { inIsTerminal: false })).toBe("db.0.data (1 GiB) moves to n2, most likely\n");
  expect(await stepsOf(clusterWith(cluster))).toMatchObject([
    { action: "move", text: expect.stringContaining("requests that need it fail") },
  ]);
  expect(await stepsOf(clusterWith(cluster), true)).toMatchObject([{ action: "stop", staysDown: true }]);
});

it("a drain says why a volume cannot move, and asks before its instance stops", async () => {
  const cluster = { kind: "process", ...local, volumeMoves: [{ ...volumeMove, whyNot: "there is no other node" }] };
  expect(await confirmAs(cluster, { answer: "y" })).toMatch(
    /^db.0.data cannot move: there is no other node\nwarning: db.0 stops until n1 is back on duty\nthis stops 1 instance/,
  );
});

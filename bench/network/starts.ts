/**
 * `node starts.ts RUNTIME COUNT ROUNDS MODE…`, in a sandbox: a node for each mode starts COUNT instances at once, in turns. Prints the
 * times as JSON.
 */
import { execFileSync, spawn } from "node:child_process";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { groups } from "@aether/core/internal/network/policy/groups";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { assignmentOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { buildExampleImage } from "@aether/node/internal/testing/image-registry";
import { waitUntil } from "@aether/system/internal/wait";
import { BenchNode, imageFile } from "./bench-node.ts";
import type { Start } from "./figures.ts";

const [runtime = "", count, rounds, ...modes] = process.argv.slice(2);
const host = "192.0.2.1";
const blocks = ["10.112.1.0", "10.112.2.0", "10.112.3.0"];
const addresses = blocks.flatMap((block) => Array.from({ length: 50 }, (_, at) => block.replace(/0$/, String(10 + at))));
/** For what a start leaves to do, so that the other node's start does not pay for it. */
const settleMs = 100;
let serial = 0;

const readCpuMs = (): number => Number(/usage_usec (\d+)/.exec(readFileSync("/sys/fs/cgroup/cpu.stat", "utf8"))?.[1]) / 1_000;

async function prepareEngine(): Promise<void> {
  process.env["AETHER_CONTAINER_ENGINE"] = runtime;
  buildExampleImage(imageFile);
  mkdirSync("/etc/containers", { recursive: true });
  const withoutSystemd =
    '[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "none"\n[network]\nnetwork_backend = "netavark"\n';
  writeFileSync("/etc/containers/containers.conf", withoutSystemd);
  if (runtime !== "docker") return;
  const log = "/run/dockerd.log";
  spawn("dockerd", [], { stdio: ["ignore", "ignore", openSync(log, "w")] });
  if (!(await waitUntil(() => readFileSync(log, "utf8").includes("API listen on"), 30_000, { everyMs: 50 })))
    throw new Error(`Docker has not started:\n${readFileSync(log, "utf8").slice(-1_000)}`);
}

function buildTemplate(isInNetwork: boolean): Partial<Template> {
  const common = { command: ["sh", "-c", "echo; exec sleep 600"], resources: { cpuMillis: 0, memoryBytes: 0, diskBytes: 0 } };
  if (runtime === "process") return { ...common, ...(isInNetwork && { ownNetwork: true }) };
  return { ...common, kind: "container", image: { digest: `sha256:${"a".repeat(64)}`, name: "image.tar" } };
}

/** All are of one application, so each start changes a set that the rules of the others use. */
async function start(node: BenchNode, instances: number): Promise<Start> {
  const isInNetwork = node.name !== "off";
  const ids = Array.from({ length: instances }, () => `web.${serial++}.00000000`);
  const assignments = ids.map((id, slot) => [id, assignmentOf(buildTemplate(isInNetwork), { slot: String(slot) })] as const);
  const given = (isInNetwork ? ids : []).map((placement) => {
    const address = { placement, node: node.name, groups: [groups.application(null, "shop")] };
    return [`network-address/${addresses.shift()}`, address] as const;
  });
  const cpuMsBefore = readCpuMs();
  const ms = await node.start(Object.fromEntries(assignments), Object.fromEntries(given));
  await sleep(settleMs);
  return { ms, cpuMs: readCpuMs() - cpuMsBefore };
}

// The supervisor's timers do not keep a process alive.
setInterval(() => undefined, 60_000);
execFileSync("ip", ["address", "add", `${host}/32`, "dev", "lo"]);
if (runtime !== "process") await prepareEngine();
const nodes = new Array<BenchNode>();
for (const mode of modes) {
  const node = await BenchNode.open(mode, host);
  if (mode !== "off") await node.joinNetwork(blocks);
  // The first start loads code and the image.
  await start(node, 1);
  nodes.push(node);
}
const times = Object.fromEntries(modes.map((mode) => [mode, new Array<Start>()]));
for (let round = 0; round < Number(rounds); round++)
  for (const node of round % 2 === 0 ? nodes : nodes.toReversed()) times[node.name]?.push(await start(node, Number(count)));
console.log(JSON.stringify(times));
process.exit(0);

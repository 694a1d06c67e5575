/**
 * The part `machines`: simulated hosts go from their first call to active, 64 at a time. They speak the real install protocol
 * over TLS, write nothing, and then run the real agent. The cluster is linear if the CPU time for each machine does not grow with
 * their number.
 */
import { hash } from "node:crypto";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import { slotsSetting } from "@aether/core/internal/metal/machine/limits";
import { fromFleetSpec } from "@aether/core/internal/sources/object/kinds";
import { makeDial } from "@aether/node/internal/agent/link/dial";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { bootFakeInstaller, type FakeBox } from "@aether/node/internal/metal/installs/testing/fake-installer";
import { bootFakeSystem } from "@aether/node/internal/metal/installs/testing/fake-system";
import { workerClass } from "@aether/node/internal/metal/installs/testing/worker-fleet";
import { eventually, type ClusterHarness } from "@aether/node/internal/testing/cluster-harness";
import type { AetherCluster } from "../aether-cluster.ts";
import { inParallel, latency, step } from "../agents/meters.ts";
import { cpuMsOf, residentMiB } from "../process-costs.ts";
import type { Stage } from "../stage.ts";
import type { MachinesData, MachinesStep } from "./tables.ts";

const fleet = `${workerClass}
[rules.all]
class = "worker"
name = "worker-{n}"
approval = "automatic"
`;
/** As many as `inParallel` takes. */
const inFlight = 64;
const hostMs = 120_000;

type Ask = <T>(method: string, path: string, body?: unknown) => Promise<T>;

export async function measureMachines(stage: Stage): Promise<MachinesData> {
  const steps: MachinesStep[] = [];
  for (const machines of stage.options.quick ? [100, 300] : [100, 1_000, 10_000]) {
    const cluster = await stage.aether(undefined, undefined, true);
    steps.push(await step(`${machines} machines`, enrollMachines(cluster, machines)));
    await stage.end(cluster);
  }
  return { inFlight, steps };
}

export async function enrollMachines(cluster: AetherCluster, machines: number): Promise<MachinesStep> {
  const operator = await cluster.harness.client("operator");
  const ask: Ask = async (method, path, body) => {
    const answer = await operator.any(method, path, body);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    return answer.body as never;
  };
  const token = await declareFleet(cluster.harness, ask, machines);
  const leader = await cluster.leader();
  const pids = [...cluster.pids.slice(leader), ...cluster.pids.slice(0, leader)];
  const members = cluster.harness.nodes.map(({ address }) => agentAddressOf(address));
  const planMs = new Array<number>();
  const before = pids.map(cpuMsOf);
  const began = performance.now();
  await inParallel(
    Array.from({ length: machines }, (_, at) => at + 1),
    async (n) => {
      const host = { facts: anInventory(n) };
      const addresses = [members[n % members.length]!];
      planMs.push(await install(host, addresses, token));
      await report(host, addresses);
    },
  );
  const seconds = (performance.now() - began) / 1_000;
  const spent = { cpuSeconds: pids.map((pid, at) => (cpuMsOf(pid) - before[at]!) / 1_000), residentMiB: pids.map(residentMiB) };
  await eventually("all machines to be active", 30_000, async () => {
    const active = await ask<{ readonly machines: readonly unknown[] }>("GET", "/v1/machines?phase=active");
    return active.machines.length === machines || undefined;
  });
  return { machines, seconds, planMs: latency(planMs), ...spent };
}

/** Gives the image's token. */
async function declareFleet(harness: ClusterHarness, ask: Ask, uses: number): Promise<string> {
  const system = "no system";
  const path = `/v1/artifacts/sha256:${hash("sha256", system)}`;
  const bytes = system.length;
  const tag = { name: "debian", version: "12", file: "system.tar", temporary: false };
  await eventually("the upload", 30_000, async () => {
    const { state } = await ask<{ readonly state: string }>("POST", `${path}/upload`, { bytes, tag });
    if (state === "receiving") await ask("PUT", `${path}/bytes?offset=0&bytes=${bytes}`, system);
    return state === "stored" || undefined;
  });
  const objects = fromFleetSpec(fleetIn(fleet));
  const { revision } = await ask<{ readonly revision: string }>("POST", "/v1/objects/plan", { objects, fit: false });
  await ask("PUT", "/v1/objects", { objects, revision });
  await ask("PUT", `/v1/settings/${slotsSetting}`, { value: inFlight });
  const token = makeToken(harness.clusterId, harness.ca.certificate);
  await ask("POST", "/v1/image-tokens", { hash: token.hash, uses });
  return token.text;
}

/** Gives the time from the sending of its facts until it had its plan. */
async function install(host: FakeBox, addresses: readonly string[], token: string): Promise<number> {
  let sent = 0;
  let planned = 0;
  const last = await bootFakeInstaller(host, {
    addresses,
    token,
    signal: AbortSignal.timeout(hostMs),
    onCall: (name, tookMs, answer) => {
      if (name === "facts") sent ||= performance.now() - tookMs;
      if ("plan" in answer) planned ||= performance.now();
    },
  });
  if (host.system === undefined) throw new Error(`${host.facts.identity.serial} was not installed: ${JSON.stringify(last)}`);
  return planned - sent;
}

/** Its agent runs until its receipt is recorded. What a session costs after that is in the part `agents`. */
async function report(host: FakeBox, addresses: readonly string[]): Promise<void> {
  const recorded = Promise.withResolvers<void>();
  const dial = makeDial(host.system?.key ?? "");
  const timer = setTimeout(() => recorded.reject(new Error(`${host.facts.identity.serial} got no receipt through`)), hostMs);
  const agent = bootFakeSystem(host, addresses, undefined, {
    random: () => 0,
    dial: (address, identity, events) =>
      dial(address, identity, {
        ...events,
        onFrame: (text) => {
          events.onFrame(text);
          if (text.includes('"t":"recorded"') && text.includes('"machine/')) recorded.resolve();
        },
      }),
  });
  await recorded.promise.finally(() => {
    clearTimeout(timer);
    agent.stop();
  });
}

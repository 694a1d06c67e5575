/** How a machine that the leader makes gets its program: the intent, the members' answers, and the machine's real start script. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { value as reveal } from "effect/Redacted";
import { expect, it, onTestFinished, vi } from "vitest";
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { makeJoins, type JoinsGiven } from "../../cluster/enrollment/joins.ts";
import { startScript } from "../../cluster/enrollment/start-script.ts";
import { ask } from "../../cluster/provider/ask.ts";
import { digestProgram, packProgram } from "./program-archive.ts";
import { createProgramServer } from "./program-server.ts";
import { cluster, FleetWorld, joinsGiven } from "./testing/fleet-world.ts";
import { hetzner, settle } from "./testing/vendors.ts";

const given = joinsGiven(hetzner(1).machine, (zone) => zone);
const run = promisify(execFile);

function makeFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "aether-program-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function installRelease(daemon: string): string {
  const folder = makeFolder();
  mkdirSync(join(folder, "bin"));
  writeFileSync(join(folder, "bin/node"), "node");
  writeFileSync(join(folder, "aetherd.js"), daemon);
  writeFileSync(join(folder, ".sha256"), folder);
  return folder;
}

/** A cluster whose leader runs the release "first", and has written the intent for the machine of a1. */
async function wantAgent(settings: JoinsGiven["settings"] = { ...given.settings, agentLogin: true }) {
  const vendor = hetzner(1);
  const world = new FleetWorld(vendor, await makeJoins({ ...given, settings }), {
    zones: ["fsn1"],
    sizes: [vendor.machine.size],
    healAfterMs: null,
  });
  world.programDigest = (await digestProgram(installRelease("first"))) ?? "";
  await world.begin();
  world.submitAs({ type: "ScaleAgents", id: cluster.name, count: 1 });
  await world.executor(1).poll();
  const spec = world.joins.specOf(world.rowOf("a1") ?? expect.unreachable());
  return { world, spec, path: /\/v1\/program\/a1\/\w+/.exec(reveal(spec.userData))?.[0] ?? "" };
}

async function listen(listener: RequestListener): Promise<string> {
  const { certificate: cert, key } = await (await deriveCa("secret", "prod")).issueEdge(["member.example"], 1);
  const server = createServer({ cert, key }, listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function startMember(store: FleetWorld, folders: () => Promise<readonly string[]>): Promise<string> {
  const serve = createProgramServer({ store, folders, log: { info: () => undefined, warn: () => undefined } });
  return listen((request, response) => void serve(request, response));
}

const fetchStatus = async (url: string): Promise<string> =>
  (await run("curl", ["-sk", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", `https://${url}`])).stdout;

it("an attempt is adopted by a leader with another release and other members", async () => {
  const { world, spec, path } = await wantAgent();
  expect(path).not.toBe("");
  await ask(world.vendor.client().compute.ensure(spec), new AbortController().signal);
  world.submitAs({ type: "RejoinNode", id: "n3", member: 3, verdict: "wiped", address: "10.0.0.77:7600" });
  world.programDigest = "b".repeat(64);
  world.leader = 2;
  world.term = 2;
  await settle(world, world.executor(2), 20);
  expect(world.rowOf("a1")).toMatchObject({ state: "running", attempt: 1, spec: specDigest(spec) });
  expect(world.vendor.made()).toBe(4);
});

it("a machine passes over members without its program, and gets it from one that was upgraded since", async () => {
  const { world, path } = await wantAgent();
  const second = installRelease("second");
  const first = installRelease("first");
  const otherArchive = await buffer(packProgram(second));
  const members = [
    await listen((_request, response) => void response.end(otherArchive)),
    await startMember(world, () => Promise.resolve([second])),
    await startMember(world, () => Promise.resolve([second, first])),
  ];
  const root = makeFolder();
  const script = startScript({ members, path, sha256: world.programDigest }, "agent");
  await run("sh", ["-c", script, "sh", "bundle"], { env: { PATH: process.env["PATH"], AETHER_ROOT: root }, timeout: 20_000 });
  expect(readFileSync(join(root, "opt/aether/aetherd.js"), "utf8")).toBe("first");
  expect(statSync(join(root, "opt/aether/bin/node")).mode & 0o777).toBe(0o755);
});

it("a member serves only a machine's own token, once at a time, and only until the machine has joined", async () => {
  const { world, path } = await wantAgent();
  const disk = Promise.withResolvers<readonly string[]>();
  const folders = vi.fn<() => typeof disk.promise>(() => disk.promise);
  const member = await startMember(world, folders);
  for (const wrong of ["/v1/program/", "/v1/program/a1", `${path}0`, path.replace("/a1/", "/n1/")])
    expect(await fetchStatus(member + wrong)).toBe("403");
  expect(folders).not.toHaveBeenCalled();

  const download = fetchStatus(member + path);
  await expect.poll(() => folders.mock.calls.length, { timeout: 10_000 }).toBe(1);
  expect(await fetchStatus(member + path)).toBe("503");
  disk.resolve([installRelease("first")]);
  expect(await download).toBe("200");

  await settle(world, world.executor(1), 20);
  world.joinAgent("a1");
  await settle(world, world.executor(1), 5);
  expect(await fetchStatus(member + path)).toBe("403");
});

it.each([null, `https://example.com/${"x".repeat(1_880)}#sha256=${"0".repeat(64)}`])(
  "user data fits into AWS's 16 KiB (%#)",
  async (bundleUrl) => {
    const packages = Array.from({ length: 32 }, (_, at) => `a-further-package-${at}`);
    const configuration = {
      cloud: { provider: "aws", region: "eu-west-1", instance_type: "m7i.large", packages },
      members: { agents: true },
      network: { mode: "enforcing", private_ports: true },
    };
    const cloud = { configuration, settings: parseCloudSettings(configuration) ?? expect.unreachable() };
    const joins = await makeJoins({ ...given, cloud, settings: { nodePort: 7400, bundleUrl }, memberAgents: true });
    const program = { sha256: "a".repeat(64), tokenHash: "", from: Array.from({ length: 12 }, () => "172.131.200.200:8400") };
    const { userData } = joins.specOf({ node: "n".repeat(22), attempt: 1, zone: "a", size: "s", program });
    expect(reveal(userData).length).toBeLessThan(16_384);
  },
);

it("a member's unit gets the allocator's variables", async () => {
  const joins = await makeJoins(given);
  const { userData } = joins.specOf({ node: "n4", attempt: 1, zone: "a", size: "s" });
  expect(reveal(userData)).toMatch(/aetherd\.service\.d[^}]*Environment=MALLOC_MMAP_THRESHOLD_=/);
});

it("an agent's workloads are kept from the user data, which has the host key", async () => {
  const { spec } = await wantAgent();
  expect(reveal(spec.userData)).toMatch(/aetherd\.service\.d[^}]*AETHER_WORKLOAD_DENY=169\.254\.169\.254/);
});

it("without agent_login, workloads keep the metadata service, and it has no host key for them", async () => {
  const { spec, path } = await wantAgent(given.settings);
  expect(reveal(spec.userData)).not.toMatch(/AETHER_WORKLOAD_DENY|PRIVATE KEY/);
  expect(spec.labels).not.toHaveProperty("aether-host-key");
  expect(path).not.toBe("");
});

/** The install protocol against a real member: TLS, the CA, the artifact and a real agent. The rules are tested in core/src/metal/machine. */
import { hash, randomBytes } from "node:crypto";
import { request } from "node:https";
import { buffer } from "node:stream/consumers";
import { agentAddressOf, sessionAlpn } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseToken } from "@aether/core/internal/cluster/agent-protocol/token";
import { fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import { afterAll, beforeAll, expect, it } from "vitest";
import { fromFleetSpec } from "@aether/core/internal/sources/object/kinds";
import { makeToken } from "../../agent/link/keys.ts";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { InstallClient, isRefused } from "../../installer/client.ts";
import { eventually, makeClusterHarness, type ClusterHarness } from "../../testing/cluster-harness.ts";
import type { TestClient } from "../../testing/test-client.ts";
import { bootFakeInstaller, type FakeBoot, type FakeBox } from "./testing/fake-installer.ts";
import { bootFakeSystem } from "./testing/fake-system.ts";
import { workerClass } from "./testing/worker-fleet.ts";

const fleet = `${workerClass}
[rules.lab]
match = { serial = "<glob> LAB-*" }
class = "worker"
name = "worker-{n}"
approval = "automatic"
`;
const system = randomBytes(50_000).toString("hex");
const digest = `sha256:${hash("sha256", system)}`;
const stopping = new AbortController();

let h: ClusterHarness;
let operator: TestClient;
let image: FakeBoot;

async function ask<T>(method: string, path: string, body?: unknown): Promise<T> {
  const answer = await operator.any(method, path, body);
  if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  return answer.body as T;
}

async function upload(name: string, content: string): Promise<void> {
  const path = `/v1/artifacts/sha256:${hash("sha256", content)}`;
  const bytes = content.length;
  const tag = { name, version: "12", file: "system.tar", temporary: false };
  await eventually("the upload", 30_000, async () => {
    const { state } = await ask<{ state: string }>("POST", `${path}/upload`, { bytes, tag });
    if (state === "receiving") await ask("PUT", `${path}/bytes?offset=0&bytes=${bytes}`, content);
    return state === "stored" || undefined;
  });
}

const shown = (name: string) => ask<MachineDetail>("GET", `/v1/machines/${name}`);
const until = (name: string, holds: (machine: MachineDetail) => boolean) =>
  eventually(name, 60_000, async () => [await shown(name)].find(holds));

beforeAll(async () => {
  h = await makeClusterHarness({ size: 1, signs: true });
  await h.form();
  operator = await h.client("operator");
  await Promise.all([upload("debian", system), upload("private", "not for machines")]);
  const objects = fromFleetSpec(fleetIn(fleet));
  const { revision } = await ask<{ revision: string }>("POST", "/v1/objects/plan", { objects, fit: false });
  await ask("PUT", "/v1/objects", { objects, revision });
  const token = makeToken(h.clusterId, h.ca.certificate);
  await ask("POST", "/v1/image-tokens", { hash: token.hash });
  image = { addresses: h.nodes.map(({ address }) => address), token: token.text, signal: stopping.signal };
}, 120_000);
afterAll(async () => {
  stopping.abort();
  await h.dispose();
});

it("a bare box gets its plan and only its system, and its agent makes it active", async () => {
  const box: FakeBox = { facts: anInventory(1) };
  const read: unknown[] = [];
  const work: FakeBoot["work"] = async (step, _plan, client) => {
    for (const wanted of step === "write-system" ? [digest, `sha256:${hash("sha256", "not for machines")}`] : []) {
      const stream = await client.download(wanted, 7);
      read.push(isRefused(stream) ? stream.reason : (await buffer(stream)).toString() === system.slice(7));
    }
  };
  expect(await bootFakeInstaller(box, { ...image, work })).toMatchObject({ order: "boot-disk" });
  expect(read).toEqual([true, "forbidden"]);
  const agent = bootFakeSystem(box, image.addresses);
  const active = await until("worker-1", ({ phase }) => phase === "active").finally(() => agent.stop());
  expect(active).toMatchObject({
    name: "m-000001",
    node: "worker-1",
    systemDisk: "serial:SSD-1",
    waits: null,
    health: "healthy",
  });
  expect(await ask("GET", "/v1/nodes/worker-1")).toMatchObject({ agent: { class: "worker" }, duty: "on-duty" });

  expect(await bootFakeInstaller(box, image)).toMatchObject({ order: "boot-disk" });
  expect(await ask("GET", "/v1/machines?phase=active&class=worker")).toMatchObject({ machines: [{ name: "m-000001" }] });
  expect(await ask("GET", "/v1/machines?held=true")).toMatchObject({ machines: [] });
  expect(await ask("GET", "/v1/machines/worker-1/inventory?version=1")).toMatchObject({ source: "installer", against: null });
  expect(await ask("GET", "/v1/machines/worker-1/wipes?verb=release")).toMatchObject({
    wipes: [{ id: "serial:SSD-1", holdsData: true }],
  });
  expect(await ask("GET", "/v1/machines/worker-1/explain")).toMatchObject({
    rules: [{ name: "lab", verdict: "chosen" }],
    held: null,
  });
  expect((await operator.any("DELETE", "/v1/artifacts/debian")).status).toBe(409);
});

it("a waiting installer hears of its approval at once, and of a slot when another machine is done", async () => {
  await ask("PUT", "/v1/settings/machine_installs_max", { value: 1 });
  const first = Promise.withResolvers<void>();
  const other = anInventory(3);
  const began = performance.now();
  const boots = [
    bootFakeInstaller({ facts: anInventory(2) }, { ...image, work: () => first.promise }),
    bootFakeInstaller({ facts: { ...other, identity: { ...other.identity, serial: "OTHER" } } }, image),
  ];
  await until("m-000002", ({ phase }) => phase === "installing");
  await until("m-000003", ({ held }) => held);
  await ask("POST", "/v1/machines/m-000003/approve", { class: "worker", node: "odd" });
  expect((await shown("odd")).waits?.for).toBe("one of the 1 slots for installations");
  first.resolve();
  expect(await Promise.all(boots)).toMatchObject([{ order: "boot-disk" }, { order: "boot-disk" }]);
  expect(performance.now() - began, "no poll has run out").toBeLessThan(24_000);
});

it("an image of another cluster sends no secret, and a made-up token enrolls nothing", async () => {
  const foreign = await deriveCa("another secret", "test");
  const reasons = [foreign, h.ca].map(async ({ certificate }) => {
    const token = parseToken(makeToken(h.clusterId, certificate).text)!;
    const client = new InstallClient(image.addresses, token);
    return client
      .call("announce", { token: token.secret, identity: anInventory(9).identity, boot: "b" })
      .finally(() => client.close());
  });
  expect(await Promise.all(reasons)).toMatchObject([{ reason: "foreign" }, { reason: "forbidden" }]);
});

it.each([
  ["announce", "", "{}", 401],
  ["order", "0".repeat(64), "{}", 401],
  ["announce", "0".repeat(64), "not JSON", 400],
  ["announce", "0".repeat(64), `"${"x".repeat(160_000)}"`, 413],
])("a call without a known key, or with a bad body, is refused (%#)", async (call, key, body, status) => {
  const [host, port] = agentAddressOf(image.addresses[0] ?? "").split(":");
  const headers = { authorization: `Bearer ${key}`, "content-length": body.length };
  const options = {
    host,
    port,
    method: "POST",
    path: `/v1/install/${call}`,
    headers,
    ca: h.ca.certificate,
    ALPNProtocols: [sessionAlpn],
  };
  const answered = new Promise((resolve, reject) => {
    request(options, (response) => resolve(response.resume().statusCode))
      .on("error", reject)
      .write(body.slice(0, 100));
  });
  expect(await answered).toBe(status);
});

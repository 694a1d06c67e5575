/** The shipper on real files, against a server of OTLP on loopback. */
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { Message } from "@aether/core/internal/delivery/scaling/onnx/protobuf";
import type { LogSinkTarget } from "@aether/core/internal/monitoring/log-sink/events";
import { afterEach, beforeEach, expect, it } from "vitest";
import { AgentFolder, logSinkSecretsFile } from "../../folder.ts";
import { keepRemovedLog } from "../../workloads/logs/kept-logs.ts";
import { appendMarked, logName } from "../../workloads/runtime/log-format.ts";
import { Backlog } from "./backlog.ts";
import { formatSyslog } from "./formats.ts";
import { LogShipper } from "./shipper.ts";

/** An ExportLogsServiceResponse. */
const oneRejected = Buffer.from("0a020801", "hex");
const patiently = { timeout: 20_000 };
let dataDir: string;
let server: Server;
let shipper: LogShipper | undefined;
let taken: string[];
let refusals: number;
/** The status for a request. */
let answer: (lines: readonly string[], authorization: string | undefined) => number;
/** Null: no member answers. */
let token: string | null;
let now: number;

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), "aether-sink-"));
  taken = [];
  refusals = 0;
  now = 0;
  token = "Bearer swordfish\r\n";
  answer = (_lines, authorization) => (authorization === "Bearer swordfish" ? 200 : 401);
  server = createServer((request, response) => {
    void buffer(request).then((body) => {
      const records = new Message(gunzipSync(body)).messages(1).flatMap((logs) => logs.message(2).messages(2));
      const lines = records.map((record) => Buffer.concat(record.message(5).bytes(1)).toString());
      const status = answer(lines, request.headers.authorization);
      if (status === 200) taken.push(...lines);
      else refusals++;
      return response.writeHead(status).end(lines.includes("rejected") ? oneRejected : "");
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
});
afterEach(async () => {
  await shipper?.close();
  server.close();
  rmSync(dataDir, { recursive: true });
});

const fileOf = (workload: string): string => join(dataDir, "tasks", `${workload}.0.1`, logName);
const rotate = (workload: string): void => renameSync(fileOf(workload), `${fileOf(workload)}.1`);
function print(workload: string, text: string): void {
  mkdirSync(join(fileOf(workload), ".."), { recursive: true });
  appendMarked(fileOf(workload), Buffer.from(`${text}\n`), 1, Date.now());
}

const port = (): number => (server.address() as AddressInfo).port;
function sinksOf(created: number, revision = created, target?: LogSinkTarget) {
  const headers = [{ name: "authorization", value: "${secrets:log-sinks/token}" }];
  const otlp = { type: "otlp", url: `http://127.0.0.1:${port()}/v1/logs`, headers } as const;
  return new Map([["central", { spec: { target: target ?? otlp, maxLagMs: 200 }, created, revision }]]);
}

async function startAgent(sinks = sinksOf(1)): Promise<LogShipper> {
  await shipper?.close();
  const disk = { writeDurably: async (path: string, text: string) => writeFileSync(path, text), takeLock: expect.unreachable };
  const parts: ConstructorParameters<typeof LogShipper>[0] = {
    node: "n1",
    key: "key",
    folder: new AgentFolder(dataDir, disk),
    clock: { now: () => now, after: () => expect.unreachable() },
    log: { info: () => undefined, warn: () => undefined },
    tls: () => ({ certificate: "", key: "" }),
    fetchSecrets: async () => [token === null ? { fault: "no member", isOutage: true } : { value: btoa(token) }],
    onChange: () => undefined,
    pollMs: 20,
  };
  shipper = new LogShipper(parts, sinks);
  return shipper;
}

it("loses no line through an outage, a rotation, a removal, and a restart without members", async () => {
  print("web", "one");
  await startAgent();
  await expect.poll(() => taken, patiently).toEqual(["one"]);
  const usual = answer;
  answer = () => 503;
  print("web", "two");
  rotate("web");
  print("web", "three");
  await keepRemovedLog(dataDir, "web.0.1");
  await expect
    .poll(() => shipper?.reports, patiently)
    .toEqual([{ name: "central", created: 1, state: "lagging", fault: "it answers 503 Service Unavailable", hasGap: false }]);
  token = null;
  await startAgent();
  answer = usual;
  await expect.poll(() => taken, patiently).toEqual(["one", "two", "three"]);
  await expect.poll(() => shipper?.reports, patiently).toEqual([]);
  expect(readFileSync(join(dataDir, logSinkSecretsFile), "utf8")).not.toContain("swordfish");
});

it("goes on where it was for a changed sink, and begins anew for one that was added again", async () => {
  print("web", "one");
  const agent = await startAgent();
  await expect.poll(() => taken, patiently).toEqual(["one"]);
  await agent.check({ name: "central", revision: 1 });
  agent.follow(sinksOf(1, 2));
  await agent.check({ name: "central", revision: 2 });
  print("web", "two");
  const ofWeb = () => taken.filter((line) => !line.startsWith("aether:"));
  await expect.poll(ofWeb, patiently).toEqual(["one", "two"]);
  agent.follow(sinksOf(3));
  await expect.poll(ofWeb, patiently).toEqual(["one", "two", "one", "two"]);
});

it.each([
  ["rotated away", () => ["two", "three"].forEach((text) => (rotate("web"), print("web", text)))],
  ["expired", () => rmSync(fileOf("web"))],
  ["deleted with its instance", () => rmSync(join(fileOf("web"), ".."), { recursive: true })],
])("reports a gap when a waiting line is %s", async (_how, lose) => {
  answer = () => 503;
  print("web", "one");
  await startAgent();
  await expect.poll(() => refusals, patiently).toBeGreaterThan(0);
  lose();
  await expect.poll(() => shipper?.reports, patiently).toMatchObject([{ hasGap: true }]);
});

it("reports no gap when lines expire that the sink has", async () => {
  print("web", "one");
  await startAgent();
  await expect.poll(() => taken, patiently).toEqual(["one"]);
  await shipper?.check({ name: "central", revision: 1 });
  renameSync(fileOf("web"), join(dataDir, "expired"));
  print("web", "two");
  await expect.poll(() => taken, patiently).toContain("two");
  expect(shipper?.reports.filter(({ hasGap }) => hasGap)).toEqual([]);
});

it("gives up a batch that gets 400 only if the server takes other lines", async () => {
  answer = () => 400;
  print("web", "too old");
  await startAgent();
  await expect.poll(() => shipper?.reports, patiently).toMatchObject([{ state: "lagging", hasGap: false }]);
  answer = (lines) => (lines.includes("too old") ? 400 : 200);
  await expect.poll(() => shipper?.reports, patiently).toMatchObject([{ state: "current", hasGap: true }]);
  print("web", "next");
  await expect.poll(() => taken, patiently).toContain("next");
});

it("reports a gap when the server takes a batch and rejects a line of it", async () => {
  print("web", "rejected");
  await startAgent();
  await expect.poll(() => shipper?.reports, patiently).toMatchObject([{ state: "current", hasGap: true }]);
});

it("fetches a credential again when the server refuses it", async () => {
  token = "Bearer old";
  print("web", "one");
  await startAgent();
  await expect.poll(() => refusals, patiently).toBeGreaterThan(0);
  token = "Bearer swordfish";
  now += 30_000;
  await expect.poll(() => taken, patiently).toEqual(["one"]);
});

it("does not take an HTTP server for one of syslog", async () => {
  const agent = await startAgent(sinksOf(1, 1, { type: "plain-syslog", address: `127.0.0.1:${port()}` }));
  expect((await agent.check({ name: "central", revision: 1 })).fault).toContain("which no syslog server does");
});

it("a flood in one log holds up no other, and no batch grows with it", async () => {
  print("flood", Array.from({ length: 40_000 }, (_, at) => `line ${at}`.padEnd(40)).join("\n"));
  print("quiet", "hello");
  const backlog = new Backlog(dataDir, { created: 1, beganAtMs: 0, gapAtMs: null, positions: {} });
  const batches: string[][] = [];
  for (let batch = await backlog.nextBatch(); batch.length > 0; batch = await backlog.nextBatch()) {
    batches.push(batch.flatMap(({ lines }) => lines.map(({ text }) => text)));
    backlog.acknowledge(batch);
  }
  expect(batches.findIndex((lines) => lines.includes("hello"))).toBeLessThan(2);
  expect(Math.max(...batches.map(({ length }) => length))).toBeLessThan(8_000);
  expect([batches.flat().length, new Set(batches.flat()).size, backlog.waitingSinceMs]).toEqual([40_001, 40_001, null]);
});

it("very short lines make no batch that a server refuses for its size", async () => {
  print("blank", "\n".repeat(59_999));
  const backlog = new Backlog(dataDir, { created: 1, beganAtMs: 0, gapAtMs: null, positions: {} });
  const counts: number[] = [];
  for (let batch = await backlog.nextBatch(); batch.length > 0; batch = await backlog.nextBatch()) {
    counts.push(batch.flatMap(({ lines }) => lines).length);
    backlog.acknowledge(batch);
  }
  expect(Math.max(...counts)).toBeLessThan(8_000);
  expect([counts.reduce((sum, count) => sum + count), backlog.waitingSinceMs]).toEqual([60_000, null]);
});

it("splits a long line for syslog between characters", () => {
  const labels = { tenant: "bank", application: "shop", service: "web", release: 3, workload: "web-r3", instance: "web-r3.0" };
  const text = "€".repeat(5_000);
  const messages = formatSyslog("n1", [{ labels, lines: [{ atMs: 0, stream: "stderr", text }] }]);
  expect(messages[0]?.split("€")[0]).toBe(
    "<14>1 1970-01-01T00:00:00.000Z n1 web - stderr " +
      '[aether@32473 tenant="bank" application="shop" service="web" release="3" instance="web-r3.0" node="n1" part="1/3"] ',
  );
  expect(messages.map((message) => message.split("] ")[1]).join("")).toBe(text);
});

it("splits a batch that is too large, and gives up only a line that is too large by itself", async () => {
  answer = (lines) => (Buffer.byteLength(lines.join("")) > 20_000 ? 413 : 200);
  const lines = Array.from({ length: 200 }, (_, count) => `${count} ${"語".repeat(200)}`);
  print("web", lines.toSpliced(190, 0, "語".repeat(10_000)).join("\n"));
  await startAgent();
  await expect.poll(() => taken.filter((line) => !line.startsWith("aether:")), patiently).toEqual(lines);
  expect(shipper?.reports).toMatchObject([{ hasGap: true }]);
});

it("keeps the lines for a server that finds everything too large", async () => {
  answer = () => 413;
  print("web", "one\ntwo");
  await startAgent();
  await expect.poll(() => shipper?.reports, patiently).toMatchObject([{ fault: expect.stringContaining("413"), hasGap: false }]);
  answer = () => 200;
  await expect.poll(() => taken, patiently).toEqual(["one", "two"]);
});

it("measures a batch in bytes", async () => {
  print("web", `${"語".repeat(1_000)}\n`.repeat(1_000));
  const [portion] = await new Backlog(dataDir, { created: 1, beganAtMs: 0, gapAtMs: null, positions: {} }).nextBatch();
  expect(portion?.lines).toHaveLength(333);
});

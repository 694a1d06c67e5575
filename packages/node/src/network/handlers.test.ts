import type { ConnectAnswer, Refusal } from "@aether/core/internal/network/protocol/report";
import { protectionNotes } from "@aether/core/internal/monitoring/health/protection-notes";
import { networkConditions } from "@aether/core/internal/network/status/conditions";
import { listRefusals } from "@aether/core/internal/network/status/refusals";
import type { CheckRequest } from "@aether/core/internal/network/status/shapes";
import { formatRemedy } from "@aether/core/internal/network/status/wording";
import { describe, expect, it } from "vitest";
import type { Question } from "../cluster/agent-sessions/questions.ts";
import { Market } from "../workloads/scheduler/testing/market.ts";
import { readStatus, runCheck } from "./handlers.ts";
import { NetworkBench } from "./testing/network-bench.ts";

const sql = { name: "sql", protocol: "tcp", service: 5432 } as const;
const operator = { name: "root" };

/** `web` uses `db`, and `report` does not. `till` and `vault` belong to two tenants. */
async function openBench(): Promise<NetworkBench> {
  const market = new Market("a");
  for (const tenant of ["shop", "bank"]) market.must("SetTenant", tenant, { tenant: { quota: {}, vlan: null } });
  const bench = await new NetworkBench(market).start();
  await market.run("db", {}, { ports: [sql] });
  await market.run("web", {}, { uses: ["db"] });
  await market.run("report");
  await market.run("till", { tenant: "shop" });
  await market.run("vault", { tenant: "bank" }, { ports: [sql] });
  return bench;
}

const refusal = (caller: string, callee: string, changes: Partial<Refusal> = {}): Refusal => ({
  caller,
  callee,
  protocol: "tcp",
  port: 5432,
  reason: "not-used",
  wasAllowed: false,
  count: 1,
  ...changes,
});

describe("refusals", () => {
  const lines = ({ market }: NetworkBench, name = "root", filter = {}) =>
    listRefusals(market.world, { name }, filter).map(
      (shown) => `${shown.caller} > ${shown.callee} ${shown.count}, ${formatRemedy(shown)}`,
    );

  it("are summed by name, also where a node knew only the address, and have the missing line", async () => {
    const bench = await openBench();
    bench.report("a", { refusals: [refusal("report", "db"), refusal("report", bench.address("db")!.id, { count: 2 })] });
    expect(lines(bench)).toEqual(['report > db 3, in report: uses = ["db"]']);
    expect(lines(bench, "root", { workload: "db" })).toHaveLength(1);
    expect(lines(bench, "root", { workload: "web" })).toEqual([]);
  });

  it("go once the files allow them, or one side is gone", async () => {
    const bench = await openBench();
    const atOldNodePort = refusal("web", "db", { port: 20_017, wasAllowed: true });
    const undeclared = refusal("web", "db", { port: 22, reason: "port-not-declared" });
    bench.report("a", { refusals: [refusal("web", "db"), atOldNodePort, refusal("gone", "db"), undeclared] });
    expect(lines(bench)).toEqual(["web > db 1, declare the port in the callee's [[ports]]"]);
  });

  it("name no other tenant, and none of its workloads", async () => {
    const bench = await openBench();
    bench.report("a", { refusals: [refusal("till", "vault"), refusal("report", "db")] });
    expect(lines(bench)).toContain('till > vault 1, in vault: shared_with = ["shop"]');
    expect(lines(bench, "ann@shop")).toEqual(["till > another tenant 1, the other tenant must share the service"]);
    expect(lines(bench, "bob@bank")).toEqual(["another tenant > vault 1, the other tenant must share the service"]);
    expect(lines(bench, "ann@shop", { workload: "vault" })).toEqual([]);
  });
});

describe("a check", () => {
  async function check(bench: NetworkBench, request: CheckRequest, answer: Partial<ConnectAnswer> = {}, reader = operator) {
    const body = { outcome: "connected", tookMs: 1, isFromNode: false, ...answer };
    const result = await runCheck(bench.market.world, () => Promise.resolve([{ name: "a", body }]), reader, request);
    if ("rejected" in result) return JSON.stringify(result);
    const { step, verdict, hint = "" } = result.steps.at(-1)!;
    expect(result.isReached).toBe(step === "connect" && verdict === "passed");
    return `${step} ${verdict} ${hint}`.trim();
  }
  const way = { from: "web", to: "db" };

  it("ends with a connection that the caller's node makes", async () => {
    const bench = await openBench();
    const asked: Question[] = [];
    const ask = (question: Question) => Promise.resolve(asked.push(question)).then(() => []);
    expect(await runCheck(bench.market.world, ask, operator, way)).toMatchObject({ port: 5432, isReached: false });
    const body = { from: { placement: bench.placement("web").id }, address: bench.address("db")?.id };
    expect(asked).toMatchObject([{ names: ["a"], topic: "network-connect", body }]);
    expect(await check(bench, way)).toBe("connect passed");
    expect(await check(bench, way, { outcome: "refused" })).toMatch(/^connect failed its program must listen/);
    expect(await check(bench, { from: "db", to: "db.0", port: 22 }, { outcome: "refused", isFromNode: true })).toBe(
      "connect unknown",
    );
  });

  it("stops at the first step that fails", async () => {
    const bench = await openBench();
    expect(await check(bench, { from: "report", to: "db" })).toBe('files failed in report: uses = ["db"]');
    expect(await check(bench, { ...way, port: 22 })).toMatch(/^files failed declare the port/);
    bench.report("a", { fault: "nft has failed" });
    expect(await check(bench, way)).toMatch(/^views failed/);
  });

  it("names a path that the other end reports as broken", async () => {
    const bench = await new NetworkBench(new Market("a", "b")).start();
    await bench.market.run("db", { type: "daemon" }, { ports: [sql], uses: ["db"] });
    const across = { from: "db.a", to: "db.b" };
    expect(await check(bench, across)).toBe("connect passed");
    bench.report("b", { brokenPaths: [{ peer: "a", cause: "silent" }] });
    expect(await check(bench, across)).toMatch(/^path failed/);
  });

  it("knows nothing of other tenants' workloads", async () => {
    const bench = await openBench();
    const ann = { name: "ann@shop" };
    expect(await check(bench, { from: "till", to: "vault" }, {}, ann)).toContain("there is no workload vault");
    expect(await check(bench, { from: "web", to: "till", port: 80 }, {}, ann)).toContain("there is no workload web");
    expect(await check(bench, { from: "entrance", to: "db" }, {}, ann)).toContain("there is no workload db");
  });
});

it("the status has the peers of the nodes that answer", async () => {
  const { market } = await new NetworkBench(new Market("a", "b")).start();
  const peer = { peer: "b", via: null, endpoint: null, handshakeAgeMs: 5, roundTripMs: 1, sentBytes: 0, receivedBytes: 0 };
  const ask = () => Promise.resolve([{ name: "a", body: [peer] }]);
  expect(await readStatus(market.world, ask, operator)).toMatchObject({
    mode: "enforcing",
    addresses: { freeBlocks: 16_381 },
    nodes: [{ peers: [peer] }, { name: "b", state: "ready", peers: null }],
  });
  expect(await readStatus(market.world, ask, operator, "c")).toHaveProperty("rejected");
});

it("the conditions name what is wrong, and hold only while the network is on", async () => {
  const bench = await new NetworkBench(new Market("a", "b")).start({ mode: "enforcing", range: "10.112.0.0/22" });
  const findings = () =>
    networkConditions.flatMap(({ check }) =>
      ["a", "home"].flatMap((id) => check(bench.node(id) ?? bench.node("b")!, id, bench.market.world, 0) ?? []),
    );
  expect(findings()).toEqual([]);
  bench.report("a", { engine: "wireguard-go", fault: "nft has failed", brokenPaths: [{ peer: "b", cause: "silent" }] });
  expect(findings()).toMatchObject([
    { summary: "a does not reach b at UDP port 7401" },
    { summary: "a cannot change its private network: nft has failed" },
  ]);
  // A slow node is no fault, and offers nothing to do. `aether network status` shows it.
  expect(protectionNotes(bench.market.world).join()).not.toContain("wireguard-go");
  expect(bench.configure({ mode: "off" })).toBe("accepted");
  expect(findings()).toEqual([]);
});

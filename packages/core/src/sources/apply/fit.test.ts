import { beforeEach, expect, it } from "vitest";
import { ArtifactTagged } from "../../workloads/artifact/events.ts";
import { bidVersion } from "../../workloads/bid/protocol.ts";
import { PlacementMade } from "../../workloads/placement/events.ts";
import { computeReservation } from "../../workloads/capacity/ledger.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { ApplyBench, blueprintText, workloadText, type Options } from "../testing/apply-bench.ts";
import type { Texts } from "../testing/files.ts";
import { estimateFit, listBidders, listDemands } from "./fit.ts";

const supply = (total: number) => ({ total, outside: 0 });
/** 9 GiB of memory are left beside the host's reserve. */
const offer = {
  cpuMillis: supply(8_000),
  memoryBytes: supply(10 * 2 ** 30),
  diskBytes: supply(2 ** 40),
  thermalMargin: 50,
  wear: 0,
};

let bench: ApplyBench;
beforeEach(() => {
  bench = new ApplyBench();
  for (const node of ["a1", "a2"]) bench.contact(node, "reachable");
});

/** "NAME PLACED/INSTANCES REASONS" of those that would wait. */
function waiting(texts: Texts, lacks: Record<string, string> = {}, options?: Options): readonly string[] {
  const { after, plan } = bench.planned(texts, options);
  expect(plan.faults).toEqual([]);
  const demands = listDemands(after, plan.changes);
  const { names, needs } = listBidders(after, demands);
  const lacking = Object.fromEntries(Object.entries(lacks).filter(([need]) => needs.includes(need)));
  const answers = Object.fromEntries(names.map((name) => [name, { v: bidVersion, offer, bids: [], lacks: lacking }]));
  return estimateFit(after, demands, answers).waiting.map(
    ({ name, placed, instances, reasons }) => `${name} ${placed}/${instances} ${reasons.join()}`,
  );
}

it("lets each instance take room from the next, across files", () => {
  const web = workloadText('memory = "4GiB"\nreplicas = 3');
  expect(waiting({ "web.toml": web })).toEqual([]);
  expect(waiting({ "web.toml": web, "shop.toml": blueprintText("shop", 'memory = "4GiB"\ninstances = 2') })).toEqual([
    "shop 1/2 memory: 2 nodes short by 3 GiB",
  ]);
});

it("counts the secrets that come with the objects as set, and writes none", () => {
  const texts = { "a.toml": workloadText('environment = { A = "${secrets:db/password}" }') };
  const lacks = { "secret:db/password": "no such file" };
  expect(waiting(texts, lacks, { secrets: ["db/other"] })).toEqual([expect.stringMatching(/^a 0\/1 secret/)]);
  expect(waiting(texts, lacks, { secrets: ["db/password"] })).toEqual([]);
  expect(bench.planned(texts, { secrets: ["db/password"] }).events).toEqual(bench.planned(texts).events);
});

it("takes a node that is still checking a need for a late one, unless it lacks another", () => {
  const texts = { "a.toml": workloadText('environment = { A = "${secrets:a}", B = "${secrets:b}" }') };
  const lacks = { "secret:a": "the node is still checking it" };
  expect(waiting(texts, lacks)).toEqual([expect.stringMatching(/^a 0\/1 late: 2 nodes did not answer in time .a1: .* secret:a/)]);
  expect(waiting(texts, { ...lacks, "secret:b": "no such file" })).toEqual([
    expect.stringMatching(/^a 0\/1 secret.*no such file/),
  ]);
});

it("knows constraints, programs, ports, spreads and quotas", () => {
  expect(waiting({ "a.toml": workloadText('pool = "gpu"') })).toEqual(["a 0/1 pool: 2 nodes are in other pools"]);
  expect(waiting({ "a.toml": workloadText() }, { "program:sleep": "no sleep" })).toEqual([
    expect.stringMatching(/^a 0\/1 program.*no sleep/),
  ]);
  expect(waiting({ "a.toml": workloadText("replicas = 3\nports = [{ host = 9000 }]") })).toEqual([
    expect.stringMatching(/^a 2\/3 port/),
  ]);
  expect(waiting({ "a.toml": workloadText("replicas = 3\nspread_strict = true") })).toEqual([
    expect.stringMatching(/^a 2\/3 spread/),
  ]);
  expect(waiting({ "a.toml": workloadText('replicas = 3\ntenant = "t"'), "t.toml": "[tenants.t]\ninstances = 2" })).toEqual([
    "a 2/3 instances-quota: tenant t would hold 3 of 2",
  ]);
});

it("counts each instance's copy of its assets against the tenant's disk", () => {
  const file = 'image = "app:1"\nkind = "container"\ntenant = "t"\nreplicas = 3\nassets = [{ source = "site:1", path = "/www" }]';
  const tag = { name: "site", version: "1", file: "site", temporary: false, uploaded: 1, by: "operator:ops", bytes: 2 ** 30 };
  bench.apply([ArtifactTagged.of(`sha256:${"3".repeat(64)}`, tag)]);
  const texts = { "a.toml": file, "t.toml": '[tenants.t]\ndisk = "2560MiB"' };
  expect(waiting(texts)).toEqual([expect.stringMatching(/^a 2\/3 disk-quota/)]);
});

it("gives a changed workload the room and the port that it holds", () => {
  const text = (memory: string) => ({
    "db.toml": workloadText(`memory = "${memory}"\nports = [{ host = 9000 }]\nconstraints.nodes = ["a1"]`),
  });
  bench.applyFiles(text("6GiB"));
  const reservation = computeReservation(bench.world.get(workloads, "db")!.row.spec.template);
  const made = {
    incarnation: bench.agent("a1").incarnation,
    n: 0,
    serial: 1,
    revision: 1,
    run: 1,
    workloadType: "service",
  } as const;
  bench.apply([PlacementMade.of("db.0.00000001", { ...made, node: "a1", reservation, ports: ["9000/tcp"] })]);
  expect(waiting(text("8GiB"), { "port:9000/tcp": "in use" })).toEqual([]);
  expect(waiting(text("10GiB"))).toEqual([expect.stringContaining("memory: 1 node short by 1 GiB")]);
});

it.each([
  [["a1", "a2"], "the backups of db will fail on every node (a1: no restic)"],
  [["a2"], "1 of 2 nodes cannot back db up, and get no new instance of it (a2: no restic)"],
])("warns of nodes without restic, and lets nothing wait: %s", (lacking, warning) => {
  const tables =
    '[[volumes]]\nname = "data"\npath = "data"\nsize = "1GiB"\n[backup]\nrepository = "/backups"\npassword = "${secrets:restic}"';
  const { after, plan } = bench.planned({ "db.toml": workloadText(tables) });
  const demands = listDemands(after, plan.changes);
  const { names, needs } = listBidders(after, demands);
  expect(needs).toContain("program:restic");
  const answerOf = (name: string) => ({
    v: bidVersion,
    offer,
    bids: [],
    lacks: lacking.includes(name) ? { "program:restic": "no restic" } : {},
  });
  const answers = Object.fromEntries(names.map((name) => [name, answerOf(name)]));
  expect(estimateFit(after, demands, answers)).toMatchObject({ waiting: [], warnings: [warning] });
});

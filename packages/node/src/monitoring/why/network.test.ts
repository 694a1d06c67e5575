/** `aether why` for the tunnels of the private network. */
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { NodeAdmitted, NodeExpected, NodeJoined, NodeReturned, NodeSuspected } from "@aether/core/internal/cluster/member/events";
import { hasFault } from "@aether/core/internal/scheduling/workload/instance-faults";
import { withFailingServices } from "@aether/core/internal/monitoring/health/failing-services";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { AlertRuleSet } from "@aether/core/internal/monitoring/alert-rule/events";
import { samples as alertSamples } from "@aether/core/internal/monitoring/alert/testing/samples";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { NetworkNodeAdded, NetworkNodeReported } from "@aether/core/internal/network/node/events";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { registry } from "@aether/core/internal/registry";
import { describe, expect, it, vi } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { VisitedSite } from "./testing/visited-site.ts";
import { exited, unready, WhySite } from "./testing/why-site.ts";

/** The node reports that these peers, and no others, are silent. Returns the entry's index. */
function reportSilent(site: WhySite, node: string, ...peers: readonly string[]): number {
  const state = {
    state: "ready",
    engine: "kernel",
    keys: { direct: `${"A".repeat(43)}=`, relayed: `${"E".repeat(43)}=` },
    rotated: 0,
    endpoints: ["192.0.2.7:7401"],
    isBehindNat: false,
    blocks: [],
    brokenPaths: peers.map((peer) => ({ peer, cause: "silent" as const })),
    refusals: [],
  } as const;
  const stamp = { epoch: { generation: 1, index: site.world.index }, boot: "boot", sequence: 1 };
  site.apply([NetworkNodeReported.of(node, { stamp, state })]);
  return site.world.index;
}

function turnNetworkOn(site: WhySite): void {
  site.apply([ClusterConfigured.of("home", { configuration: { network: { mode: "counting" } } })]);
  for (const [at, node] of ["a1", "a2", "edge"].entries()) {
    site.apply([NetworkNodeAdded.of(node, { incarnation: 1, block: `10.112.${at}.0`, generation: 1 })]);
    reportSilent(site, node);
  }
}

function askHealth({ world, clock }: WhySite) {
  return withFailingServices(
    world,
    evaluateHealth(world, 1),
    { now: clock.now(), version: 0, countsOf: () => [] },
    operator,
    registry.nouns,
  );
}

const listRules = (site: WhySite): readonly string[] => askHealth(site).reasons.map(({ rule }) => rule);

/** All instances end long after their release, and are ready again. Without `code` nobody has seen how they ended. */
async function restartAll(site: WhySite, restarts: number, code: number | null, restartsInRow?: number): Promise<void> {
  const ending = { restarts, exit: { code, signal: null, oom: false }, ...(restartsInRow !== undefined && { restartsInRow }) };
  await site.pass(120_000);
  site.reportOf = () => ({ ...ending, phase: "restarting" });
  await site.pass();
  site.reportOf = () => ending;
  await site.pass();
}

/** An instance on each of a1 and a2, behind the entrance on edge. */
async function servingOnTwoNodes(): Promise<WhySite> {
  const site = new WhySite();
  await site.deploy(serviceText(1, 'constraints = { nodes = ["a1", "a2"] }'));
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  turnNetworkOn(site);
  return site;
}

describe("health, before any alert,", () => {
  it("warns of a broken tunnel for as long as why names it", async () => {
    const site = await servingOnTwoNodes();
    expect(askHealth(site).status).toBe("healthy");
    reportSilent(site, "edge", "a1");
    expect(askHealth(site)).toMatchObject({ status: "warning", headline: "edge does not reach a1 at UDP port 7401" });
    reportSilent(site, "edge");
    expect(askHealth(site).status).toBe("healthy");
  });

  it("does not blame the tunnel to a node that is silent itself", async () => {
    const site = await servingOnTwoNodes();
    await site.contact("a1", "suspected");
    reportSilent(site, "edge", "a1");
    expect(askHealth(site).reasons.map(({ rule }) => rule)).not.toContain("network-path-broken");
  });

  it.each([
    ["edge", "a1"],
    ["a1", "edge"],
  ])("gives the tunnel from %s to %s a minute after a1 has returned", async (node, peer) => {
    const site = await servingOnTwoNodes();
    await site.contact("a1", "suspected");
    await site.contact("a1", "reachable");
    reportSilent(site, node, peer);
    expect(listRules(site)).not.toContain("network-path-broken");
    await site.pass(61_000);
    expect(listRules(site)).toContain("network-path-broken");
  });

  it("does not blame the tunnel to a member that is silent or has just returned, whatever its agent's contact", async () => {
    const site = await servingOnTwoNodes();
    site.apply([NodeExpected.of("n3", { member: 3 }), NodeJoined.of("n3", { member: 3, address: "192.0.2.13:7400" })]);
    site.apply([NodeAdmitted.of("n3", { member: 3 })]);
    site.apply([NetworkNodeAdded.of("n3", { incarnation: 1, block: "10.112.9.0", generation: 1 }), NodeSuspected.of("n3", {})]);
    reportSilent(site, "edge", "n3");
    await site.pass(61_000);
    expect(listRules(site)).not.toContain("network-path-broken");
    site.apply([NodeReturned.of("n3", {})]);
    expect(listRules(site)).not.toContain("network-path-broken");
    await site.pass(61_000);
    expect(listRules(site)).toContain("network-path-broken");
  });

  it.each([
    ["has crashed once", 1, 1],
    ["has ended with its machine", 1, null],
    ["has ended with its machine again", 5, null],
  ])("says nothing of a ready instance that %s", async (_, restarts, code) => {
    const site = await servingOnTwoNodes();
    await restartAll(site, restarts, code);
    expect(askHealth(site).reasons).toEqual([]);
  });

  it.each([
    ["has crashed for the second time, long after the first", 2, 1],
    ["was restarted without a crash, long after many", 5, 0],
  ])("says nothing of a ready instance that %s", async (_, restarts, restartsInRow) => {
    const site = await servingOnTwoNodes();
    await restartAll(site, restarts, 1, restartsInRow);
    expect(askHealth(site).reasons).toEqual([]);
  });

  it.each([
    [null, false],
    [1, true],
  ])("warns of a start after the exit code %s, and takes it for a fault only if that was a crash", async (code, isFault) => {
    const site = await servingOnTwoNodes();
    await site.pass(120_000);
    site.reportOf = () => ({ phase: "starting", restarts: 1, exit: { code, signal: null, oom: false } });
    await site.pass();
    expect(listRules(site)).toEqual(["service-down"]);
    expect(hasFault(site.world, "web")).toBe(isFault);
  });

  it.each([2, undefined])("names instances that crash in a row (%s) in full, and does not call them down", async (inRow) => {
    const site = await servingOnTwoNodes();
    await restartAll(site, 3, 1, inRow);
    expect(askHealth(site).headline).toMatch(/^workload shop\/web\S* does not stay up: shop\/web\S* keeps failing$/);
  });

  it("reads all broken tunnels once, and counts all nodes that report one", async () => {
    const site = await servingOnTwoNodes();
    for (let at = 10; at < 210; at++) {
      site.apply([NetworkNodeAdded.of(`b${at}`, { incarnation: 1, block: `10.112.${at}.0`, generation: 1 })]);
      reportSilent(site, `b${at}`, at % 2 === 0 ? "a1" : "a2");
    }
    const by = vi.spyOn(site.world, "by");
    expect(askHealth(site).reasons[0]?.summary).toMatch(/likewise b\d+, b\d+, b\d+ and 196 more$/);
    expect(by.mock.calls.filter(([, , key]) => key === "fault").length).toBeLessThan(5);
  });

  it("leaves out a rule that is off", async () => {
    const site = await servingOnTwoNodes();
    site.apply([AlertRuleSet.of("network-path-broken", { settings: { enabled: false } })]);
    reportSilent(site, "edge", "a1");
    expect(askHealth(site).status).toBe("healthy");
  });

  it("warns of an entrance that has failed", async () => {
    const site = await servingOnTwoNodes();
    site.receipt("edge", "ReportEntrance", "edge", { phase: "failed", proxy: "builtin", host: "192.0.2.1", message: "no port" });
    expect((await site.ask("shop")).certainty).toBe("proven");
    expect(askHealth(site).headline).toContain("the entrance on edge does not serve");
  });

  it("warns of an instance that crashes beside one that serves", async () => {
    const site = await servingOnTwoNodes();
    await site.pass(120_000);
    site.reportOf = ({ row }) => (row.slot === "0" ? exited(1, 3) : {});
    await site.pass();
    expect((await site.ask("shop")).cause).not.toBe("none");
    expect(askHealth(site).reasons.map(({ rule }) => rule)).toEqual(["workload-failing"]);
  });
});

describe("one fault is stated once", () => {
  const cutOff = "edge has no working tunnel to a1, a2: nothing gets through at UDP port 7401";

  /** web on edge uses db on a1 and cache on a2, and its visitors get errors. */
  async function failingWith(reports: Readonly<Record<string, readonly string[]>>): Promise<VisitedSite> {
    const site = new VisitedSite();
    site.box("edge").lacks = {};
    const needed = (name: string, node: string): string =>
      `[[services]]\nname = "${name}"\ncommand = ["run"]\ncpu = 0.1\nports = [{ name = "tcp", protocol = "tcp" }]\n` +
      `constraints = { nodes = ["${node}"] }\n`;
    const web = serviceText(1, 'uses = ["db", "cache"]\nconstraints = { nodes = ["edge"] }');
    await site.deploy(web + needed("db", "a1") + needed("cache", "a2"));
    site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
    turnNetworkOn(site);
    await site.pass(120_000);
    await site.visit(1, 200);
    await site.pass(20_000);
    for (const [node, peers] of Object.entries(reports)) reportSilent(site, node, ...peers);
    await site.visitMixed(3, 2);
    return site;
  }
  const ofAllEnds = { a2: ["edge"], a1: ["edge"], edge: ["a2"] };

  it.each(["shop", "web.example.com", "edge"])("by why %s, however many nodes report it", async (subject) => {
    const { chain, coincidences, others, note } = await (await failingWith(ofAllEnds)).ask(subject);
    const lines = [...[...chain, ...coincidences, ...others].map(({ text }) => text), note ?? ""];
    expect(lines.filter((line) => line.includes("UDP port"))).toEqual([expect.stringContaining(cutOff)]);
    expect(lines).toEqual([...new Set(lines)]);
  });

  it("by why, if both ends of one tunnel report it", async () => {
    const site = await failingWith({ a1: ["edge"], edge: ["a1"] });
    const [one] = (await site.ask("a1")).chain;
    const [other] = (await site.ask("edge")).chain;
    expect(one).toMatchObject({ thing: other?.thing, index: other?.index });
  });

  it("by why, if one symptom has two causes", async () => {
    const site = await failingWith({ a2: ["a1", "edge"], a1: ["edge"] });
    const { chain, others } = await site.ask("web.example.com");
    expect(others.map(({ text }) => text)).not.toContain(chain[0]?.text);
  });

  it("by health, if all broken tunnels end at one node", async () => {
    const { reasons } = askHealth(await failingWith(ofAllEnds));
    expect(reasons.filter(({ rule }) => rule === "network-path-broken").map(({ summary }) => summary)).toEqual([cutOff]);
  });
});

describe("a broken tunnel", () => {
  async function justReturned(): Promise<WhySite> {
    const site = await servingOnTwoNodes();
    await site.contact("a1", "suspected");
    await site.contact("a1", "reachable");
    reportSilent(site, "edge", "a1");
    reportSilent(site, "a1", "edge");
    return site;
  }

  it.each(["shop", "a1", "edge"])("to a node that has just returned is not blamed by why %s for a minute", async (subject) => {
    const site = await justReturned();
    expect((await site.ask(subject)).next ?? "").not.toContain("firewall");
    await site.pass(61_000);
    expect((await site.ask(subject)).next).toContain("firewall");
  });

  it("is blamed while its alert fires, also if an end seems to have just returned", async () => {
    const site = await justReturned();
    const raised = alertSamples.find(({ type }) => type === "AlertRaised")!;
    site.apply([{ ...raised, id: "network-path-broken:edge" }]);
    expect((await site.ask("edge")).next).toContain("firewall");
  });

  it("to one of two instances does not make the route unreachable", async () => {
    const site = await servingOnTwoNodes();
    reportSilent(site, "edge", "a1");
    expect(await site.chain("shop")).toMatch(
      /^web\.example\.com\/ may fail: the entrance on edge does not reach shop\/web on a1\n/,
    );
  });

  it("points at the node that all broken tunnels have in common", async () => {
    const site = await servingOnTwoNodes();
    reportSilent(site, "edge", "a1");
    reportSilent(site, "a2", "a1");
    const { chain, next } = await site.ask("shop");
    expect(chain.at(-1)?.text).toBe("a1 has no working tunnel to a2, edge: nothing gets through at UDP port 7401");
    expect(next).toBe("check the firewall and the network of a1; see: aether network status --node a1");
    expect(askHealth(site).reasons[0]?.next.command).toBe("aether network status --node a1");
  });

  it("between the entrance and an instance is named from its first report until it works again", async () => {
    const site = new WhySite();
    await site.deploy(serviceText(1, 'constraints = { nodes = ["a1"] }'));
    turnNetworkOn(site);
    reportSilent(site, "edge", "a2");
    expect((await site.ask("web.example.com")).cause).toBe("none");
    const onset = reportSilent(site, "edge", "a2", "a1");
    reportSilent(site, "edge", "a1");
    expect(await site.chain("web.example.com")).toBe(`web.example.com/ cannot be reached
because the tunnel between edge and a1 is broken: edge does not reach a1 at UDP port 7401
(fault)`);
    const { chain, next } = await site.ask("web.example.com");
    expect([chain[1]?.index, next]).toEqual([onset, expect.stringMatching(/firewalls.*aether network status --node edge$/)]);
    reportSilent(site, "edge");
    expect((await site.ask("web.example.com")).cause).toBe("none");
  });

  it("to a service that is used is named, also if only the far end reports it", async () => {
    const site = new WhySite();
    const on = (node: string) => ({ constraints: { ...specOf().constraints, nodes: [node] } });
    await site.run("db", on("a2"));
    await site.run("web", on("a1"), { uses: ["db"] });
    await site.pass(120_000);
    turnNetworkOn(site);
    reportSilent(site, "a2", "a1");
    await site.fail("web", unready("no answer"));
    expect(await site.chain("web")).toContain(
      "because from a1 it does not reach db, which it uses\nbecause the tunnel between a2 and a1 is broken",
    );
  });
});

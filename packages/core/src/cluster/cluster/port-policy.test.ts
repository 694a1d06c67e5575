/** `[network]` from the cluster file to the rules and to `aether health`. */
import { expect, it } from "vitest";
import { findAdminSourcesObstacle } from "../../config/admin-sources.ts";
import { parseClusterFile, redactConfiguration } from "../../config/cluster-file.ts";
import { withDefaultKeys } from "../../config/default-keys.ts";
import { protectionNotes } from "../../monitoring/health/protection-notes.ts";
import { clusterId, firstMembers, memberOf, RulesBench } from "../../testing/rules-bench.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { AgentJoined, AgentReported } from "../agent/events.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { FeatureLevelRaised } from "./events.ts";
import { arePortsPrivate, networkSettingsOf, portPolicyView } from "./port-policy.ts";
import { theCluster } from "./state.ts";

const sources = { env: {}, readSecret: () => undefined };
const oldFile = '[cluster]\nname = "home"\nsize = 1\n[cloud]\nprovider = "hosts"\n[[hosts]]\naddress = "192.0.2.11"\n';
const closedFile = `${oldFile}[network]\nprivate_ports = true\n`;

function stored(text: string): unknown {
  const parsed = parseClusterFile(text, sources);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return JSON.parse(JSON.stringify(redactConfiguration(parsed.ok)));
}

/** Without `complete`, as a release before 0.9.0 has made it. */
function clusterOf(text: string, complete = (file: unknown) => file): RulesBench {
  const bench = new RulesBench();
  const first = { clusterId, size: 1, provider: "hosts", configuration: complete(stored(text)), members: firstMembers(1) };
  bench.try({ type: "InitialiseCluster", id: "home", ...first });
  bench.try({ type: "AdmitNode", id: "n1", member: 1 }, memberOf("n1"));
  bench.try({ type: "MarkClusterReady", id: "home" });
  bench.try({ type: "DeclareWorkload", id: "db", spec: specOf() });
  return bench;
}

function applyFile(bench: RulesBench, text: string) {
  const replaces = theCluster(bench.world)?.row.configurationIndex ?? 0;
  return bench.try({ type: "ConfigureCluster", id: "home", configuration: stored(text), replaces });
}

function joinOldAgent(bench: RulesBench): void {
  const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: 1 };
  const state = { version: "0.6.0", level: 6, running: 0, strays: [], refused: [], obeys: null };
  const joined = { key: "a".repeat(64), token: "0123456789ab", profile: defaultProfile, address: "192.0.2.12" };
  bench.world.apply([AgentJoined.of("old", joined), AgentReported.of("old", { stamp, state })]);
}

it("a new cluster from a short file enforces the private network, and health has nothing to say", () => {
  const bench = clusterOf(oldFile, withDefaultKeys);
  expect(arePortsPrivate(bench.world)).toBe(true);
  expect([networkSettingsOf(bench.world)?.mode, protectionNotes(bench.world)]).toEqual(["enforcing", []]);
});

it("an older cluster stays open, and health names one command for all that its operator has not declined", () => {
  const bench = clusterOf(oldFile);
  expect(applyFile(bench, oldFile)).not.toHaveProperty("reason");
  expect([arePortsPrivate(bench.world), networkSettingsOf(bench.world)]).toEqual([false, undefined]);
  expect(protectionNotes(bench.world)).toEqual([expect.stringMatching(/OPEN.*not encrypted.*disk.*: aether cluster protect$/)]);
  applyFile(bench, `${oldFile}[network]\nmode = "off"\nprivate_ports = false\n`);
  expect(protectionNotes(bench.world)).toEqual([expect.stringMatching(/^a volume can fill/)]);
  applyFile(bench, `${oldFile}[volumes]\nprotect_disk = false\n`);
  expect(protectionNotes(bench.world)).toEqual([]);
});

it("health reminds a cluster that only counts to enforce", () => {
  const bench = clusterOf(`${oldFile}[network]\nmode = "counting"\n`, withDefaultKeys);
  expect(protectionNotes(bench.world)).toEqual([expect.stringMatching(/aether network enforce$/)]);
});

it("a file without the keys, as an older command sends it, turns no protection off", () => {
  const bench = clusterOf(oldFile, withDefaultKeys);
  expect(applyFile(bench, `${oldFile}[history]\nkeep = 500\n`)).not.toHaveProperty("reason");
  expect(theCluster(bench.world)?.row.configuration).toMatchObject({
    network: { mode: "enforcing", private_ports: true },
    volumes: { protect_disk: true },
  });
});

it("ports are not closed while an agent is too old for that", () => {
  const bench = clusterOf(oldFile);
  joinOldAgent(bench);
  expect(applyFile(bench, closedFile)).toMatchObject({ reason: "conflict", message: expect.stringContaining("old") });
});

it("allow_from takes only addresses and subnets", () => {
  const parse = (source: string) => parseClusterFile(`${closedFile}allow_from = ["${source}"]\n`, sources);
  expect(["10.0.0.7", "2001:db8::/32"].map(parse)).toMatchObject([{ ok: {} }, { ok: {} }]);
  expect(parse("monitoring.example")).toMatchObject({ errors: [{ key: "network.allow_from" }] });
});

it("a cluster that an older bundle has made with an enforcing network begins by counting when it is upgraded", () => {
  const bench = clusterOf(`${oldFile}[network]\nmode = "enforcing"\n`);
  expect(networkSettingsOf(bench.world)?.mode).toBe("enforcing");
  bench.world.apply([FeatureLevelRaised.of("home", { from: 7, level: 6 })]);
  bench.world.apply([FeatureLevelRaised.of("home", { from: 6, level: 7 })]);
  expect(networkSettingsOf(bench.world)?.mode).toBe("counting");
});

it.each(["10.112.0.1/12", "10.0.0.0/7", "10.112.0.0/23", "127.0.0.0/12", "240.0.0.0/12", "fd00::/16"])(
  "%s is no range",
  (range) => {
    expect(() => stored(`${oldFile}[network]\nrange = "${range}"\n`)).toThrow("an IPv4 subnet from /8 to /22");
  },
);

const withAgents = `${oldFile}[members]\nagents = true\n`;

it("admin_from reaches the agents of hosts, outlasts a file without it, and is lifted only by name", () => {
  const bench = clusterOf(oldFile, withDefaultKeys);
  const sshFrom = () => portPolicyView.render(theCluster(bench.world)!.row, 9, bench.world)?.sshFrom;
  applyFile(bench, `${withAgents}[network]\nadmin_from = ["203.0.113.7"]\n`);
  applyFile(bench, `${withAgents}[history]\nkeep = 20000\n`);
  expect(sshFrom()).toEqual(["203.0.113.7"]);
  applyFile(bench, `${withAgents}[network]\nadmin_from = ["0.0.0.0/0", "::/0"]\n`);
  expect(sshFrom()).toBeUndefined();
  expect(parseClusterFile(`${withAgents}[network]\nadmin_from = []\n`, sources)).toMatchObject({
    errors: [{ key: "network.admin_from" }],
  });
});

it("admin_from is refused where ssh would stay open", () => {
  const limit = '[network]\nadmin_from = ["203.0.113.7"]\n';
  const bench = clusterOf(oldFile, withDefaultKeys);
  expect(JSON.stringify(applyFile(bench, oldFile + limit))).toContain("needs the members' agents");
  joinOldAgent(bench);
  expect(JSON.stringify(applyFile(bench, withAgents + limit))).toContain("node old is older than 0.9.0");
  const inCloud = `[cluster]\nname = "home"\n${limit}[cloud]\nprovider = "aws"\nregion = "eu-west-1"\ninstance_type = "t3.small"\n`;
  const isRefused = (more: string, isNew = true) => findAdminSourcesObstacle(stored(inCloud + more), isNew) !== null;
  expect([isRefused(""), isRefused("", false)]).toEqual([false, true]);
  expect([isRefused("create_firewall = false"), isRefused('[aws]\nsecurity_groups = ["sg-0123456789abcdef0"]')]).toEqual([
    true,
    true,
  ]);
});

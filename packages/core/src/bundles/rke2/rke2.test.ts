import { hash } from "node:crypto";
import { expect, it } from "vitest";
import { AgentJoined, AgentLabelled, AgentRevoked } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { SignersSet } from "../../identity/signature/events.ts";
import { samples as signerSamples } from "../../identity/signature/testing/samples.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { secretGrants } from "../../registry.ts";
import { memberOf, readyCluster } from "../../testing/rules-bench.ts";
import { SecretSet } from "../../workloads/secret/events.ts";
import { samples as secretSamples } from "../../workloads/secret/testing/samples.ts";
import { RoleBundlePushed } from "../catalogue/events.ts";
import { roleLabel } from "../../metal/role/names.ts";
import { NodeRoleAssigned, NodeRoleReported, type RoleReport } from "../node-role/events.ts";
import { RemoveRke2Cluster, SetRke2Cluster } from "./commands.ts";
import { rke2Controller } from "./controller.ts";
import type { Rke2Selection } from "./events.ts";
import { rke2Cluster } from "./rke2.ts";
import { rke2Clusters, rke2Nodes } from "./state.ts";

const bundleId = `sha256:${"1".repeat(64)}`;
const serverToken = "rke2/core/token";
const agentToken = "rke2/core/agent-token";
const selection: Rke2Selection = { serverRole: "sdcore", agentRoles: ["gnb"], labels: {} };

function makeFleet() {
  const bench = readyCluster(1);
  const { world } = bench;
  const secret = secretSamples.find(({ type }) => type === SecretSet.type)!;
  world.apply([serverToken, agentToken, "rke2/edge/token", "rke2/edge/agent-token"].map((id) => ({ ...secret, id })));
  const facts = { role: "sdcore", version: "1", indexBytes: 1, signatures: [], sequence: 1, platform: "", blobs: [], bytes: 1 };
  world.apply([RoleBundlePushed.of(bundleId, { bundle: { ...facts, components: ["rke2"], pushed: 0, by: "" } })]);
  /** As the leader does: it wakes the controller with what has changed, until nothing does. */
  const settle = (...things: string[]): void => {
    for (let changed = things; changed.length > 0;) {
      const commands = rke2Controller.reconcile(world, { changed: new Set(changed), due: [], sweep: false }, 0);
      for (const command of commands) bench.try(command, memberOf("n1"));
      changed = commands.map(({ id }) => `rke2-node/${id}`);
    }
  };
  const profile = (role: string, labels = {}) => ({ ...defaultProfile, labels: { [roleLabel]: role, ...labels } });
  const enrol = (node: string, role: string, host: number, labels = {}): void => {
    const key = hash("sha256", `${host}`);
    world.apply([
      AgentJoined.of(node, { key, token: "0".repeat(12), profile: profile(role, labels), address: `192.0.2.${host}` }),
    ]);
    world.apply([NodeRoleAssigned.of(node, { role, bundle: bundleId, incarnation: world.get(agents, node)!.row.incarnation })]);
  };
  const reportRole = (node: string, state: RoleReport["state"]): void => {
    const installed = state === "installed" ? { id: bundleId, role: "sdcore", version: "1" } : null;
    const report = { state, why: "", installed, drift: [], driftCount: 0 };
    world.apply([
      NodeRoleReported.of(node, { report, stamp: { epoch: { generation: 1, index: 1 }, boot: "0".repeat(32), sequence: 1 } }),
    ]);
    settle(`node-role/${node}`);
  };
  return {
    bench,
    reportRole,
    settle,
    enrol,
    join: (...given: Parameters<typeof enrol>) => void [enrol(...given), reportRole(given[0], "installing")],
    declare(id = "core", changes: Partial<Rke2Selection> = {}, first?: string) {
      const outcome = bench.outcome(SetRke2Cluster.of(id, { selection: { ...selection, ...changes }, ...(first && { first }) }));
      settle(`rke2-cluster/${id}`);
      return outcome;
    },
    install: (node: string) => reportRole(node, "installed"),
    revoke: (node: string) => void [world.apply([AgentRevoked.of(node, { reason: "" })]), settle(`agent/${node}`)],
    relabel: (node: string, role: string) =>
      void [world.apply([AgentLabelled.of(node, { profile: profile(role) })]), settle(`agent/${node}`)],
    parts: () => Object.fromEntries(Array.from(world.all(rke2Nodes), ({ id, row }) => [id, `${row.mode} ${row.server ?? "-"}`])),
    tokens: (node: string) =>
      secretGrants.flatMap((grant) => grant.pathsFor(world, node)).filter((path) => path.startsWith("rke2/")),
  };
}

it("of servers that come at once, one is the first, and the others wait until it is installed", () => {
  const fleet = makeFleet();
  for (const host of [1, 2, 3]) fleet.join(`core-${host}`, "sdcore", host);
  fleet.join("gnb-1", "gnb", 9);
  fleet.declare();
  expect(fleet.parts()).toEqual({ "core-1": "first-server -", "core-2": "server -", "core-3": "server -", "gnb-1": "agent -" });
  expect(["core-2", "gnb-1"].flatMap(fleet.tokens)).toEqual([]);
  fleet.install("core-1");
  expect(fleet.parts()).toMatchObject({ "core-2": "server https://192.0.2.1:9345", "gnb-1": "agent https://192.0.2.1:9345" });
});

it("a node that is silent or has failed does not become the first server", () => {
  const fleet = makeFleet();
  for (const host of [1, 2]) fleet.enrol(`core-${host}`, "sdcore", host);
  fleet.reportRole("core-2", "failed");
  fleet.declare();
  fleet.join("core-3", "sdcore", 3);
  expect(fleet.parts()).toEqual({ "core-1": "server -", "core-2": "server -", "core-3": "first-server -" });
});

it("a node that runs RKE2 already is the first server", () => {
  const fleet = makeFleet();
  for (const host of [1, 2]) fleet.join(`core-${host}`, "sdcore", host);
  fleet.install("core-2");
  fleet.declare();
  expect(fleet.bench.world.get(rke2Clusters, "core")?.row.first?.node).toBe("core-2");
  expect(fleet.parts()["core-1"]).toBe("server https://192.0.2.2:9345");
});

it("with signers, a member joins no Kubernetes unless an admin has opened it", () => {
  const fleet = makeFleet();
  fleet.bench.world.apply(signerSamples.filter(({ type }) => type === SignersSet.type).slice(0, 1));
  fleet.declare();
  fleet.join("n1", "gnb", 1);
  fleet.join("n2", "gnb", 2, { "allow-member-access": "yes" });
  expect(fleet.parts()).toEqual({ n2: "agent -" });
});

it("servers get both tokens, agents only theirs, and other nodes none", () => {
  const fleet = makeFleet();
  fleet.declare();
  for (const [at, role] of ["sdcore", "gnb", "management"].entries()) fleet.join(role, role, at);
  fleet.install("sdcore");
  expect(["sdcore", "gnb", "management"].map(fleet.tokens)).toEqual([[serverToken, agentToken], [agentToken], []]);
  expect(secretGrants.flatMap((grant) => grant.usersOf(fleet.bench.world, agentToken))).toEqual(["RKE2 cluster core"]);
  fleet.relabel("gnb", "management");
  expect(fleet.tokens("gnb")).toEqual([]);
});

it("no other host becomes the first server: not after it is lost, not under its name, and not on request", () => {
  const fleet = makeFleet();
  fleet.declare();
  fleet.join("core-1", "sdcore", 1);
  fleet.join("core-2", "sdcore", 2);
  fleet.enrol("core-1", "sdcore", 3);
  expect(fleet.tokens("core-1")).toEqual([]);
  fleet.settle("agent/core-1");
  expect(fleet.parts()).toEqual({ "core-1": "server -", "core-2": "server -" });
  expect([fleet.declare("core", {}, "core-2"), fleet.declare("core", {}, "core-1")]).toEqual(["conflict", "conflict"]);
  expect(fleet.bench.outcome(RemoveRke2Cluster.of("core", { force: false }))).toBe("conflict");
  fleet.bench.try(RemoveRke2Cluster.of("core", { force: true }));
  fleet.settle("rke2-cluster/core");
  expect(fleet.parts()).toEqual({});
});

it("once a second server runs, the first would join it, and nodes turn to it when the first is gone", () => {
  const fleet = makeFleet();
  for (const host of [1, 2]) fleet.join(`core-${host}`, "sdcore", host);
  fleet.join("gnb-1", "gnb", 9);
  fleet.declare("core", {}, "core-2");
  for (const node of ["core-2", "core-1"]) fleet.install(node);
  expect(fleet.parts()).toMatchObject({ "core-2": "server https://192.0.2.1:9345", "gnb-1": "agent https://192.0.2.2:9345" });
  fleet.revoke("core-2");
  expect(fleet.parts()).toEqual({ "core-1": "server -", "gnb-1": "agent https://192.0.2.1:9345" });
  fleet.declare("core", { url: "https://core.example:9345" });
  expect(fleet.parts()["gnb-1"]).toBe("agent https://core.example:9345");
});

it("two clusters share a role only where a label tells their nodes apart", () => {
  const fleet = makeFleet();
  fleet.declare("core", { labels: { site: "a" } });
  expect(fleet.declare("edge", { labels: { rack: "b" } })).toBe("conflict");
  expect(fleet.declare("edge", { labels: { site: "b" }, agentRoles: ["sdcore"] })).toBe("invalid");
  expect(fleet.declare("other", { labels: { site: "c" } })).toBe("not_found");
  fleet.declare("edge", { labels: { site: "b" } });
  fleet.join("edge-1", "sdcore", 1, { site: "b" });
  expect(fleet.tokens("edge-1")).toEqual(["rke2/edge/token", "rke2/edge/agent-token"]);
});

it("a restore brings the first server back, and never forgets or replaces it", () => {
  const fleet = makeFleet();
  fleet.declare();
  fleet.join("core-1", "sdcore", 1);
  const now = fleet.bench.world.get(rke2Clusters, "core")!.row;
  const { restore } = rke2Cluster.backup!;
  expect(restore("core", undefined, now)).toMatchObject([{ type: "Rke2ClusterSet" }, { first: now.first }]);
  for (const wanted of [undefined, { selection, first: null }, { selection, first: { node: "core-2", key: "2" } }])
    expect(restore("core", now, wanted)).toMatch(/^core-1 .* its first server$/);
});

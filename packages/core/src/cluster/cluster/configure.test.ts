import { describe, expect, it } from "vitest";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseClusterFile, redactConfiguration } from "../../config/cluster-file.ts";
import { InstanceWanted } from "../cloud-instance/events.ts";
import { clusterId, firstMembers, memberOf, operator, RulesBench } from "../../testing/rules-bench.ts";
import { clusters } from "./state.ts";
import { buildRetentionOf, historyRetentionOf } from "./retention.ts";
import { ClusterInitialised, ClusterReady, FeatureLevelRaised } from "./events.ts";
import { portPolicyView } from "./port-policy.ts";
import { withDefaultKeys } from "../../config/default-keys.ts";

const fixture = (name: string): string =>
  readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters", name), "utf8");
const stored = (text: string): unknown => {
  const parsed = parseClusterFile(text, { env: { AETHER_SECRET_CLUSTER_SECRET: "correct horse" }, readSecret: () => undefined });
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return JSON.parse(JSON.stringify(redactConfiguration(parsed.ok)));
};

/** A ready cluster of that file, whose name is `production`. */
function clusterOf(text: string, provider: string, configuration = stored(text)): RulesBench {
  const bench = new RulesBench();
  const members = firstMembers(1);
  bench.try({ type: "InitialiseCluster", id: "production", clusterId, size: 1, provider, configuration, members });
  bench.try({ type: "AdmitNode", id: "n1", member: 1 }, memberOf("n1"));
  bench.try({ type: "MarkClusterReady", id: "production" });
  return bench;
}

const local = '[cluster]\nname = "production"\nsize = 1\n[cloud]\nprovider = "local"\n';
const hetzner = fixture("hetzner.toml");
const configure = (text: string, replaces = 0) => ({
  type: "ConfigureCluster",
  id: "production",
  configuration: stored(text),
  replaces,
});
const rowOf = (bench: RulesBench) => bench.world.get(clusters, "production")?.row;

describe("a changed cluster file", () => {
  it("becomes the row's configuration, once", () => {
    const bench = clusterOf(local, "local");
    const changed = `${local}[backup]\ninterval = "5m"\n[raft]\ntick_ms = 60\n`;
    expect(bench.outcome(configure(changed))).toEqual(["ClusterConfigured"]);
    const row = rowOf(bench);
    expect(row?.configuration).toEqual(stored(changed));
    expect(bench.outcome(configure(changed, row?.configurationIndex))).toEqual([]);
  });

  it("is refused when somebody else was faster", () => {
    const bench = clusterOf(local, "local");
    bench.try(configure(`${local}[history]\nkeep = 500\n`));
    expect(bench.try(configure(`${local}[history]\nkeep = 600\n`))).toMatchObject({ reason: "stale" });
  });

  it("cannot move the cluster, and says why", () => {
    const bench = clusterOf(hetzner, "hetzner");
    const moved = hetzner.replace('region = "fsn1"', 'region = "hel1"').replace("node_port = 7400", "node_port = 7500");
    expect(bench.try(configure(moved))).toMatchObject({
      reason: "conflict",
      message: expect.stringMatching(/cloud\.region: .*machines are there; cloud\.node_port: /) as string,
    });
    expect(bench.outcome(configure(hetzner.replace("size = 5", "size = 3")))).toEqual([]);
    expect(bench.outcome(configure(hetzner.replace("${secrets:cluster/secret}", "${env:AETHER_SECRET_CLUSTER_SECRET}")))).toEqual(
      ["ClusterConfigured"],
    );
  });

  it("waits with machines while one is being made: it would be looked for under another description", () => {
    const bench = clusterOf(hetzner, "hetzner");
    const spec = { attempt: 1, zone: "fsn1", size: "cx33", spec: "abc", why: "it is joining", provider: "hetzner" } as const;
    bench.world.apply([InstanceWanted.of("n2", spec)], { actor: operator });
    expect(bench.outcome(configure(hetzner.replace('image = "debian-12"', 'image = "debian-13"')))).toBe("not_ready");
    expect(bench.outcome(configure(hetzner.replace('heal_after = "10m"', 'heal_after = "5m"')))).toEqual(["ClusterConfigured"]);
  });

  it("that members could not read is refused", () => {
    const bench = clusterOf(local, "local");
    const nonsense = { type: "ConfigureCluster", id: "production", configuration: { raft: 7 }, replaces: 0 };
    expect(bench.outcome(nonsense)).toBe("invalid");
  });
});

describe("what stays on the disks", () => {
  const dayMs = 86_400_000;
  const MiB = 2 ** 20;

  it.each([
    ["", { ageMs: 90 * dayMs, bytesMax: 512 * MiB }],
    ["keep = 500", {}],
    ['keep = 500\nage = "7d"', { ageMs: 7 * dayMs, bytesMax: 512 * MiB }],
    ['max_size = "1MiB"', { ageMs: 90 * dayMs, bytesMax: MiB }],
  ])("the history of a new cluster with %j", (keys, retention) => {
    expect(historyRetentionOf(clusterOf(`${local}[history]\n${keys}\n`, "local").world)).toEqual(retention);
  });

  it("a new cluster limits old builds, and protects the disks of the agents", () => {
    const bench = clusterOf(local, "local", withDefaultKeys(stored(local)));
    expect(buildRetentionOf(bench.world)).toEqual({ ageMs: 30 * dayMs, bytesMax: 5_120 * MiB });
    expect(portPolicyView.render(rowOf(bench)!, 8, bench.world)).toHaveProperty("protectsDisk", true);
  });

  it("an upgraded cluster has only the limits that its file asks for", () => {
    const bench = new RulesBench();
    const { world } = bench;
    const first = {
      clusterId,
      size: 1,
      provider: "local",
      featureLevel: 7,
      nextMember: 2,
      configuration: stored(local),
    } as const;
    world.apply([ClusterInitialised.of("production", first), ClusterReady.of("production", {})]);
    const limit = configure(`${local}[builds]\nmax_size = "0B"\n`);
    world.apply([FeatureLevelRaised.of("production", { from: 7, level: 8 })]);
    expect([historyRetentionOf(world), buildRetentionOf(world)]).toEqual([{}, {}]);
    bench.try(limit);
    expect(buildRetentionOf(world)).toEqual({ bytesMax: 0 });
  });
});

import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import { planProvisioning } from "@aether/core/internal/maintenance/provisioning/testing/plan-provisioning";
import { withChecklistNotes } from "@aether/core/internal/monitoring/health/checklist";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { initialise, memberOf, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import { machineInPool, placesIn } from "./pools.ts";

const head = `[cluster]\nname = "home"\n[security]\ncluster_secret = "long-enough"\n[cloud]\nprovider = "gcp"\nregion = "r"
instance_type = "small"\nother_instance_types = ["tiny"]\ndisk_size = "50GiB"\n`;
const batch = '[[pools]]\nname = "batch"\ninstance_type = "large"\ndisk_size = "200GiB"\nspot = true\n';
const parse = (text: string) => parseClusterFile(text, { env: {}, readSecret: () => undefined });

function stored(more: string) {
  const parsed = parse(head + more);
  return "ok" in parsed ? redactConfiguration(parsed.ok) : expect.unreachable(JSON.stringify(parsed));
}

function clusterWith(more: string) {
  const bench = new RulesBench();
  bench.try({ ...initialise(1), provider: "gcp", configuration: stored(more) });
  bench.try({ type: "AdmitNode", id: "n1", member: 1 }, memberOf("n1"));
  bench.try({ type: "MarkClusterReady", id: "home" });
  const settings = parseCloudSettings(theCluster(bench.world)?.row.configuration) ?? expect.unreachable();
  const scale = (count: number, pool = "default") => bench.try({ type: "ScaleAgents", id: "home", count, pool });
  return { bench, world: bench.world, settings, scale };
}

it("each pool has its own count, size, disk and spot, and is spread over the zones by itself", () => {
  const { world, settings, scale } = clusterWith(`${batch}[[pools]]\nname = "default"\ndisk_size = "60GiB"`);
  scale(1, "batch");
  scale(1);
  scale(2, "batch");
  const acts = planProvisioning({ world, seen: new Map(), leadingSince: 0 }, { ...placesIn(settings), healAfterMs: null }, 0);
  expect(acts).toMatchObject([
    { command: { id: "a1", size: "large", zone: "r-b" } },
    { command: { id: "a2", size: "small", zone: "r-b" } },
    { command: { id: "a3", size: "large", zone: "r-c" } },
  ]);
  const machines = ["a1", "a2", "n1"].map((node) => machineInPool(world, settings, { node, zone: "r-b", size: "" }));
  expect(machines.map(({ diskGiB, spot = false }) => `${diskGiB} ${spot}`)).toEqual(["200 true", "60 false", "50 false"]);
  expect(Array.from(placesIn(settings).pools?.values() ?? [], ({ sizes }) => sizes)).toEqual([["large"], ["small", "tiny"]]);
  expect(scale(0)).toMatchObject({ answer: { surplus: ["a2"] } });
  expect(scale(1, "bacth")).toMatchObject({ reason: "not_found" });
});

it("a pool leaves the file only after its agents", () => {
  const { bench, scale } = clusterWith(batch);
  const remove = { type: "ConfigureCluster", id: "home", configuration: stored(""), replaces: 0 };
  scale(1, "batch");
  expect(bench.try(remove)).toMatchObject({ hint: "first: aether cluster scale --agents 0 --pool batch" });
  bench.try({ type: "ShutDownAgent", id: "a1" });
  expect(bench.outcome(remove)).toEqual(["ClusterConfigured"]);
});

it.each([
  [head + batch + batch, "an earlier pool has this name"],
  [head + batch.replace("disk_size", "disk_sise"), "did you mean disk_size"],
  [head + batch.replace("200GiB", "1GiB"), "disk_size does not fit"],
  [`${head}[[pools]]\nspot = true`, "name is missing in [[pools]]"],
  [head.replace("gcp", "hetzner") + batch, "hetzner has no such machines"],
  [head.replace("gcp", "local") + batch, "the provider is local"],
])("a wrong pool is refused (%#)", (text, message) => {
  expect(parse(text)).toMatchObject({ errors: [{ message: expect.stringContaining(message) }] });
});

it.each([
  ["spot = true", true],
  [batch, false],
])("health notes spot machines only of members (%#)", (more, isNoted) => {
  const { world } = clusterWith(more);
  const { status, notes = [] } = withChecklistNotes(world, evaluateHealth(world, 0));
  expect([status, notes.some((note) => note.includes("spot machines"))]).toEqual(["healthy", isNoted]);
});

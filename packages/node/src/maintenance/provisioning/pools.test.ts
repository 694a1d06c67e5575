import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { machineLabelsOf } from "@aether/core/internal/cluster/agent/machine-labels";
import { VolumeBound } from "@aether/core/internal/storage/volume/events";
import { buildMachineSpec } from "@aether/cloud/internal/contract/machine";
import { InstanceAdopted, InstanceDescribed } from "@aether/core/internal/cluster/cloud-instance/events";
import { parseCloudSettings, settingsOfPool } from "@aether/core/internal/config/cloud-settings";
import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import { planProvisioning } from "@aether/core/internal/maintenance/provisioning/testing/plan-provisioning";
import { withChecklistNotes } from "@aether/core/internal/monitoring/health/checklist";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { initialise, memberOf, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import { machineInPool, placesIn, settingsOfNode } from "./pools.ts";
import { makeJoins } from "../../cluster/enrollment/joins.ts";
import { readUserData } from "../../cluster/enrollment/testing/read-user-data.ts";
import { joinsGiven } from "./testing/fleet-world.ts";

const head = `[cluster]\nname = "home"\n[security]\ncluster_secret = "long-enough"\n[cloud]\nprovider = "gcp"\nregion = "r"
instance_type = "small"\nother_instance_types = ["tiny"]\ndisk_size = "50GiB"\n`;
const batch = '[[pools]]\nname = "batch"\ninstance_type = "large"\ndisk_size = "200GiB"\nspot = true\n';
const parse = (text: string) => parseClusterFile(text, { env: {}, readSecret: () => undefined });

function stored(more: string) {
  const parsed = parse(head + more);
  return "ok" in parsed ? redactConfiguration(parsed.ok) : expect.unreachable(JSON.stringify(parsed));
}

function clusterWith(more: string, size = 1) {
  const bench = new RulesBench();
  bench.try({ ...initialise(size), provider: "gcp", configuration: stored(more) });
  for (let member = 1; member <= size; member++) bench.try({ type: "AdmitNode", id: `n${member}`, member }, memberOf("n1"));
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
  [`${head}${batch}labels = ["GPU"]`, "labels does not fit"],
  [`${head}${batch}processor = "arm64"`, "only for their own processor"],
  [`${head.replace("gcp", "aws")}[aws]\nsubnets = ["subnet-0a1b2c3d"]\n${batch}zones = ["rb"]`, "subnets has none"],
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

function describeMachine({ world }: Pick<RulesBench, "world">, node: string, zone: string, spot = false): void {
  const place = { attempt: 1, zone, size: "large", instance: node, address: "10.0.0.1:7400", provider: "gcp" } as const;
  world.apply([InstanceAdopted.of(node, place), InstanceDescribed.of(node, { attempt: 1, zone, spot })]);
}

it("a pool has its own zones, labels, image and program", () => {
  const bundleUrl = `https://example.com/arm.tar.gz#sha256=${"0".repeat(64)}`;
  const own = `zones = ["r-d"]\nlabels = ["gpu=yes"]\nprocessor = "arm64"\nbundle_url = "${bundleUrl}"`;
  const { world, settings, scale } = clusterWith(`image = "for-amd64"\n${batch}${own}`);
  scale(1, "batch");
  const acts = planProvisioning({ world, seen: new Map(), leadingSince: 0 }, { ...placesIn(settings), healAfterMs: null }, 0);
  expect(acts).toMatchObject([{ command: { id: "a1", zone: "r-d" } }]);
  const images = ["a1", "n1"].map((node) => machineInPool(world, settings, { node, zone: "r-d", size: "" }).image);
  expect(images).toEqual(["ubuntu-os-cloud/ubuntu-2404-lts-arm64", "for-amd64"]);
  expect(["a1", "n1"].map((node) => settingsOfNode(world, settings, node).bundleUrl)).toEqual([bundleUrl, null]);
  describeMachine({ world }, "a1", "r-d", true);
  expect(machineLabelsOf(world, "a1")).toEqual({ zone: "r-d", size: "large", spot: "true", gpu: "yes" });
});

it("a pool's zone at AWS keeps its subnet", () => {
  const subnets = '[aws]\nsubnets = ["subnet-0000000a", "subnet-0000000b"]';
  const parsed = parse(`${head.replace("gcp", "aws")}zones = ["ra", "rb"]\n${subnets}\n${batch}zones = ["rb"]`);
  const settings = settingsOfPool("ok" in parsed ? parsed.ok.machines! : expect.unreachable(), "batch");
  expect(buildMachineSpec(settings, { zone: "rb", size: "" }).networks).toEqual(["subnet-0000000b"]);
});

it.each([
  ["", ["r-b", "r-c", "r-b"], "the members n1, n3 are in the zone r-b"],
  ["", ["r", "r", "r"], "the members n1, n2, n3 may be in one zone"],
  ["", ["r-b", "r-c", "r-d"], undefined],
  ['zones = ["r"]', ["r", "r", "r"], undefined],
])("health notes a quorum in one zone where the region has more (%#)", (more, zones, note) => {
  const { world } = clusterWith(more, 3);
  for (const [at, zone] of zones.entries()) describeMachine({ world }, `n${at + 1}`, zone);
  const { notes = [] } = withChecklistNotes(world, evaluateHealth(world, 0));
  expect(notes.find((each) => each.includes("#zones"))?.split(", whose")[0]).toBe(note);
});

it("health names the local volumes on spot machines", () => {
  const { world } = clusterWith("", 3);
  for (const node of ["n1", "n2"]) {
    describeMachine({ world }, node, "r-b", node === "n2");
    world.apply([VolumeBound.of(`${node}-db.0.data`, { node, driver: "folder", sizeBytes: 1, tenant: null })]);
  }
  const { notes = [] } = withChecklistNotes(world, evaluateHealth(world, 0));
  expect(notes).toContainEqual(expect.stringContaining("would be lost with their spot machines: n2-db.0.data on n2;"));
});

it("a machine fetches the bundle of its own pool", async () => {
  const urlOf = (name: string): string => `https://example.com/${name}.tar.gz#sha256=${"0".repeat(64)}`;
  const machine = { size: "s", image: "i", publicIp: true, networks: [], firewalls: [], sshKeys: [] };
  const joins = await makeJoins({ ...joinsGiven(machine, (zone) => zone), bundleUrlOf: urlOf });
  const { userData } = joins.specOf({ node: "a1", attempt: 1, zone: "a", size: "s", agent: { join: ["10.0.0.1:8400"] } });
  expect(JSON.stringify(readUserData(userData))).toContain("https://example.com/a1.tar.gz");
});

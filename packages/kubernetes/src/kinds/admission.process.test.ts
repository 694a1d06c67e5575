/** What Helm and a real API server refuse, with no operator and no Aether. */
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { parseAllDocuments } from "yaml";
import type { Resource } from "../kube/objects.ts";
import { hasKubernetes, KubeCluster } from "../testing/kube-cluster.ts";
import { chart } from "../testing/stage.ts";
import { definitionsYaml } from "./definitions.ts";
import * as kinds from "./resources.ts";

const { virtualDeployments: avds, volumeMigrations, bondFlips, replicationUpgrades, edgeProfiles, aetherMachines } = kinds;
const machine = { image: "debian" };
const flip = { bond: "bond0", to: "balance-rr" };
const signatures = "-----BEGIN SSH SIGNATURE-----\nU1NIU0lH\n-----END SSH SIGNATURE-----\n";

/** Objects that 0.6.0 has stored, and that are refused today. */
const stored: readonly (readonly [Resource, string, object])[] = [
  [avds, "lots", { ...machine, memory: "lots", volumes: [{ name: "data", size: "big" }] }],
  [avds, "empty", {}],
  [volumeMigrations, "fast", { volume: "web.0.data", bandwidth: "fast" }],
  [aetherMachines, "many", { virtualMachine: { ...machine, cpu: "many" } }],
];

describe.skipIf(!hasKubernetes)("admission", { timeout: 120_000 }, () => {
  const kube = new KubeCluster();
  const ref = (name: string) => ({ namespace: "default", name });
  let count = 0;
  const create = (resource: Resource, spec: object) => kube.client.create(resource, { metadata: ref(`o${count++}`), spec });
  const install = async (definitions: string): Promise<void> => {
    await kube.kubectl(["apply", "--server-side", "--force-conflicts", "-f", "-"], definitions);
    await kube.kubectl(["wait", "--for=condition=Established", "crd", "--all"]);
  };

  beforeAll(async () => {
    await kube.start();
    const items = parseAllDocuments(definitionsYaml()).map((each) => each.toJS() as unknown);
    const withoutRules = (key: string, value: unknown) => (key === "x-kubernetes-validations" ? undefined : value);
    await install(JSON.stringify({ apiVersion: "v1", kind: "List", items }, withoutRules));
    for (const [resource, name, spec] of stored) {
      const metadata = { ...ref(name), finalizers: ["aether.infra/finalizer"] };
      await kube.client.create(resource, { metadata, spec });
    }
    await install(definitionsYaml());
    // The server takes a moment to serve a changed schema.
    for (const [resource, , spec] of stored)
      await vi.waitUntil(async () => !(await succeeds(create(resource, spec))), { timeout: 30_000, interval: 200 });
  }, 300_000);
  afterAll(() => kube.dispose());

  it.for<[Resource, object, string]>([
    [avds, {}, "needs something to boot from"],
    [avds, { ...machine, memory: "lots" }, "must be a size with its unit, such as 512Mi"],
    [avds, { ...machine, memory: "512" }, "must be a size with its unit"],
    [avds, { ...machine, cpu: "many" }, "must be a number of cores"],
    [avds, { ...machine, cpu: 0 }, "must be a number of cores"],
    [avds, { ...machine, stop: { grace: "30" } }, "must be a time with its unit"],
    [avds, { ...machine, volumes: [{ name: "my_data", size: "1Gi" }] }, "spec.volumes[0].name"],
    [avds, { ...machine, cloudInit: { userData: "x", userDataSecretRef: { name: "boot" } } }, "not both"],
    [volumeMigrations, { volume: "web.0.data", keepSource: "long" }, "must be a time with its unit"],
    [bondFlips, { bond: "bond0" }, "spec.to: Required value"],
    [bondFlips, { ...flip, to: "broadcast" }, "Unsupported value"],
    [bondFlips, { ...flip, bond: "bond 0" }, "must be the name of a network device"],
    [bondFlips, { ...flip, nodes: ["a"] }, "at least 2 items"],
    [bondFlips, { ...flip, nodes: ["a", "a"] }, "Duplicate value"],
    [bondFlips, { ...flip, primary: ["eth1"] }, "only active-backup has a primary port"],
    [bondFlips, { ...flip, windows: ["at night"] }, "must be a window such as"],
    [bondFlips, { ...flip, digest: "9c1e5f3a07b2d468" }, 'unknown field "spec.digest"'],
    [replicationUpgrades, { copies: 4 }, "less than or equal to 3"],
    [replicationUpgrades, { volumes: [] }, "at least 1 items"],
    [replicationUpgrades, { bandwidth: "50" }, "must be a size with its unit"],
    [edgeProfiles, { profile: 'name = "a"' }, "spec.signatures: Required value"],
    [edgeProfiles, { profile: 'name = "a"', signatures: "trust me" }, "the .sig file"],
  ])("case %#: refuses what could never work, and says why", async ([resource, spec, why]) => {
    await expect(create(resource, spec)).rejects.toThrow(why);
  });

  it.for<[Resource, object]>([
    [avds, { ...machine, cpu: 2, memory: "1.5 GiB", stop: { grace: "1m 30s" } }],
    [avds, { ...machine, cpu: "500m", memory: "${env:MEMORY:-1Gi}" }],
    [avds, { cdrom: "installer" }],
    [avds, { volumes: [{ name: "root", path: "/", size: "8Gi" }] }],
    [bondFlips, { ...flip, nodes: ["a", "b"], windows: ["Sun 02:00-04:00 Europe/Berlin"], confirmWithin: "2m" }],
    [replicationUpgrades, {}],
    [edgeProfiles, { profile: 'name = "a"', signatures }],
  ])("case %#: takes what may work", async ([resource, spec]) => {
    await expect(create(resource, spec)).resolves.toMatchObject({ spec });
  });

  it("keeps the spec of an operation as it was requested", async () => {
    for (const [resource, spec, change] of [
      [bondFlips, flip, { to: "802.3ad" }],
      [replicationUpgrades, {}, { copies: 3 }],
    ] as const) {
      const { metadata } = await create(resource, spec);
      await expect(kube.client.patch(resource, metadata, { spec: change })).rejects.toThrow("the spec cannot change");
    }
  });

  it("lets a bad object from before the rules be changed, corrected and deleted, but not made bad in another way", async () => {
    const patch = (spec: object) => kube.client.patch(avds, ref("lots"), { spec });
    await patch({ desiredState: "Stopped" });
    await kube.kubectl(["scale", "avd/lots", "--replicas=0"]);
    await expect(patch({ memory: "more" })).rejects.toThrow("must be a size");
    await patch({ memory: "1Gi" });
    for (const [resource, name] of stored) {
      const labelled = await kube.client.patch(resource, ref(name), { metadata: { labels: { seen: "yes" } } });
      await kube.client.update(resource, { ...labelled, status: { observedGeneration: 1 } }, "status");
      await kube.client.remove(resource, ref(name));
      await kube.client.patch(resource, ref(name), { metadata: { finalizers: [] } });
      expect(await kube.client.get(resource, ref(name))).toBeUndefined();
    }
  });

  it.for([
    ["operator.leaseSeconds=5", "leaseSeconds"],
    ["operator.replica=2", "replica"],
    ["operator.metricsPort=9440", "metricsPort"],
    ["image.pullPolicy=Sometimes", "pullPolicy"],
    ["csi.storageClasses[0].reclaimPolicy=Retain", "name"],
  ] as const)("Helm refuses %s", async ([value, key]) => {
    const { code, stderr } = await kube.run("helm", ["template", "aether", chart, `--set=${value}`]);
    expect([code, stderr]).toEqual([1, expect.stringMatching(new RegExp(`schema.*${key}`, "s"))]);
  });

  it("Helm renders the metrics port, and none for 0 or for the values of 0.6.0", async () => {
    const render = async (value: string) => (await kube.run("helm", ["template", "aether", chart, `--set=${value}`])).stdout;
    expect(await render("csi.enabled=true")).toMatch(/--metrics-port=9441.*name: metrics, containerPort: 9441/s);
    for (const port of ["0", "null"]) {
      const rendered = await render(`operator.metricsPort=${port}`);
      expect([rendered.includes("--health-port"), rendered.includes("metrics")]).toEqual([true, false]);
    }
  });
});

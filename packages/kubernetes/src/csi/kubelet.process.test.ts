/**
 * A real kubelet in a machine that a real agent has started. Both parts of the CSI driver and the operator run there from the shipped image, as
 * the chart has them. The sidecars exist only as images, so the test makes their calls, and no scheduler runs.
 */
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, onTestFailed, vi } from "vitest";
import manifest from "../../../cli/package.json" with { type: "json" };
import { virtualDeployments } from "../kinds/resources.ts";
import type { KubeObject } from "../kube/objects.ts";
import { hasKubernetes, KubeCluster } from "../testing/kube-cluster.ts";
import { chart, idleMachine } from "../testing/stage.ts";
import { Driver, MiB, mounted } from "./testing/driver.ts";
import { buildNodeDisk, hasContainerd } from "./testing/kubelet-guest.ts";
import { TenantCluster } from "./testing/tenant-cluster.ts";

interface PodSpec {
  readonly containers: readonly { readonly image: string; readonly volumeMounts?: readonly object[] }[];
  readonly volumes?: readonly object[];
}
type Segments = Readonly<Record<string, string>>;

const patience = { timeout: 900_000, interval: 2_000 };
const nodeName = "worker-0";
const pods = "/api/v1/namespaces/default/pods";
const attachments = "/apis/storage.k8s.io/v1/volumeattachments";
const volumeId = `pvc-${randomUUID()}`;
const claim = "/api/v1/namespaces/default/persistentvolumeclaims/data";

describe.skipIf(!canRunGuests || !hasKubernetes || !hasContainerd)("a kubelet in a machine", { timeout: 1_800_000 }, () => {
  const cluster = new TenantCluster();
  const kube = new KubeCluster();
  const driver = new Driver(join(cluster.operator.folder, "csi.sock"), [`--access=${cluster.accessFile}`]);
  const get = <T = object>(path: string) => kube.client.request<T>("GET", path);
  const post = (path: string, object: object) => kube.client.request("POST", path, object);
  const patch = (path: string, changes: object) => kube.client.request("PATCH", path, changes, "application/merge-patch+json");
  const untilMatches = (path: string, wanted: object) =>
    vi.waitFor(async () => expect(await get(path)).toMatchObject(wanted), patience);
  const where = { volumeId, nodeId: "worker.0", volumeCapability: mounted() };
  const showLogs = (): void =>
    onTestFailed(async () => {
      // Only the events say why the kubelet has ended a container.
      const { items } = await get<{ items: { count?: number; message: string }[] }>("/api/v1/namespaces/default/events");
      for (const { count = 1, message } of items) process.stderr.write(`${count} × ${message}\n`);
      process.stderr.write(await cluster.inGuest("worker", "tail -n 40 /var/log/kubelet /var/log/pods/*/*/*"));
    });

  const awaitAttachment = (isLeaving: boolean) =>
    vi.waitFor(async () => {
      const [found] = (await get<{ items: KubeObject[] }>(attachments)).items;
      expect(found && "deletionTimestamp" in found.metadata).toBe(isLeaving);
      return `${attachments}/${found?.metadata.name}`;
    }, patience);

  /** Runs the script in a pod with the claim at /data, and does the attacher's work before and after. */
  async function runPod(name: string, script: string, meanwhile?: () => Promise<void>): Promise<void> {
    const container = {
      name,
      image: "localhost/busybox:test",
      command: ["sh", "-exc", script],
      volumeMounts: [{ name: "data", mountPath: "/data" }],
    };
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
    await post(pods, {
      metadata: { name },
      spec: { nodeName, hostNetwork: true, restartPolicy: "Never", containers: [container], volumes },
    });
    const attachment = await awaitAttachment(false);
    await patch(attachment, { metadata: { finalizers: ["test.invalid/attacher"] } });
    await driver.call("ControllerPublishVolume", where);
    await patch(`${attachment}/status`, { status: { attached: true } });
    await meanwhile?.();
    await untilMatches(`${pods}/${name}`, { status: { phase: expect.stringMatching(/Succeeded|Failed/) } });
    expect(await get(`${pods}/${name}`)).toMatchObject({ status: { phase: "Succeeded" } });
    await awaitAttachment(true);
    await driver.call("ControllerUnpublishVolume", where);
    await patch(attachment, { metadata: { finalizers: null } });
    expect(await cluster.inGuest("worker", "cat /sys/block/vd*/serial")).not.toContain("pvc-");
  }

  /** As the controller of `owner` and the admission of service accounts would make it, without sidecars. The Node has no network but its own. */
  async function startPod(name: string, owner: string): Promise<void> {
    type Owner = KubeObject<{ template: { spec: PodSpec } }>;
    const { spec } = (await get<Owner>(`/apis/apps/v1/namespaces/default/${owner}`)).spec.template;
    const account = {
      name: "account",
      projected: { sources: [{ serviceAccountToken: { path: "token" } }, { configMap: { name: "account" } }] },
    };
    const mount = { name: "account", mountPath: "/var/run/secrets/kubernetes.io/serviceaccount", readOnly: true };
    const containers = spec.containers
      .filter(({ image }) => image.startsWith("localhost/"))
      .map((each) => ({ ...each, volumeMounts: [...(each.volumeMounts ?? []), mount] }));
    const volumes = [...(spec.volumes ?? []), account];
    await post(pods, { metadata: { name }, spec: { ...spec, nodeName, hostNetwork: true, containers, volumes } });
  }

  beforeAll(async () => {
    await cluster.start();
    await kube.start({ controllers: ["attachdetach", "persistentvolume-binder"] });
    // An emulated Node can stall for longer than the default Lease allows.
    const values = `--set=csi.enabled=true,operator.leaseSeconds=120,image.tag=${manifest.version}`;
    expect(await kube.run("helm", ["install", "aether", chart, values])).toMatchObject({ code: 0 });
    const data = { "ca.crt": readFileSync(kube.caFile, "utf8"), namespace: "default" };
    await post("/api/v1/namespaces/default/configmaps", { metadata: { name: "account" }, data });
    const stringData = { "access.pem": cluster.readAccessForGuests() };
    await post("/api/v1/namespaces/default/secrets", { metadata: { name: "aether-credentials" }, stringData });
    const settings = `image = "${buildNodeDisk(cluster.operator.folder, kube)}"\nmemory = "1280MiB"\ncpu = 1\ncommand = ["sh", "/start-kubelet.sh"]
[environment]\nAPI_PORT = "${kube.port}"\n[stop]\ngrace = "0s"\n[[volumes]]\nname = "state"\npath = "/var"\nsize = "1GiB"`;
    await cluster.runMachine("worker", settings);
    await driver.start();
  }, 1_200_000);
  afterAll(async () => {
    await driver.kill();
    await cluster.dispose();
    await kube.dispose();
  }, 300_000);

  it("becomes a Node with the machine's providerID, and registers the driver although it has booted elsewhere", async () => {
    showLogs();
    const conditions = expect.arrayContaining([expect.objectContaining({ type: "Ready", status: "True" })]);
    await untilMatches(`/api/v1/nodes/${nodeName}`, { status: { conditions } });
    const { providerID } = (await get<KubeObject<{ providerID: string }>>(`/api/v1/nodes/${nodeName}`)).spec;
    expect(providerID).toBe("aether://vm/worker-0");
    await startPod("plugin", "daemonsets/aether-csi-node");
    const drivers = [{ name: "csi.aether.infra", nodeID: "worker.0", allocatable: { count: 24 } }];
    await untilMatches(`/apis/storage.k8s.io/v1/csinodes/${nodeName}`, { spec: { drivers } });
  });

  it("gives a pod's data to the next pod after a replug, and grows the file system under that", async () => {
    showLogs();
    const { labels = {} } = (await get<KubeObject>(`/api/v1/nodes/${nodeName}`)).metadata;
    const segments = Object.fromEntries(Object.entries(labels).filter(([key]) => key.startsWith("topology.aether.infra/")));
    const { volume } = await driver.call<{ volume: { accessibleTopology: { segments: Segments }[] } }>("CreateVolume", {
      name: volumeId,
      capacityRange: { requiredBytes: 64 * MiB },
      volumeCapabilities: [mounted()],
      accessibilityRequirements: { preferred: [{ segments }] },
    });
    const nodeSelectorTerms = volume.accessibleTopology.map((each) => ({
      matchExpressions: Object.entries(each.segments).map(([key, value]) => ({ key, operator: "In", values: [value] })),
    }));
    const both = { accessModes: ["ReadWriteOnce"], storageClassName: "aether" };
    const csi = { driver: "csi.aether.infra", volumeHandle: volumeId, fsType: "ext4" };
    const spec = { ...both, capacity: { storage: "64Mi" }, csi, nodeAffinity: { required: { nodeSelectorTerms } } };
    await post("/api/v1/persistentvolumes", { metadata: { name: volumeId }, spec });
    const resources = { requests: { storage: "64Mi" } };
    await post(join(claim, ".."), { metadata: { name: "data" }, spec: { ...both, volumeName: volumeId, resources } });
    await untilMatches(claim, { status: { phase: "Bound" } });

    const note = randomUUID();
    await runPod("writer", `echo ${note} >/data/note`);
    await runPod(
      "reader",
      `grep -x ${note} /data/note; until [ $(stat -f -c %b /data) -gt 40000 ]; do sleep 3; done`,
      async () => {
        await untilMatches(`${pods}/reader`, { status: { phase: expect.not.stringMatching("Pending") } });
        const larger = { storage: "256Mi" };
        await patch(claim, { spec: { resources: { requests: larger } } });
        await driver.call("ControllerExpandVolume", { volumeId, capacityRange: { requiredBytes: 256 * MiB } });
        await patch(`/api/v1/persistentvolumes/${volumeId}`, { spec: { capacity: larger } });
        await patch(`${claim}/status`, {
          status: { allocatedResources: larger, allocatedResourceStatuses: { storage: "NodeResizePending" } },
        });
        await untilMatches(claim, { status: { capacity: larger } });
      },
    );
    expect(await cluster.inGuest("worker", "cat /var/log/pods/default_plugin_*/*/* | grep -c disk-formatted")).toBe("1");
  });

  it("runs the controller's pod, whose user reads the credentials and makes the sidecars' socket", async () => {
    showLogs();
    await startPod("controller", "deployments/aether-csi-controller");
    await untilMatches(`${pods}/controller`, { status: { phase: "Running" } });
    const sockets = "stat -c '%F %u' /var/lib/kubelet/pods/*/volumes/*/socket/csi.sock";
    await expect
      .poll(() => cluster.inGuest("worker", sockets).catch(String), { timeout: 300_000, interval: 5_000 })
      .toBe("socket 65532");
    expect(await get(`${pods}/controller`)).toMatchObject({ status: { containerStatuses: [{ restartCount: 0 }] } });
  });

  it("runs the operator's pod, which passes its probes, makes a machine, and gives up its Lease when it is deleted", async () => {
    showLogs();
    const pod = `${pods}/operator`;
    const disk = join(cluster.operator.folder, "blank.raw");
    const objects = "/apis/aether.infra/v1alpha1/namespaces/default/aethervirtualdeployments";
    const lease = "/apis/coordination.k8s.io/v1/namespaces/default/leases/aether-operator";
    const isHealthy = { status: { containerStatuses: [{ started: true, ready: true, restartCount: 0 }] } };
    await startPod("operator", "deployments/aether-operator");
    writeFileSync(disk, Buffer.alloc(MiB));
    await cluster.aether("artifact", "upload", disk, "--name", "blank@shop");
    await kube.client.create(virtualDeployments, { metadata: { namespace: "default", name: "web" }, spec: idleMachine });
    await untilMatches(pod, isHealthy);
    await untilMatches(`${objects}/web`, { status: { state: "running", readyReplicas: 1 } });
    expect(await cluster.aether("workload", "list")).toMatch(/^web-\w+ .*running/m);
    expect(await get(pod)).toMatchObject(isHealthy);
    expect(await get(lease)).toMatchObject({ spec: { holderIdentity: expect.stringContaining(nodeName), leaseTransitions: 0 } });
    // It is process 1 of its container, which SIGTERM ends only if it has a handler.
    await kube.client.request("DELETE", pod);
    await untilMatches(lease, { spec: { holderIdentity: "" } });
  });
});

/** docs/guides/kubernetes/operator.md, with the chart's roles and real machines. The tests share one stage, and follow one another. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ManualPage } from "@aether/cli/internal/testing/manual-page";
import { fillIn, Reader } from "@aether/cli/internal/testing/reader";
import { keptRunningLabel } from "@aether/core/internal/sources/ownership/kept-running";
import { has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from "vitest";
import { clusterStatuses, nodeStatuses, virtualDeployments as avds, volumeMigrations } from "../kinds/resources.ts";
import { secrets, type Secret } from "../kube/objects.ts";
import { hasKubernetes, programs } from "../testing/kube-cluster.ts";
import { idleMachine, namespaces, patience, Stage } from "../testing/stage.ts";

describe.skipIf(!hasKubernetes || !has("qemu-system-x86_64"))("the operator", { timeout: 400_000 }, () => {
  const stage = new Stage();
  const { kube } = stage;
  const until = (key: string, resource = avds) => {
    onTestFailed(() => console.error(stage.operators.at(-1)?.log().slice(-3_000)));
    return expect.poll(() => stage.readiness(resource, key), patience);
  };
  const withData = { ...idleMachine, volumes: [{ name: "data", size: "4Mi", driver: "folder" }] };
  const eventsOf = (name: string) =>
    kube.kubectl(["-n", "shop", "get", "events", `--field-selector=involvedObject.name=${name}`]);

  beforeAll(async () => {
    await stage.start();
    await stage.setCredentials("aether-system", await stage.addPerson("status", "--role", "viewer"));
    await stage.startOperator({ preload: import.meta.resolve("../testing/log-requests.ts") });
  }, 600_000);
  afterAll(() => stage.dispose(), 200_000);

  it("helm --wait ends only when the machine runs, and kubectl shows why it waits", async () => {
    const site = join(kube.folder, "site");
    mkdirSync(join(site, "templates"), { recursive: true });
    writeFileSync(join(site, "Chart.yaml"), "{apiVersion: v2, name: site, version: 1.0.0}");
    const spec = { ...withData, constraints: { labels: { disk: "ssd" } }, environment: { logLevel: "debug" } };
    const write = (more = {}): void =>
      writeFileSync(
        join(site, "templates/web.yaml"),
        JSON.stringify({ ...avds, plural: undefined, metadata: { name: "web" }, spec: { ...spec, ...more } }),
      );
    write();
    let isInstalled = false;
    const installing = kube
      .run("helm", ["install", "site", site, "-n", "shop", "--wait", "--timeout=5m"])
      .finally(() => (isInstalled = true));
    await until("web").toMatch(/^False Unschedulable: .*label/);
    await sleep(5_000);
    expect(isInstalled).toBe(false);
    await stage.run("node", "label", "n1", "disk=ssd");
    expect(await installing).toMatchObject({ code: 0 });
    expect(await stage.workload("web")).toMatchObject({
      state: "running",
      tenant: "shop",
      owner: expect.stringMatching(/^kubernetes\/\w+\/k8s@shop$/),
      spec: { template: { kind: "vm", environment: { logLevel: "debug" }, resources: { cpuMillis: 100, memoryBytes: 2 ** 25 } } },
    });
    await kube.kubectl(["-n", "shop", "wait", "avd/web", "--for=condition=Ready"]);
    expect(await kube.kubectl(["-n", "shop", "get", "aether"])).toMatch(/web +True +Running +n1 /);
    await expect.poll(() => eventsOf("web")).toMatch(/Normal +Running/);
    write({ memory: "48Mi" });
    expect(await kube.run("helm", ["upgrade", "site", site, "-n", "shop", "--wait", "--timeout=5m"])).toMatchObject({ code: 0 });
    expect(await stage.workload("web")).toMatchObject({ revision: 2, instances: [{ revision: 2, ready: true }] });
  });

  it("new objects cost one apply each, no plan, and share their reads of the artifact", async () => {
    const operator = stage.operators[0]!;
    const names = Array.from({ length: 40 }, (_, at) => `many-${at}`);
    const from = operator.log().length;
    // Nothing is done without credentials, so that all then begin at once.
    await stage.addNamespace("many");
    for (const name of names) await stage.create(avds, name, { spec: { ...idleMachine, replicas: 0 } }, { namespace: "many" });
    await stage.setCredentials("many", stage.accessOf("k8s"));
    for (const name of names) await until(`many/${name}`).toMatch(/^True Running/);
    const count = (request: string): number => operator.log().slice(from).split(`request ${request}`).length - 1;
    expect([count("PUT /v1/objects"), count("POST /v1/objects/plan")]).toEqual([names.length, 0]);
    expect(count("GET /v1/artifacts/")).toBeLessThan(names.length);
    await stage.remove(namespaces, "/many");
    for (const name of names) await until(`many/${name}`).toBe("gone");
  });

  it("scaling restarts nothing, not even after a newer image was uploaded, and nobody else changes the workload", async () => {
    const before = await stage.startsOf("web");
    const disk = join(stage.cli.folder, "newer.raw");
    writeFileSync(disk, Buffer.alloc(2 ** 21));
    await stage.run("artifact", "upload", disk, "--name", "blank@shop");
    for (const replicas of [2, 1]) {
      await kube.kubectl(["-n", "shop", "scale", "avd/web", `--replicas=${replicas}`]);
      await until("web").toBe(`True Running: ${replicas} of ${replicas} instances are ready`);
    }
    await expect.poll(() => stage.startsOf("web"), patience).toEqual(before);
    await expect(stage.aether.workloads.remove(stage.workloadName("web"), { body: {} })).rejects.toThrow("belongs to the owner");
    await expect(stage.run("workload", "remove", stage.workloadName("web"), "--yes")).rejects.toThrow("object in Kubernetes");
  });

  it("flux finds no drift in what the operator has reconciled, and finds a real one", async () => {
    const folder = join(kube.folder, "git");
    mkdirSync(folder);
    const object = { apiVersion: avds.apiVersion, kind: avds.kind, metadata: { name: "synced", namespace: "shop" } };
    writeFileSync(join(folder, "synced.yaml"), JSON.stringify({ ...object, spec: { ...idleMachine, desiredState: "Running" } }));
    const components = (await kube.run("flux", ["install", "--export", "--components=kustomize-controller"])).stdout.split(
      /^---\n/m,
    );
    await kube.kubectl(
      ["create", "-f", "-"],
      components.find((each) => each.includes("kind: CustomResourceDefinition")),
    );
    await kube.kubectl(["wait", "--for=condition=Established", "crd/kustomizations.kustomize.toolkit.fluxcd.io"]);
    const spec = { interval: "1m", prune: true, sourceRef: { kind: "GitRepository", name: "git" } };
    await stage.create({ apiVersion: "kustomize.toolkit.fluxcd.io/v1", kind: "Kustomization", plural: "kustomizations" }, "git", {
      spec,
    });
    const flux = (verb: string) => kube.run("flux", [verb, "kustomization", "git", "-n", "shop", "--path", folder]);
    await kube.kubectl(
      ["apply", "--server-side", "--field-manager=kustomize-controller", "-f", "-"],
      (await flux("build")).stdout,
    );
    await until("synced").toMatch(/^True Running/);
    expect(await flux("diff")).toMatchObject({ code: 0, stdout: expect.not.stringContaining("drifted") });
    await stage.patch(avds, "synced", { spec: { desiredState: "Stopped" } });
    expect(await flux("diff")).toMatchObject({ code: 1, stdout: expect.stringContaining("desiredState") });
    await until("synced").toMatch(/^True Stopped/);
    expect(await stage.workload("synced")).toMatchObject({ state: "stopped" });
    await stage.patch(avds, "synced", { spec: { desiredState: "Running" } });
    await until("synced").toMatch(/^True Running/);
  });

  it("a stop by hand is refused while the object says Running, and a change of that restarts nothing", async () => {
    const name = stage.workloadName("synced");
    const before = await stage.startsOf("synced");
    await expect(stage.run("workload", "stop", name)).rejects.toThrow(/ended with 4:.*says desiredState: Running/s);
    for (const desiredState of [null, "Running"]) {
      await stage.patch(avds, "synced", { spec: { desiredState } });
      await until("synced").toMatch(/^True Running/);
      expect(keptRunningLabel in (await stage.workload("synced"))!.labels).toBe(desiredState !== null);
    }
    expect(await stage.startsOf("synced")).toEqual(before);
  });

  it.each([
    [{ memory: "1Ki" }, /^False InvalidSpec: spec\.memory: memory must be a size/],
    [{ memory: "1Ki", desiredState: "Stopped" }, /^False InvalidSpec: spec\.memory/],
    [{ pool: "other", desiredState: "Stopped" }, /^False Refused: .*may not use the pool other/],
    [
      { image: undefined, volumes: [{ name: "data", path: "/srv", size: "4Mi" }] },
      /^False InvalidSpec: .*spec\.image: a vm needs an image; for example: image: ARTIFACT/,
    ],
    [{ image: "blank@other" }, /^False Waiting: there is no artifact "blank@other"/],
    [{ image: "./disk.raw" }, /^False InvalidSpec: spec\.image: .* is no name of an artifact/],
    [{ environment: { A: "${env:PATH}" } }, /^False InvalidSpec: spec\.environment\.A: /],
    [{ pool: "other" }, /^False Refused: .*may not use the pool other/],
    [{ image: "missing" }, /^False Waiting: there is no artifact "missing"/],
    [{ cloudInit: { userDataSecretRef: { name: "boot" } } }, /^False UserDataInvalid: .*operator\.readSecrets=true/],
  ])("%j says what is wrong, makes nothing, and can be deleted", async (keys, readiness) => {
    await stage.create(avds, "wrong", { spec: { ...idleMachine, ...keys } });
    await until("wrong").toMatch(readiness);
    const types = (await stage.get(avds, "wrong"))?.status?.conditions?.map(({ type }) => type);
    expect(types).toEqual(["Ready", readiness.source.includes("Waiting") ? "Reconciling" : "Stalled"]);
    expect(await stage.workload("wrong")).toBeUndefined();
    await stage.remove(avds, "wrong");
    await until("wrong").toBe("gone");
  });

  it("says why a node has refused the machine, and why Aether refuses a change, also while it is stopped", async () => {
    const withRoot = (size: string) => ({ image: "blank@shop", rootDisk: "kept", volumes: [{ name: "root", path: "/", size }] });
    await stage.create(avds, "tight", { spec: { ...idleMachine, ...withRoot("1Mi"), deletionPolicy: "DeleteVolumes" } });
    await until("tight").toMatch(/^False StartRefused: n1 has refused it: .* does not fit the volume root: give it 2 MiB/);
    await expect.poll(() => eventsOf("tight"), patience).toMatch(/Warning +StartRefused/);
    await stage.patch(avds, "tight", { spec: { volumes: [...withRoot("8Mi").volumes, ...withData.volumes] } });
    await until("tight").toMatch(/^True Running/);
    await stage.patch(avds, "tight", { spec: withRoot("8Mi") });
    await until("tight").toMatch(/^False DataAtStake: volume \S+\.0\.data is left unused.* annotate .* unchanged, and running$/);
    await expect.poll(() => eventsOf("tight"), patience).toMatch(/Warning +DataAtStake/);
    const consent = `aether.infra/confirm-volumes=${stage.workloadName("tight")}.0.data`;
    await kube.kubectl(["-n", "shop", "annotate", "avd/tight", consent]);
    await until("tight").toMatch(/^True Running/);
    await stage.patch(avds, "tight", { spec: withRoot("4Mi") });
    await until("tight").toMatch(/^False Refused: .* cannot shrink; .* unchanged, and running$/);
    await stage.patch(avds, "tight", { spec: { desiredState: "Stopped" } });
    await until("tight").toMatch(/^False Refused: .* cannot shrink; .* unchanged, and stopped$/);
    expect((await stage.get(avds, "tight"))?.status).toMatchObject({ state: "stopped", conditions: [{}, { type: "Stalled" }] });
    await stage.patch(avds, "tight", { spec: withRoot("16Mi") });
    await until("tight").toMatch(/^True Stopped: .* applies at its next start$/);
    const unusedAndRoot = [{ sizeBytes: 2 ** 22 }, { sizeBytes: 2 ** 23 }];
    expect(await stage.workload("tight")).toMatchObject({ state: "stopped", volumes: unusedAndRoot });
    await kube.kubectl(["-n", "shop", "delete", "avd/tight"]);
  });

  it("the status objects show the cluster and its nodes, whatever others write there", async () => {
    await until("/under-k8s", clusterStatuses).toMatch(/^True Healthy/);
    expect((await stage.get(clusterStatuses, "/under-k8s"))?.status).toMatchObject({
      phase: expect.any(String),
      leader: "n1",
      nodes: 1,
      featureLevel: 9,
    });
    const labels = async () => (await stage.get(nodeStatuses, "/n1"))?.status?.["labels"] as unknown;
    await stage.run("node", "label", "n1", "rack=r7");
    await expect.poll(labels, patience).toEqual({ disk: "ssd", rack: "r7" });
    await stage.patch(nodeStatuses, "/n1", { status: { labels: { rack: "forged" } } }, "status");
    await kube.client.create(nodeStatuses, { metadata: { name: "ghost" } });
    await expect.poll(labels, patience).toEqual({ disk: "ssd", rack: "r7" });
    await until("/ghost", nodeStatuses).toBe("gone");
  });

  it("the tutorial runs a machine, stops it and deletes it", async () => {
    const page = new ManualPage("start/machines-from-kubernetes.md");
    // The stage has the tenant shop and the person k8s already, and its disk is blank.
    const names = {
      shop: "outlet",
      k8s: "clerk",
      "debian-12-genericcloud-amd64.qcow2": "blank.raw",
      "8Gi": "4Mi",
      "1Gi": "32Mi",
    };
    const reader = new Reader(stage.cli);
    Object.assign(stage.cli.env, { KUBECONFIG: kube.kubeconfig, PATH: `${dirname(programs.kubectl)}:${process.env["PATH"]}` });
    reader.write("web.yaml", `${fillIn(page.listing("yaml"), names)}  stop: { grace: 0s }`);
    await reader.typeAll(page.block("aether tenant set"), names);
    expect((await reader.typeAll(page.block("kubectl apply"), names)).at(-1)).toMatch(/ n1 +\S+:\d+ +web-\w+ /);
    await reader.type(page.command("kubectl -n shop patch"), names);
    await until("outlet/web").toMatch(/Stopped/);
    await reader.type(page.command("kubectl delete"), names);
    await until("outlet/web").toBe("gone");
  });

  it("a migration moves a volume once, and its spec cannot change", async () => {
    await stage.addNamespace("ops", stage.accessOf("root"));
    const [volume] = (await stage.get(avds, "web"))!.status!["volumes"] as string[];
    const location = join(stage.cli.folder, "elsewhere");
    mkdirSync(join(location, "aether-volumes"), { recursive: true });
    const spec = { volume, storage: { driver: "folder", location }, cold: true, keepSource: "0s", bandwidth: "100Mi" };
    await stage.create(volumeMigrations, "move", { spec }, { namespace: "ops" });
    await stage.create(volumeMigrations, "typo", { spec: { volume: "none.0.data", node: "n1" } }, { namespace: "ops" });
    await expect(stage.patch(volumeMigrations, "ops/move", { spec: { cold: false } })).rejects.toThrow("the spec cannot change");
    await until("ops/move", volumeMigrations).toMatch(/^True Succeeded/);
    expect((await stage.get(volumeMigrations, "ops/move"))?.status).toMatchObject({
      phase: "Succeeded",
      checksum: expect.any(String),
    });
    expect(await stage.aether.workloads.volume(volume!)).toMatchObject({ location });
    expect((await stage.aether.operations.list()).operations).toHaveLength(1);
    await until("ops/typo", volumeMigrations).toMatch(/^False Waiting: there is no volume/);
    await until("web").toMatch(/^True Running/);
  });

  it("nothing is written while nothing changes, and a stop by hand is reported", async () => {
    // These are tried again and again: by the scheduler, and by the operator.
    await stage.create(avds, "waits", { spec: { ...idleMachine, constraints: { labels: { disk: "none" } } } });
    await stage.create(avds, "refused", { spec: { ...idleMachine, pool: "other" } });
    await until("waits").toMatch(/^False Unschedulable/);
    await until("refused").toMatch(/^False Refused/);
    // Events are written in order.
    await stage.create(avds, "mark", { spec: { ...idleMachine, memory: "1Ki" } });
    await expect.poll(() => eventsOf("mark"), patience).toMatch(/InvalidSpec/);
    const ofShop = () => stage.listWrites().filter((write) => write.includes("/namespaces/shop/"));
    await sleep(3_000);
    const before = ofShop();
    const all = stage.listWrites();
    const events = await stage.recordEvents();
    // Longer than every period of the operator. The bench waits for a whole minute.
    await sleep(20_000);
    // The members still write the backup and the checkpoint that follow the tests above. An alert of theirs is a change to show.
    expect([ofShop(), events.filter(({ actor }) => actor.startsWith("operator:"))]).toEqual([before, []]);
    if (!events.some(({ type }) => type.startsWith("Alert"))) expect(stage.listWrites()).toEqual(all);
    for (const name of ["waits", "refused", "mark"]) await stage.remove(avds, name);
    await stage.aether.workloads.stop(stage.workloadName("web"));
    await until("web").toMatch(/^False Stopped/);
    expect(ofShop().length).toBeGreaterThan(before.length);
    expect(events).toContainEqual(expect.objectContaining({ type: "WorkloadStopped", actor: "operator:root" }));
    await stage.aether.workloads.start(stage.workloadName("web"));
    await until("web").toMatch(/^True Running/);
  });

  it("deleting an object keeps its volumes for the next of its name, unless it says otherwise", async () => {
    const ids = async () => (await stage.workload("web"))?.volumes.map(({ id }) => id);
    const volumes = await ids();
    await kube.kubectl(["-n", "shop", "delete", "avd/web"]);
    expect([(await stage.workload("web"))?.state, await ids()]).toEqual(["removed", volumes]);
    // An object of that name in another cluster of Kubernetes neither boots on them nor deletes them.
    await stage.setCredentials("shop", await stage.addPerson("staging", "--tenant", "shop"));
    await stage.create(avds, "probe", { spec: { ...idleMachine, replicas: 0 } });
    await expect.poll(async () => (await stage.workload("probe"))?.owner, patience).toMatch(/staging@shop$/);
    await stage.create(avds, "web", { spec: { ...withData, deletionPolicy: "DeleteVolumes" } });
    await until("web").toMatch(/^False Conflict: .* was last applied by k8s@shop/);
    await kube.kubectl(["-n", "shop", "delete", "avd/web"]);
    expect([(await stage.workload("web"))?.state, await ids()]).toEqual(["removed", volumes]);
    await until("probe").toMatch(/^True Running/);
    await stage.aether.workloads.stop(stage.workloadName("probe"));
    await stage.setCredentials("shop", stage.accessOf("k8s"));
    await expect.poll(async () => (await stage.workload("synced"))?.owner, patience).toMatch(/k8s@shop$/);
    await stage.run("operator", "revoke", "staging@shop");
    await stage.create(avds, "web", { spec: { ...withData, deletionPolicy: "DeleteVolumes" } });
    await until("web").toMatch(/^True Running/);
    expect(await ids()).toEqual(volumes);
    await kube.kubectl(["-n", "shop", "delete", "avd/web"]);
    await expect.poll(() => stage.workload("web"), patience).toBeUndefined();
  });

  it("new credentials have not started the machine that a person had stopped, and those of another Aether cluster touch nothing", async () => {
    expect(await stage.workload("probe")).toMatchObject({ state: "stopped" });
    const { clusterId } = stage.aether.access();
    await until("probe").toMatch(/^False Stopped/);
    expect((await stage.get(avds, "probe"))?.status?.clusterId).toBe(clusterId);
    await stage.patch(avds, "probe", { status: { clusterId: "former" } }, "status");
    await stage.remove(avds, "probe");
    await until("probe").toMatch(/^False CredentialsChanged: .* another Aether cluster/);
    expect(await stage.workload("probe")).toMatchObject({ state: "stopped" });
    const advice = /kubectl (.*)/.exec(await stage.readiness(avds, "probe"))?.[1] ?? "";
    await kube.kubectl(advice.split(" "));
    await until("probe").toBe("gone");
    await expect.poll(() => stage.workload("probe"), patience).toBeUndefined();
  });

  it("an object that has merely gone missing deletes nothing, and is reported", async () => {
    const { spec } = (await stage.get(avds, "synced"))!;
    const before = await stage.startsOf("synced");
    await stage.operators.at(-1)?.stop();
    await stage.remove(avds, "synced");
    await stage.patch(avds, "synced", { metadata: { finalizers: [] } });
    await stage.startOperator();
    await expect
      .poll(() => eventsOf("aether-credentials"), patience)
      .toMatch(/Warning +Orphan .* runs on without its object synced/);
    await stage.create(avds, "synced", { spec });
    await until("synced").toMatch(/^True Running/);
    expect(await stage.startsOf("synced")).toEqual(before);
  });

  it("new credentials take over what the object had, and those of another tenant or cluster of Kubernetes touch nothing", async () => {
    const { spec } = (await stage.get(avds, "synced"))!;
    const before = await stage.startsOf("synced");
    await stage.setCredentials("shop", stage.accessOf("root"));
    await until("synced").toMatch(/^False CredentialsChanged/);
    await stage.setCredentials("shop", Buffer.from("-----BEGIN CERTIFICATE-----\n"));
    await until("synced").toMatch(/^False CredentialsInvalid: access.pem .* holds no certificate/);
    const second = await stage.addPerson("second", "--tenant", "shop");
    await stage.setCredentials("shop", Buffer.from(`\uFEFF${second.toString().replaceAll("\n", "\r\n")}`));
    await expect.poll(async () => (await stage.workload("synced"))?.owner, patience).toMatch(/\/second@shop$/);
    await until("synced").toMatch(/^True Running/);

    // The same object as another cluster of Kubernetes would have it: without a status, and with its own credentials.
    await stage.operators.at(-1)?.stop();
    await stage.remove(avds, "synced");
    await stage.patch(avds, "synced", { metadata: { finalizers: [] } });
    await stage.setCredentials("shop", stage.accessOf("k8s"));
    await stage.create(avds, "synced", { spec: { ...spec, memory: "64Mi" } });
    await stage.startOperator();
    await until("synced").toMatch(/^False Conflict: .* belongs to the owner .*second@shop/);
    await kube.kubectl(["-n", "shop", "delete", "avd/synced"]);
    expect(await stage.startsOf("synced")).toEqual(before);
  });

  it("a namespace is deleted with its machines, although its credentials go at the same time", async () => {
    await stage.addNamespace("brief");
    await stage.create(avds, "one", { spec: idleMachine }, { namespace: "brief" });
    await until("brief/one").toMatch(/^False CredentialsMissing/);
    await stage.setCredentials("brief", stage.accessOf("k8s"));
    await until("brief/one").toMatch(/^True Running/);
    await stage.remove(namespaces, "/brief");
    await expect.poll(() => stage.get(namespaces, "/brief"), patience).toBeUndefined();
    expect(await stage.workload("brief/one")).toBeUndefined();
  });

  it("the credentials follow a rotation of the cluster secret, also across a restart", async () => {
    await stage.create(avds, "last", { spec: { ...idleMachine, replicas: 0 } });
    await until("last").toMatch(/^True Running/);
    await stage.run("operator", "revoke", "second@shop");
    // This client is in no Secret, and follows only while it is used.
    const using = setInterval(() => void stage.aether.cluster.level().catch(() => undefined), 2_000);
    await stage.run("cluster", "rotate-secret", "--yes").finally(() => clearInterval(using));
    expect((await stage.get(secrets, "aether-credentials")) as Secret | undefined).toHaveProperty(["data", "renewed.pem"]);
    await stage.operators.at(-1)?.stop();
    // It is listed first, and has only the file with the old certificate.
    await stage.addNamespace("aaa", stage.accessOf("k8s"));
    await stage.startOperator();
    await stage.patch(avds, "last", { spec: { priority: 10 } });
    await until("last").toMatch(/^True Running/);
    await expect.poll(() => stage.get(secrets, "aaa/aether-credentials"), patience).toHaveProperty(["data", "renewed.pem"]);
  });

  it("Ready is unknown while the credentials are refused or Aether is away, and Kubernetes has refused nothing", async () => {
    await stage.run("operator", "revoke", "k8s@shop");
    await until("last").toMatch(/^Unknown CredentialsRefused: .*revoked/);
    await stage.cli.killMember("n1");
    await until("/under-k8s", clusterStatuses).toMatch(/^Unknown AetherUnreachable: no member answers/);
    await until("/n1", nodeStatuses).toMatch(/^Unknown/);
    expect(stage.denials).toEqual([]);
  });
});

/**
 * A role's charts, from its spec through the launcher and the real Helm into a real API server. There is no kubelet, so the test says when
 * a pod is ready. The test is in this package because the API server is.
 */
import { spawn, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { makeGatherBench } from "@aether/cli/internal/bundles/gather/testing/gather-bench";
import { writeFiles } from "@aether/cli/internal/bundles/gather/testing/services";
import { makeFakeRoot, signedBundle } from "@aether/node/internal/agent/bundles/testing/fake-root";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasKubernetes, KubeCluster, programs } from "./kube-cluster.ts";

interface Claim {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
}

const chart = {
  "charts/core/Chart.yaml": "apiVersion: v2\nname: core\nversion: 1.0.0\n",
  "charts/core/templates/map.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: core}
data: {band: "{{ .Values.band }}", key: "{{ .Values.key }}"}
`,
  "charts/core/templates/pod.yaml": `{{ if .Values.pod }}
apiVersion: v1
kind: Pod
metadata: {name: "{{ .Values.pod }}"}
spec: {containers: [{name: amf, image: amf}]}
{{ end }}`,
  "charts/core/templates/claim.yaml": `{{ if .Values.claim }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: "{{ .Values.claim }}"}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
{{ end }}`,
};

describe.skipIf(!hasKubernetes)("a role's releases", { timeout: 400_000 }, () => {
  const kube = new KubeCluster();
  beforeAll(() => kube.start(), 250_000);
  afterAll(() => kube.dispose());

  function makeHost() {
    const env = { HOME: kube.folder, PATH: `${dirname(programs.helm)}:${dirname(programs.kubectl)}` };
    const host = makeFakeRoot({
      helm: (words, { input }) => kube.run("helm", words, input),
      kubectl: (words) => kube.run("kubectl", words),
      sh(words) {
        const { status, stdout, stderr } = spawnSync("/bin/sh", words, { env, encoding: "utf8" });
        return { code: status, stdout, stderr };
      },
    });
    host.write("/etc/rancher/rke2/rke2.yaml", readFileSync(kube.kubeconfig));
    host.write("/etc/core-keys.yaml", "key: of the host\n");
    return host;
  }

  async function bundleOf(sequence: number, namespace: string, values: string, seconds = 60) {
    const bench = makeGatherBench();
    writeFiles(bench.folder, chart);
    const keys = `namespace: ${namespace}, values: {${values}}, host_values: [/etc/core-keys.yaml], timeout_seconds: ${seconds}`;
    const spec = `helm_charts: [{name: site, path: charts}]\nhelm_releases: [{name: core, chart: site/core, ${keys}}]`;
    return signedBundle({ sequence, components: [await bench.gather("charts", spec)] });
  }

  const read = (namespace: string, path: string) =>
    kube.client.request<Record<string, unknown>>("GET", `/api/v1/namespaces/${namespace}/${path}`);
  const dataIn = async (namespace: string) => (await read(namespace, "configmaps/core"))["data"];

  async function makeReady(namespace: string, pod: string): Promise<void> {
    const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
    await kube.client.request("PUT", `/api/v1/namespaces/${namespace}/pods/${pod}/status`, {
      ...(await read(namespace, `pods/${pod}`)),
      status,
    });
  }

  /** Binds the namespace's claims, which Helm waits for, until `run` has ended. */
  async function binding<T>(namespace: string, run: Promise<T>): Promise<T> {
    const status = { phase: "Bound" };
    while ((await Promise.race([run, sleep(300, null)])) === null)
      for (const claim of await readClaims(namespace)) {
        const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${claim.metadata.name}/status`;
        await kube.client.request("PUT", path, { ...claim, status }).catch(() => undefined);
      }
    return run;
  }

  const readClaims = async (namespace: string) => (await read(namespace, "persistentvolumeclaims"))["items"] as Claim[];
  /** Without a controller manager, a deleted claim stays in the list. */
  const claimsIn = async (namespace: string) =>
    (await readClaims(namespace)).filter(({ metadata }) => !metadata.deletionTimestamp).map(({ metadata }) => metadata.name);
  const notesOf = ({ events }: ReturnType<typeof makeHost>): string =>
    events.flatMap((event) => (event.type === "note" ? event.text : [])).join("\n");

  it("keep and name a volume claim that an upgrade or a rollback drops, and use it again", async () => {
    const host = makeHost();
    await binding("kept", host.launch("install", await bundleOf(1, "kept", "claim: old")));
    const upgraded = await binding("kept", host.launch("upgrade", await bundleOf(2, "kept", "claim: new")));
    expect([upgraded, await claimsIn("kept")]).toMatchObject([{ outcome: "changed" }, ["new", "old"]]);
    expect(notesOf(host)).toMatch(/no longer has .* stay: PersistentVolumeClaim kept\/old/);
    expect([await host.launch("rollback"), await claimsIn("kept")]).toMatchObject([{ outcome: "changed" }, ["new", "old"]]);
    expect(notesOf(host)).toMatch(/no longer has .* stay: PersistentVolumeClaim kept\/new/);
  });

  it("keep the old and the new claim when a failed upgrade is undone", async () => {
    const host = makeHost();
    await binding("undone", host.launch("install", await bundleOf(1, "undone", "band: 78, claim: old")));
    const failed = await host.launch("upgrade", await bundleOf(2, "undone", "band: 41, claim: new", 2));
    expect(failed).toMatchObject({ outcome: "failed", left: [] });
    expect([await dataIn("undone"), await claimsIn("undone")]).toMatchObject([{ band: "78" }, ["new", "old"]]);
    expect(notesOf(host)).toMatch(/is undone, .* stay: PersistentVolumeClaim undone\/new/);
  });

  it("are not upgraded without kubectl if a claim is at stake, and go back if a new claim was never made", async () => {
    const host = makeHost();
    await binding("bare", host.launch("install", await bundleOf(1, "bare", "band: 78, claim: old")));
    const invalid = await host.launch("upgrade", await bundleOf(2, "bare", "band: 41, claim: NO_NAME"));
    expect(invalid).toMatchObject({ outcome: "failed", left: [] });
    delete host.programs["kubectl"];
    const { error } = await host.launch("upgrade", await bundleOf(3, "bare", "band: 41"));
    expect(error?.message).toMatch(/bare\/old.*no kubectl/);
    expect([await dataIn("bare"), await claimsIn("bare")]).toMatchObject([{ band: "78" }, ["old"]]);
  });

  it("are installed with their values, and the installation ends only when their pods are ready", async () => {
    const host = makeHost();
    const installing = host.launch("install", await bundleOf(1, "ready", "band: 78, pod: amf"));
    await expect.poll(() => read("ready", "pods/amf"), { timeout: 60_000, interval: 500 }).toBeDefined();
    expect(await Promise.race([installing, new Promise((resolve) => setTimeout(resolve, 3_000, "waiting"))])).toBe("waiting");
    await makeReady("ready", "amf");
    expect(await installing).toMatchObject({ outcome: "changed" });
    expect(await dataIn("ready")).toEqual({ band: "78", key: "of the host" });
    expect((await host.launch("check")).outcome).toBe("unchanged");
    expect(await host.launch("remove")).toMatchObject({ outcome: "changed", kept: [expect.stringContaining("ready/core")] });
    expect(await dataIn("ready")).toBeDefined();
  });

  it("go back when an upgrade does not become ready", async () => {
    const host = makeHost();
    await host.launch("install", await bundleOf(1, "slow", "band: 78"));
    const failed = await host.launch("upgrade", await bundleOf(2, "slow", "band: 41, pod: amf", 2));
    expect(failed).toMatchObject({ outcome: "failed", left: [], error: { message: expect.stringContaining("is not ready") } });
    expect([await dataIn("slow"), (await host.launch("check")).outcome]).toMatchObject([{ band: "78" }, "unchanged"]);
  });

  it("are shared by two hosts: the one that is behind leaves them alone, and a rollback takes them back", async () => {
    const ahead = makeHost();
    const behind = makeHost();
    await ahead.launch("install", await bundleOf(1, "shared", "band: 78"));
    await ahead.launch("upgrade", await bundleOf(2, "shared", "band: 41"));
    expect(await behind.launch("install", await bundleOf(1, "shared", "band: 78"))).toMatchObject({ outcome: "changed" });
    expect(await dataIn("shared")).toMatchObject({ band: "41" });
    expect(await ahead.launch("rollback")).toMatchObject({ outcome: "changed" });
    expect(await dataIn("shared")).toMatchObject({ band: "78" });
  });

  it("go on after Helm was killed in its wait", async () => {
    const host = makeHost();
    const helm = host.programs["helm"]!;
    host.programs["helm"] = async (words, options) => {
      if (words[0] !== "upgrade") return helm(words, options);
      const env = { HOME: kube.folder };
      const child = spawn(programs.helm, [...words, "--timeout=5m"], { env, stdio: ["pipe", "ignore", "ignore"] });
      child.stdin.end(options.input);
      await expect.poll(() => read("cut", "pods/amf"), { timeout: 60_000, interval: 500 }).toBeDefined();
      child.kill("SIGKILL");
      return { code: null };
    };
    const bundle = await bundleOf(1, "cut", "band: 78, pod: amf", 5);
    expect((await host.launch("install", bundle)).outcome).toBe("failed");
    host.programs["helm"] = helm;
    await makeReady("cut", "amf");
    const result = await host.launch("install", bundle);
    expect(result).toMatchObject({ outcome: "changed", steps: [{}, { text: expect.stringContaining("is pending-install") }] });
  });

  it("never replace a release that somebody else has installed", async () => {
    const host = makeHost();
    writeFiles(kube.folder, chart);
    await kube.run("helm", ["install", "core", "./charts/core", "--namespace=taken", "--create-namespace", "--set=band=3"]);
    const { error } = await host.launch("install", await bundleOf(1, "taken", "band: 78"));
    expect([error?.message, await dataIn("taken")]).toMatchObject([expect.stringContaining("has not installed"), { band: "3" }]);
  });
});

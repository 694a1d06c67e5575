/** From real sources, through the gatherers and the launcher, to the real programs. The host is a folder, and the daemons are the test's own. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { BundledImage } from "@aether/core/internal/bundles/components/images";
import { makeFakeRoot, signedBundle } from "@aether/node/internal/agent/bundles/testing/fake-root";
import { buildExampleImage, hasRegistry, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { makeGatherBench } from "./testing/gather-bench.ts";
import { commitFiles, hasHelm, helmRelease, packTarball, serveFiles, toolsFolder, writeFiles } from "./testing/services.ts";

const long = { timeout: 180_000 };
const dockerFolder = join(toolsFolder, "aether-docker/usr");
const canRunDocker = existsSync(dockerFolder) && spawnSync("unshare", ["--net", "--mount", "true"]).status === 0;

const real =
  (program: string, env: NodeJS.ProcessEnv, ...first: string[]) =>
  async (words: readonly string[]) => {
    const { error, stdout, stderr } = await runToEnd(program, [...first, ...words], { env, timeout: 120_000 });
    return { code: error === null ? 0 : 1, stdout, stderr };
  };

/** In namespaces of their own, with an empty /run and no network, so that they meet nothing of this computer. */
async function startDocker(folder: string) {
  const env = { PATH: `${dockerFolder}/bin:${dockerFolder}/sbin:/usr/bin:/bin`, HOME: folder, CONTAINERD_SNAPSHOTTER: "native" };
  const socket = `unix://${folder}/docker.sock`;
  const containerd = `${folder}/containerd.sock`;
  const daemon = {
    hosts: [socket],
    containerd,
    "data-root": `${folder}/docker`,
    "storage-driver": "vfs",
    bridge: "none",
    iptables: false,
  };
  writeFiles(folder, {
    "daemon.json": JSON.stringify({ ...daemon, "deprecated-key-path": `${folder}/key.json` }),
    "containerd.toml":
      'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]',
  });
  const script =
    'mount -t tmpfs run /run || exit; containerd -c containerd.toml --root "$PWD/containerd" -a "$1" & exec dockerd --config-file daemon.json';
  const words = [
    "--pdeathsig",
    "KILL",
    "unshare",
    "--net",
    "--mount-proc",
    "--pid",
    "--kill-child",
    "sh",
    "-c",
    script,
    "sh",
    containerd,
  ];
  const child = spawn("setpriv", words, { cwd: folder, env, stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  child.stderr.on("data", (chunk: Buffer) => (log += chunk.toString()));
  const closed = once(child, "close");
  onTestFinished(async () => void (child.kill("SIGKILL"), await closed));
  await expect.poll(() => child.exitCode !== null || log.includes("API listen on"), { timeout: 90_000 }).toBe(true);
  expect(child.exitCode, log.slice(-1_000)).toBeNull();
  return {
    docker: real(`${dockerFolder}/bin/docker`, env, "--host", socket),
    ctr: real(`${dockerFolder}/bin/ctr`, env, "--address", containerd),
  };
}

it.skipIf(!hasRegistry() || !canRunDocker)(
  "an image goes from a registry with a login into Docker and containerd, also from the cache",
  long,
  async () => {
    const bench = makeGatherBench();
    const open = await startRegistry(bench.folder);
    buildExampleImage(join(bench.folder, "image.tar"));
    const pushed = await pushArchive(open, "team/web", join(bench.folder, "image.tar")).finally(() => void open.close());
    // bcrypt of "secret".
    writeFiles(bench.folder, { htpasswd: "reader:$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n" });
    const registry = await startRegistry(bench.folder, { htpasswd: { realm: "test", path: join(bench.folder, "htpasswd") } });
    onTestFinished(() => registry.close());
    writeFiles(bench.folder, { "auth.json": JSON.stringify({ auths: { [registry.host]: { auth: btoa("reader:secret") } } }) });
    bench.env["REGISTRY_AUTH_FILE"] = join(bench.folder, "auth.json");
    const name = `${registry.host}/team/web`;
    const spec = `docker: {}\nimages: {list: ["${name}", "${name}:single@${pushed.single}"]}`;
    const component = await bench.gather("images", spec);
    expect([bench.pins.get(`image ${name}:latest`), Object.keys(component.files).length]).toEqual([[pushed.latest], 3]);
    await registry.close();
    expect((await bench.gather("images", spec)).settings).toEqual(component.settings);

    const { docker, ctr } = await startDocker(bench.folder);
    const host = makeFakeRoot({ docker });
    expect(await host.launch("install", signedBundle({ components: [component] }))).toMatchObject({ outcome: "changed" });
    const { images } = component.settings as { images: BundledImage[] };
    expect((await docker(["image", "inspect", "--format", "{{.Id}}", `${name}:single`])).stdout.trim()).toBe(images[0]?.id);
    expect((await host.launch("check")).outcome).toBe("unchanged");
    await docker(["rmi", name]);
    expect((await host.launch("repair")).steps).toMatchObject([{ text: `Docker lacks ${name}:latest: load it` }]);

    // RKE2's ctr is containerd's. Its crictl is not to be had, so the id is read from the manifest that containerd has under the name.
    const crictl = async (words: readonly string[]) => {
      const digest = /sha256:\w+(?= +\d)/.exec(
        (await ctr(["-n", "k8s.io", "images", "list", `name=="${words.at(-1)}"`])).stdout,
      )?.[0];
      if (digest === undefined) return { code: 1 };
      const { config } = JSON.parse((await ctr(["-n", "k8s.io", "content", "get", digest])).stdout) as {
        config: { digest: string };
      };
      return { stdout: JSON.stringify({ status: { id: config.digest } }) };
    };
    const node = makeFakeRoot({
      "/var/lib/rancher/rke2/bin/ctr": (words) => ctr(words.slice(2)),
      "/var/lib/rancher/rke2/bin/crictl": crictl,
    });
    const forRke2 = signedBundle({ components: [{ ...component, settings: { into: ["rke2"], images } }] });
    expect(await node.launch("install", forRke2)).toMatchObject({ outcome: "changed" });
    expect((await ctr(["-n", "k8s.io", "images", "list", "--quiet"])).stdout).toContain(`${name}@${pushed.single}`);
  },
);

it.skipIf(!hasHelm())(
  "the installed Helm renders the installed charts with their dependencies, with no repository",
  long,
  async () => {
    const bench = makeGatherBench();
    const { version, files } = helmRelease();
    const chart = (name: string, more = "") => `apiVersion: v2\nname: ${name}\nversion: 1.2.0\n${more}`;
    const map = (name: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: of-${name}}\n`;
    const server = await serveFiles({
      ...files,
      "db-1.2.0.tgz": packTarball({ "db/Chart.yaml": chart("db"), "db/templates/map.yaml": map("db") }),
      "index.yaml": "apiVersion: v1\nentries: {db: [{apiVersion: v2, name: db, version: 1.2.0, urls: [db-1.2.0.tgz]}]}",
    });
    onTestFinished(server.close);
    commitFiles(join(bench.folder, "charts"), {
      "core/Chart.yaml": chart("core", "dependencies: [{name: plane, version: 1.2.0, repository: 'file://../plane'}]"),
      "plane/Chart.yaml": chart("plane", `dependencies: [{name: db, version: ^1.0.0, repository: '${server.url}'}]`),
      "plane/templates/map.yaml": map("plane"),
    });
    const spec = `helm: {version: ${version}, source: "${server.url}"}\nhelm_charts: [{name: all, repo: charts, ref: v1}]`;
    const components = [await bench.gather("helm", spec), await bench.gather("charts", spec)];
    server.close();
    expect((await bench.gather("charts", spec)).files).toEqual(components[1]?.files);
    const host = makeFakeRoot();
    const helm = (host.programs["/usr/local/bin/helm"] = real(join(host.root, "usr/local/bin/helm"), { HOME: bench.folder }));
    expect(await host.launch("install", signedBundle({ components }))).toMatchObject({ outcome: "changed" });
    const { stdout, stderr } = await helm(["template", join(host.root, "var/lib/aether-ops/helm-charts/all/core")]);
    expect([stderr, stdout.match(/of-\w+/g)?.toSorted()]).toEqual(["", ["of-db", "of-plane"]]);
  },
);

const python = "/usr/bin/python3";

it.skipIf(spawnSync(python, ["-m", "pip", "--version"]).status !== 0)(
  "pip installs from the wheelhouse what the index had for the host",
  long,
  async () => {
    const bench = makeGatherBench();
    const server = await serveFiles();
    onTestFinished(server.close);
    const publish = (name: string, version: string, platform: string, needs = ""): void => {
      const file = `${name}-${version}-py3-none-${platform}.whl`;
      const about = `${name}-${version}.dist-info`;
      const metadata = `Metadata-Version: 2.1\nName: ${name}\nVersion: ${version}\n${needs}`;
      writeFiles(bench.folder, {
        [`${about}/METADATA`]: metadata,
        [`${about}/WHEEL`]: "Wheel-Version: 1.0\n",
        [`${about}/RECORD`]: "",
      });
      execFileSync(python, ["-m", "zipfile", "-c", file, about], { cwd: bench.folder });
      const bytes = (server.files[file] = readFileSync(join(bench.folder, file)));
      server.files[`${name}/`] =
        `${String(server.files[`${name}/`] ?? "")}<a href="/${file}#sha256=${hash("sha256", bytes)}">${file}</a>`;
    };
    const machine = process.arch === "arm64" ? "aarch64" : "x86_64";
    publish("radio", "1.0", "any", "Requires-Dist: codec\n");
    publish("codec", "2.0", `manylinux_2_28_${machine}`);
    publish("codec", "3.0", `manylinux_2_39_${machine}`);
    const component = await bench.gather("wheelhouse", `wheelhouse: {requirements: [radio>=1], index_url: "${server.url}"}`);
    expect(Object.keys(component.files)).toEqual([
      `codec-2.0-py3-none-manylinux_2_28_${machine}.whl`,
      "radio-1.0-py3-none-any.whl",
    ]);
    server.close();
    const host = makeFakeRoot({ python3: real(python, bench.env) });
    expect(await host.launch("install", signedBundle({ components: [component] }))).toMatchObject({ outcome: "changed" });
    writeFiles(bench.folder, { "pip.conf": host.read("/etc/pip.conf").replace("/var/", `${host.root}/var/`) });
    const pip = real(python, { ...bench.env, PIP_CONFIG_FILE: join(bench.folder, "pip.conf") }, "-m", "pip");
    expect((await pip(["install", "--target", join(bench.folder, "site"), "radio"])).stdout).toContain(
      "installed codec-2.0 radio-1.0",
    );
  },
);

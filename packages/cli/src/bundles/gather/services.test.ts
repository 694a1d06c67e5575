import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { addOnrampAccounts } from "./aether-ops.ts";
import { findChartImages } from "./chart-images.ts";
import { architecture, makeGatherBench, readSections } from "./testing/gather-bench.ts";
import { commitFiles, listChecksums, packTarball, serveFiles, writeFiles, type Files } from "./testing/services.ts";

it("the sections' faults are all told at once", () => {
  const role = readSections(`
docker: {daemon: {hosts: [x]}}
rke2: {version: v1.35.3+rke2r3, config: {token: x, cluster-cdir: y}}
images: {extra: [redis]}
helm_charts: [{name: ../up, repo: --upload-pack=x}]
wheelhouse: {requirements: ["-e ."]}
aether_ops: {version: v1, ref: main, onramp_password: x}`);
  expect("errors" in role && role.errors.map(({ message }) => message.split(" ")[0])).toEqual([
    ...[
      "docker.daemon.hosts",
      "rke2.config.token",
      "rke2.config.cluster-cdir",
      "images.extra",
      "helm_charts[0].name",
      "helm_charts[0].repo",
    ],
    ...["wheelhouse.requirements[0]", "aether_ops.ref", "aether_ops.onramp_password"],
  ]);
});

it("Docker is Debian's, and the values of daemon.json keep their types", async () => {
  const { settings, debs } = await makeGatherBench().gather(
    "docker",
    'docker: {daemon: {mtu: 9000, debug: null, ipv6: false, log-opts: {max-file: "3"}}}',
  );
  expect([settings, debs]).toEqual([
    { daemon: { mtu: 9000, ipv6: false, "log-opts": { "max-file": "3" } }, users: [] },
    ["docker.io", "apparmor"],
  ]);
});

it("RKE2 comes with its variants' images and the template's keys, but not its token; a changed download is refused", async () => {
  const units = { "lib/systemd/system/rke2-server.service": "", "lib/systemd/system/rke2-agent.service": "" };
  const release: Files = { [`rke2.linux-${architecture}.tar.gz`]: packTarball({ "./bin/rke2": "program", ...units }) };
  for (const set of ["core", "canal", "multus"]) release[`rke2-images-${set}.linux-${architecture}.tar.zst`] = set;
  release[`sha256sum-${architecture}.txt`] = listChecksums(release);
  const server = await serveFiles(
    Object.fromEntries(Object.entries(release).map(([name, bytes]) => [`v1.35.3%2Brke2r3/${name}`, bytes])),
  );
  onTestFinished(server.close);
  const bench = makeGatherBench();
  writeFiles(bench.folder, {
    "templates/rke2-config.yaml.tmpl": Buffer.from(
      "\uFEFFtoken: known\r\nnode-name: {{.Hostname}}\r\ncni: [multus, canal]\r\n",
      "utf16le",
    ),
    "templates/profile.d/rke2.sh": "umask 027\r\n",
  });
  const spec = (variants: string) =>
    `rke2: {version: v1.35.3+rke2r3, source: "${server.url}", image_mode: core+variant, variants: [${variants}],
      config: {write-kubeconfig-mode: 0640}}`;
  await expect(bench.gather("rke2", `templates_dir: templates\n${spec("canal")}`)).rejects.toThrow("network plugin multus");
  const { settings, files, placed } = await bench.gather("rke2", `templates_dir: templates\n${spec("canal, multus")}`);
  expect(settings).toEqual({ version: "v1.35.3+rke2r3", config: { cni: ["multus", "canal"], "write-kubeconfig-mode": "0640" } });
  expect([Object.keys(files).length, String(files["release/bin/rke2"]), bench.warnings[0]]).toEqual([
    6,
    "program",
    expect.stringContaining("token is left out"),
  ]);
  expect(placed).toMatchObject([{ content: "umask 027\n" }]);
  await expect(bench.gather("rke2", spec("canal, cilium"))).rejects.toThrow("does not list rke2-images-cilium");
  server.files[`v1.35.3%2Brke2r3/rke2-images-core.linux-${architecture}.tar.zst`] = "changed";
  await expect(makeGatherBench().gather("rke2", spec("canal"))).rejects.toThrow("has the digest");
});

it.each([
  ["v1.35.3", "ingress-controller: traefik", ["traefik"], 0],
  ["v1.35.3", "ingress-controller: ingress-nginx", [], 0],
  ["v1.36.3", "ingress-controller: [ingress-nginx, traefik]", ["ingress-nginx"], 0],
  ["v1.36.3", "nonroot-devices: true", [], 1],
])("RKE2 %s with %s gets the further images %j, and %i warnings", async (version, config, expected, warnings) => {
  const units = { "lib/systemd/system/rke2-server.service": "", "lib/systemd/system/rke2-agent.service": "" };
  const release: Files = { [`rke2.linux-${architecture}.tar.gz`]: packTarball({ "./bin/rke2": "program", ...units }) };
  for (const set of ["", "-traefik", "-ingress-nginx"]) release[`rke2-images${set}.linux-${architecture}.tar.zst`] = "images";
  release[`sha256sum-${architecture}.txt`] = listChecksums(release);
  const server = await serveFiles(
    Object.fromEntries(Object.entries(release).map(([name, bytes]) => [`${version}%2Brke2r1/${name}`, bytes])),
  );
  onTestFinished(server.close);
  const bench = makeGatherBench();
  const { files } = await bench.gather(
    "rke2",
    `rke2: {version: ${version}+rke2r1, source: "${server.url}", config: {${config}}}`,
  );
  expect(Object.keys(files).flatMap((name) => /rke2-images-([\w-]+)/.exec(name)?.[1] ?? [])).toEqual(expected);
  expect(bench.warnings).toHaveLength(warnings);
});

it("images are found in values, in subcharts with their parent's overrides, and in templates", async () => {
  const database = {
    "db/Chart.yaml": "name: db",
    "db/values.yaml": "image: {registry: docker.io, repository: old/db, tag: 8.10}",
  };
  const files: Files = {
    "core/Chart.yaml": "name: core\nappVersion: 2.0\ndependencies: [{name: db, alias: store}]",
    "core/values.yaml": `
images: {repository: ghcr.io/team/, tags: {amf: "amf:1", init: "quay.io/other/init:2"}}
web: {image: {repository: team/web, tag: ""}, sidecars: [{image: "team/side:3"}, {image: team/untagged}, {image: "{{ .Values.x }}:1"}]}
worker: {image: "REGISTRY/NAME:TAG"}
store: {image: {repository: new/db}}`,
    "core/templates/job.yaml": '  - image: "team/job:4"\n  - image: {{ .Values.image }}',
    "core/templates/tests/probe.yaml": "  image: team/probe:5",
    "core/charts/db-1.0.0.tgz": packTarball(database),
  };
  const warnings: string[] = [];
  const tree = new Map(Object.entries(files).map(([path, content]) => [path, { bytes: Buffer.from(content), mode: 0o644 }]));
  expect((await findChartImages(tree, (text) => warnings.push(text))).toSorted()).toEqual([
    ...["docker.io/new/db:8.10", "ghcr.io/team/amf:1", "quay.io/other/init:2", "team/job:4", "team/side:3", "team/web:2.0"],
  ]);
  expect(warnings).toEqual([
    expect.stringContaining("team/untagged has no tag"),
    expect.stringContaining("NAME:TAG is not the name"),
  ]);
});

it("all images that are gone are told at once, except those that a name or a pattern excludes", async () => {
  const server = await serveFiles();
  onTestFinished(server.close);
  const { host } = new URL(server.url);
  const a = `${host}/team/a:1`;
  const b = `${host}/team/b:1`;
  const c = `${host}/team/c:1`;
  const d = `${host}/old/d:1`;
  const lists = { list: [a, b, c, d], exclude: [c, `${host}/old/*`] };
  await expect(makeGatherBench().gather("images", `docker: {}\nimages: ${JSON.stringify(lists)}`)).rejects.toMatchObject({
    message: `their registries do not have these images:\n  ${a}\n  ${b}`,
  });
});

it("a tag of a repository stays at its pinned commit, and a link cannot reach outside the tree", async () => {
  const bench = makeGatherBench();
  const repository = join(bench.folder, "charts");
  const spec = "helm_charts: [{name: core, repo: charts, ref: v1}]";
  commitFiles(repository, { "Chart.yaml": "name: first" });
  expect((await bench.gather("charts", spec)).files).toEqual({ "core/Chart.yaml": Buffer.from("name: first") });
  symlinkSync(join(repository, "Chart.yaml"), join(repository, "outside"));
  commitFiles(repository, { "Chart.yaml": "name: second" });
  expect((await bench.gather("charts", spec)).files).toEqual({ "core/Chart.yaml": Buffer.from("name: first") });
  bench.pins.clear();
  await expect(bench.gather("charts", spec)).rejects.toThrow("the link outside leads outside the tree");
  await expect(bench.gather("charts", spec.replace("v1", "v2"))).rejects.toThrow("has no branch or tag v2");
});

it("OnRamp is set to work offline and patched, and aether-ops gets its program, unit and accounts", async () => {
  const bench = makeGatherBench();
  const tasks = "- apt: {name: [git, jq]}\n- apt: {name: nano, state: absent}";
  commitFiles(join(bench.folder, "onramp"), {
    "vars/main.yml": "airgapped:\n  enabled: false",
    "hosts.ini": "[all]",
    "gnb.yaml": "old",
    "tasks.yml": tasks,
  });
  writeFiles(bench.folder, { "ops.tar.gz": packTarball({ "aether-ops": "program", "deploy/aether-ops.service": "[Service]" }) });
  const spec = `debs: [git]\naether_ops: {version: v1, source: ops.tar.gz}\nonramp: {repo: onramp, patches: [{target: gnb.yaml, content: new}]}`;
  const { files, placed } = await bench.gather("aether_ops", spec);
  const read = (path: string): string =>
    (placed.find((file) => file.path.endsWith(`/aether-onramp/${path}`))!.content as Buffer).toString();
  expect([parse(read("vars/main.yml")), read("gnb.yaml")]).toEqual([{ airgapped: { enabled: true } }, "new"]);
  expect([Object.keys(files), bench.warnings]).toEqual([
    ["hosts.ini", "aether-ops", "aether-ops.service"],
    [expect.stringContaining("may install jq;")],
  ]);
  await expect(bench.gather("aether_ops", spec.replace("gnb.yaml", "gnb.yml"))).rejects.toThrow("has no file gnb.yml");
  const role = readSections(spec);
  expect("spec" in role && addOnrampAccounts(role.spec).service_account).toMatchObject([
    { name: "aether-ops" },
    { name: "aether", login: true },
  ]);
});

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { imageBlobName } from "@aether/core/internal/bundles/components/images";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { makeFakeRoot, signedBundle } from "../testing/fake-root.ts";
import { addSystemd } from "../testing/fake-services.ts";
import { withLogin } from "./aether-ops.ts";

it("Docker is configured, started and opened to its users; a configuration that stops it is taken back", async () => {
  const host = makeFakeRoot({ docker: () => ({}) });
  const systemd = addSystemd(host, () => !host.read("/etc/docker/daemon.json").includes("no-such-key"));
  host.programs["gpasswd"] = ([, user]) => (host.write("/etc/group", `${host.read("/etc/group")}docker:x:990:${user}\n`), {});
  const bundle = (daemon: object, sequence: number) =>
    signedBundle({ sequence, components: [{ kind: "docker", settings: { daemon, users: ["ran"] } }] });
  expect((await host.launch("install", bundle({ mtu: 9000 }, 1))).outcome).toBe("changed");
  expect((await host.launch("check")).outcome).toBe("unchanged");
  expect((await host.launch("upgrade", bundle({ "no-such-key": true }, 2))).error?.message).toContain(
    "docker.service did not start",
  );
  expect([JSON.parse(host.read("/etc/docker/daemon.json")), [...systemd.running]]).toEqual([{ mtu: 9000 }, ["docker.service"]]);
  host.programs["docker"] = () => ({ code: 1 });
  expect((await host.launch("check")).steps).toMatchObject([{ text: "Docker does not answer: restart it" }]);
});

function imageBundle(into: string, version: string, sequence = 1) {
  const manifest = `manifest ${version}`;
  const config = `config ${version}`;
  const layer = `layer ${version}`;
  const mediaType = "application/vnd.oci.image.manifest.v1+json";
  const image = {
    names: ["docker.io/team/gnb:1"],
    id: digestOf(config),
    manifest: { digest: digestOf(manifest), mediaType },
    layers: [digestOf(layer)],
  };
  const files = Object.fromEntries([manifest, config, layer].map((part) => [imageBlobName(digestOf(part)), part]));
  return signedBundle({ sequence, components: [{ kind: "images", settings: { into: [into], images: [image] }, files }] });
}

/** The id of the image in an archive, as a store computes it. */
function idIn(archive: string): string {
  const read = (name: string): string => execFileSync("tar", ["-xOf", archive, name], { encoding: "utf8" });
  return digestOf(read((JSON.parse(read("manifest.json")) as [{ Config: string }])[0].Config));
}

it("a tag that leads to another image is drift, and a load that says it worked is not believed", async () => {
  const docker = { id: "", isDeaf: false };
  const host = makeFakeRoot({
    docker(words) {
      if (words[0] === "load" && !docker.isDeaf) docker.id = idIn(words.at(-1)!);
      return { code: docker.id === "" ? 1 : 0, stdout: docker.id };
    },
  });
  expect((await host.launch("install", imageBundle("docker", "a"))).outcome).toBe("changed");
  Object.assign(docker, { id: digestOf("another"), isDeaf: true });
  expect((await host.launch("check")).steps[0]?.text).toContain("docker.io/team/gnb:1 is another image in Docker");
  expect((await host.launch("repair")).error?.message).toContain("not in effect");
  docker.isDeaf = false;
  expect([(await host.launch("repair")).outcome, docker.id]).toEqual(["changed", digestOf("config a")]);
});

it("a new image reaches RKE2 although RKE2 itself does not change, and the old archive goes", async () => {
  let id = "";
  const host = makeFakeRoot({
    "/var/lib/rancher/rke2/bin/ctr": (words) => ((id = idIn(words.at(-1)!)), {}),
    "/var/lib/rancher/rke2/bin/crictl": () => ({ stdout: id && JSON.stringify({ status: { id } }) }),
  });
  const folder = join(host.root, "var/lib/rancher/rke2/agent/images");
  await host.launch("install", imageBundle("rke2", "a"));
  expect((await host.launch("upgrade", imageBundle("rke2", "b", 2))).outcome).toBe("changed");
  expect([id, ...readdirSync(folder).map((name) => idIn(join(folder, name)))]).toEqual([
    digestOf("config b"),
    digestOf("config b"),
  ]);
});

it("a Helm that does not run as its version is taken away again", async () => {
  const host = makeFakeRoot({ "/usr/local/bin/helm": () => ({ stdout: "v3.20.0" }) });
  const bundle = signedBundle({ components: [{ kind: "helm", settings: { version: "v3.21.0" }, files: { helm: "program" } }] });
  expect((await host.launch("install", bundle)).error?.message).toContain("does not run as Helm v3.21.0: v3.20.0");
  expect(existsSync(join(host.root, "usr/local/bin/helm"))).toBe(false);
});

it("a changed or an added file in a chart is drift, and is repaired", async () => {
  const host = makeFakeRoot();
  const folder = "/var/lib/aether-ops/helm-charts/core";
  const files = { "core/Chart.yaml": "name: core", "core/hook.sh": "true" };
  await host.launch(
    "install",
    signedBundle({ components: [{ kind: "charts", settings: { trees: ["core"], executables: ["core/hook.sh"] }, files }] }),
  );
  expect(statSync(join(host.root, folder, "hook.sh")).mode & 0o777).toBe(0o755);
  for (const path of ["Chart.yaml", "templates/extra.yaml"]) host.write(`${folder}/${path}`, "changed");
  expect((await host.launch("repair")).steps[0]?.text).toContain("write Chart.yaml; remove templates/extra.yaml");
  expect([host.read(`${folder}/Chart.yaml`), readdirSync(join(host.root, folder, "templates"))]).toEqual(["name: core", []]);
});

it("wheels that this host's pip cannot use fail the installation", async () => {
  const host = makeFakeRoot({ python3: () => ({ code: 1, stderr: "No matching distribution found for tomli" }) });
  const settings = { requirements: ["radio"], configurePip: true };
  const bundle = signedBundle({ components: [{ kind: "wheelhouse", settings, files: { "radio-1-py3-none-any.whl": "zip" } }] });
  expect((await host.launch("install", bundle)).error?.message).toContain("cannot use the wheels: No matching distribution");
  host.programs["python3"] = () => ({});
  await host.launch("install", bundle);
  expect(host.read("/etc/pip.conf")).toContain("no-index = true");
});

it("aether-ops needs its password once, and keeps the inventory that it has edited", async () => {
  const host = makeFakeRoot();
  const systemd = addSystemd(host);
  for (const table of ["/etc/passwd", "/etc/group"])
    host.write(table, host.read(table) + host.read(table).replace("root", "aether-ops"));
  const files = { "aether-ops": "program", "aether-ops.service": "[Service]", "hosts.ini": "node1 ansible_host=127.0.0.1\n" };
  const bundle = signedBundle({ components: [{ kind: "aether_ops", settings: { onrampUser: "ran" }, files }] });
  expect((await host.launch("install", bundle)).error?.hint).toBe("add --secret onramp-password=FILE");
  await host.launch("install", bundle, { inputs: { "onramp-password": "long-password" } });
  const inventory = "/var/lib/aether-ops/aether-onramp/hosts.ini";
  expect([host.read(inventory), [...systemd.running]]).toEqual([
    expect.stringContaining("ansible_user=ran"),
    ["aether-ops.service"],
  ]);
  host.write(inventory, "node2 ansible_host=192.0.2.2\n");
  expect((await host.launch("check")).outcome).toBe("unchanged");
});

it("a password stays one value in the inventory, and comments stay as they are", () => {
  const before = "; old ansible_host=a ansible_password=x\nnode1 ansible_host=b ansible_password='x y' ansible_port=2 # main\n";
  const passwords = `ansible_password='"1 #$&"' ansible_sudo_pass='"1 #$&"'`;
  expect(withLogin(before, "ran", "1 #$&")).toBe(
    `; old ansible_host=a ansible_password=x\nnode1 ansible_host=b ansible_port=2 ansible_user=ran ${passwords}\n`,
  );
});

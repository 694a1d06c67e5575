/** A host gets back its own files and units when a bundle no longer names them. */
import { existsSync, readdirSync, readlinkSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { planFiles } from "../components/files.ts";
import { makeFakeRoot, signedBundle } from "../testing/fake-root.ts";
import { addSystemd } from "../testing/fake-services.ts";
import type { Planner } from "./component.ts";
import { stateFolder } from "./state.ts";
import { planFile } from "./steps.ts";

function filesComponent(texts: Record<string, string>, units: readonly unknown[] = []) {
  const files = Object.keys(texts).map((name) => ({ path: `/${name}` }));
  return { kind: "files", settings: { files, units }, files: texts } as const;
}

const bundle = (sequence: number, texts: Record<string, string>, units: readonly unknown[] = []) =>
  signedBundle({ sequence, components: [filesComponent(texts, units)] });

it("a rollback restores a replaced file with its mode, a replaced link, and a file that was the same; a new file goes", async () => {
  const host = makeFakeRoot();
  host.write("/etc/hosts", "the host's own", 0o640);
  host.write("/etc/same", "same");
  symlinkSync("../run/resolv.conf", join(host.root, "etc/resolv.conf"));
  await host.launch("install", bundle(1, { "etc/a": "a" }));
  const added = { "etc/hosts": "ours", "etc/same": "same", "etc/resolv.conf": "ours", "etc/new": "new" };
  await host.launch("upgrade", bundle(2, { "etc/a": "a", ...added }));
  expect(host.read("/etc/hosts")).toBe("ours");

  expect((await host.launch("rollback")).outcome).toBe("changed");
  expect(host.read("/etc/hosts")).toBe("the host's own");
  expect(statSync(join(host.root, "etc/hosts")).mode & 0o777).toBe(0o640);
  expect(host.read("/etc/same")).toBe("same");
  expect(readlinkSync(join(host.root, "etc/resolv.conf"))).toBe("../run/resolv.conf");
  expect(existsSync(join(host.root, "etc/new"))).toBe(false);
  expect(readdirSync(join(host.root, stateFolder, "originals"))).toEqual(["index.json"]);
});

it("the host's own file outlasts several upgrades, and a run that was cut after replacing it", async () => {
  const host = makeFakeRoot();
  host.write("/etc/hosts", "the host's own");
  const stop = new AbortController();
  const onEvent = ({ type }: { type: string }) => type === "verified" && stop.abort();
  const first = signedBundle({ components: [filesComponent({ "etc/hosts": "1" }), { kind: "udev", settings: {} }] });
  await host.launch("install", first, { signal: stop.signal, onEvent });
  await host.launch("repair");
  await host.launch("upgrade", bundle(2, { "etc/hosts": "2" }));
  await host.launch("upgrade", bundle(3, { "etc/hosts": "3" }));
  await host.launch("upgrade", bundle(4, {}));
  expect(host.read("/etc/hosts")).toBe("the host's own");
});

it("a file that a package of the same bundle has brought is restored, because the package stays", async () => {
  const debs: Planner = async (_, on) =>
    (await on.inspect("/etc/nginx.conf")) === null ? planFile(on, "/etc/nginx.conf", "the package's") : [];
  const host = makeFakeRoot({}, { planners: { debs, files: planFiles } });
  await host.launch("install", bundle(1, {}));
  const components = [{ kind: "debs" } as const, filesComponent({ "etc/nginx.conf": "ours" })];
  await host.launch("upgrade", signedBundle({ sequence: 2, components }));
  await host.launch("rollback");
  expect(host.read("/etc/nginx.conf")).toBe("the package's");
});

it("Docker gets the operator's own configuration back", async () => {
  const host = makeFakeRoot({ docker: () => ({}) });
  addSystemd(host);
  host.write("/etc/docker/daemon.json", '{"data-root":"/srv"}');
  const docker = (sequence: number, daemon: object) =>
    signedBundle({ sequence, components: [{ kind: "docker", settings: { daemon, users: [] } }] });
  await host.launch("install", docker(1, {}));
  await host.launch("upgrade", docker(2, { mtu: 9000 }));
  await host.launch("rollback");
  expect(host.read("/etc/docker/daemon.json")).toBe('{"data-root":"/srv"}');
});

it.each([
  ['{"data-root":"/srv"}', '{"data-root":"/srv"}'],
  [undefined, '{\n  "mtu": 9000\n}\n'],
])("a rollback to a bundle without Docker, on a host whose configuration was %s, leaves %j", async (own, left) => {
  const host = makeFakeRoot({ docker: () => ({}) });
  addSystemd(host);
  if (own !== undefined) host.write("/etc/docker/daemon.json", own);
  await host.launch("install", bundle(1, {}));
  const components = [{ kind: "docker", settings: { daemon: { mtu: 9000 }, users: [] } } as const];
  await host.launch("upgrade", signedBundle({ sequence: 2, components }));
  expect((await host.launch("rollback")).outcome).toBe("changed");
  expect(host.read("/etc/docker/daemon.json")).toBe(left);
});

it("a unit that ran before goes on with its own file, the bundle's unit stops, and sshd never does", async () => {
  const host = makeFakeRoot();
  const loaded: string[] = [];
  const systemd = addSystemd(host, (unit) => {
    if (unit === "nginx.service") loaded.push(host.read("/etc/nginx.conf"));
    return true;
  });
  host.write("/etc/nginx.conf", "the host's own");
  systemd.running.add("nginx.service");
  await host.launch("install", bundle(1, {}));
  const units = [{ name: "nginx.service", restart_on: ["/etc/nginx.conf"] }, "radio.service", "ssh.service"];
  await host.launch("upgrade", bundle(2, { "etc/nginx.conf": "ours" }, units));

  expect((await host.launch("rollback")).outcome).toBe("changed");
  expect([...systemd.running].toSorted()).toEqual(["nginx.service", "ssh.service"]);
  expect([...systemd.enabled]).toEqual(["ssh.service"]);
  expect(loaded).toEqual(["ours", "the host's own"]);
});

it("what a launcher without records took over stays, with a note; only a unit that the bundle brought stops", async () => {
  const host = makeFakeRoot();
  const systemd = addSystemd(host);
  const texts = { "etc/hosts": "ours", "etc/systemd/system/radio.service": "[Service]" };
  await host.launch("install", bundle(1, texts, ["radio.service", "cron.service"]));
  rmSync(join(host.root, stateFolder, "originals"), { recursive: true });

  expect((await host.launch("upgrade", bundle(2, {}))).outcome).toBe("changed");
  expect(host.read("/etc/hosts")).toBe("ours");
  expect([...systemd.running]).toEqual(["cron.service"]);
  expect(host.events).toContainEqual({ type: "note", text: expect.stringMatching(/and stay, because .*\/etc\/hosts/) });
});

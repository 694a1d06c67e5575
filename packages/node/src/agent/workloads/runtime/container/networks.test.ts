import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { Networks } from "./networks.ts";

const task = { tenant: null, vlan: null, host: "192.0.2.1", ports: { http: 20_000 } };

/** `info` is what `podman info` prints, as far as it matters. */
function networksOf(uid: number, info: object = {}): Networks {
  const folder = mkdtempSync(join(tmpdir(), "aether-podman-"));
  writeFileSync(join(folder, "podman"), `#!/bin/sh\necho '${JSON.stringify(info)}'`, { mode: 0o700 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  const spy = vi.spyOn(process as { getuid(): number }, "getuid").mockReturnValue(uid);
  onTestFinished(() => {
    spy.mockRestore();
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  return new Networks();
}

it("a root agent refuses ports at an IPv6 address, which netavark would leave without a rule", async () => {
  const networks = networksOf(0);
  await expect(networks.options({ ...task, host: "2001:db8::1" })).rejects.toThrow(/2001:db8::1.*IPv4/);
  expect(await networks.options({ ...task, host: "2001:db8::1", ports: {} })).toEqual(["--network=aether"]);
  expect(await networks.options(task)).toEqual(["--network=aether"]);
});

const pasta = "--network=pasta:-a,10.0.2.100,-n,24,-g,10.0.2.2";

it.each([
  ["4.3.1", undefined, task.host, []],
  ["5.0.3", undefined, task.host, [pasta]],
  ["5.4.2", "pasta", task.host, [pasta]],
  ["5.4.2", "pasta", "2001:db8::1", [`${pasta},-a,fd00::100`]],
  ["5.4.2", "slirp4netns", task.host, []],
])("without root, podman %s with %s leaves %s to the node", async (Version, rootlessNetworkCmd, host, options) => {
  const networks = networksOf(1_000, { version: { Version }, host: { rootlessNetworkCmd } });
  expect(await networks.options({ ...task, host })).toEqual(options);
});

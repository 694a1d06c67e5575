/** The interface is made anew in the way of netavark's macvlan driver, in a network namespace of the test's own. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { describe, expect, it, onTestFinished } from "vitest";
import { toolEnvironment } from "../tool.ts";
import { VlanSettings } from "./vlan-settings.ts";

const env = toolEnvironment();
const makeBridge = "ip link add name br0 up type veth peer name br1; ip link set br1 up";
const makeInterface = "ip link add name eth1 link br0 address 02:00:00:00:00:07 up type macvlan";
/** podman goes on if it finds no interface to delete. */
const remakeInterface = `ip link delete eth1 2>/dev/null || :; ${makeInterface}`;
const canRun = spawnSync("unshare", ["--net", "sh", "-ec", `${makeBridge}; ${makeInterface}`], { env }).status === 0;

async function startContainer() {
  const child = spawn("unshare", ["--net", "sh", "-ec", `${makeBridge}; echo; exec cat`], { env });
  onTestFinished(() => void child.stdin.end());
  await once(child.stdout, "data");
  const pid = child.pid ?? 0;
  const sh = (script: string): string =>
    execFileSync("nsenter", [`--net=/proc/${pid}/ns/net`, "sh", "-ec", script], { env, encoding: "utf8" });
  return { pid, sh };
}

const settings = `${makeInterface}
ip address add 192.0.2.7/24 dev eth1
ip route add 198.51.100.1 dev eth1
ip route add default via 198.51.100.1 dev eth1 metric 50
ip route add 198.18.0.0/24 via 198.19.0.1 dev eth1 onlink proto static
ip route add 203.0.113.0/24 via 192.0.2.1 table 7`;
const show = "ip -4 -brief address show dev eth1; ip -4 route show table all dev eth1";

describe.skipIf(!canRun)("a reload of a container's networks", () => {
  it("keeps the addresses and routes that the container has set in its VLAN, also if podman fails afterwards", async () => {
    const { pid, sh } = await startContainer();
    sh(settings);
    const before = sh(show);
    const reload = () => Promise.resolve(sh(remakeInterface));
    await new VlanSettings(pid).keepThrough(reload);
    expect(sh(show)).toBe(before);
    const failingReload = () => reload().then(() => Promise.reject(new Error("podman failed")));
    await expect(new VlanSettings(pid).keepThrough(failingReload)).rejects.toThrow("podman failed");
    expect(sh(show)).toBe(before);
  });

  it("keeps the interface itself, to which a DHCP client's socket is bound", async () => {
    const { pid, sh } = await startContainer();
    sh(makeInterface);
    const listIndexes = "ip -oneline link show | cut -d : -f 1,2";
    const before = sh(listIndexes);
    await new VlanSettings(pid).keepThrough(() => Promise.resolve(sh(remakeInterface)));
    expect(sh(listIndexes)).toBe(before);
  });

  it("gives the interface back if podman has failed before it made a new one", async () => {
    const { pid, sh } = await startContainer();
    sh(settings);
    const before = sh(show);
    const failingReload = () => Promise.reject(new Error("podman failed"));
    await expect(new VlanSettings(pid).keepThrough(failingReload)).rejects.toThrow("podman failed");
    expect(sh(show)).toBe(before);
  });

  it("keeps the 20,000 routes of a router", async () => {
    const { pid, sh } = await startContainer();
    sh(
      `${settings}\nawk 'BEGIN { for (n = 0; n < 20000; n++) printf "route add 10.0.%d.%d via 192.0.2.1\\n", n / 256, n % 256 }' | ip -batch -`,
    );
    const count = `{ ${show}; } | wc -l`;
    const before = sh(count);
    await new VlanSettings(pid).keepThrough(() => Promise.resolve(sh(remakeInterface)));
    expect(sh(count)).toBe(before);
  });

  it("takes place for a container that has no interface in its VLAN", async () => {
    const { pid } = await startContainer();
    let reloads = 0;
    await new VlanSettings(pid).keepThrough(() => Promise.resolve((reloads += 1)));
    expect(reloads).toBe(1);
  });
});

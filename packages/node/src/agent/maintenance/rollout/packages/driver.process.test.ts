/** The driver with real apt and dpkg, on a folder. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { signedThings } from "@aether/core/internal/identity/signature/testing/keys";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { digestToSign } from "@aether/core/internal/maintenance/rollout/signed-system";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { DetachedCommands } from "../detached.ts";
import type { Call, OrderFor } from "../driver.ts";
import { openDriver } from "./driver.ts";
import { buildRepository, DebianRoot, hasApt } from "./testing/debian-root.ts";

const patiently = { timeout: 60_000, interval: 50 };
const call: Call = { signal: new AbortController().signal, progress: () => undefined };
/** It stands still while the file `stall` exists, for a minute at most. */
const stall = `echo x >>"$DPKG_ROOT/stalled"; n=0
while [ -e "$DPKG_ROOT/stall" ] && [ $((n += 1)) -lt 600 ]; do sleep 0.1; done`;

const orderOf = (packages: Record<string, string>, changes: Partial<OrderFor<"packages">> = {}): OrderFor<"packages"> => ({
  system: { driver: "packages", id: JSON.stringify(packages), packages },
  activation: "reboot",
  confirmWithinMs: 100_000,
  rollback: true,
  probes: [],
  allowOlder: false,
  ...changes,
});

let folder = "";
const debOf = (name: string): string => join(folder, "repository", `${name}.deb`);

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "aether-packages-"));
  chmodSync(folder, 0o755);
  if (hasApt)
    buildRepository(join(folder, "repository"), [
      { name: "lib", version: "1" },
      { name: "lib", version: "2" },
      { name: "app", version: "1", control: ["Depends: lib"] },
      {
        name: "app",
        version: "2",
        control: ["Depends: lib (>= 2)"],
        postinst: 'echo "$DEBIAN_FRONTEND" >"$DPKG_ROOT/made"; ! read -r answer',
      },
      { name: "app", version: "3", postinst: "echo the disk is on fire; exit 1" },
      { name: "rival", version: "1", control: ["Conflicts: app"] },
      { name: "linux-image-9", version: "1" },
      { name: "asks", version: "1", postinst: ': >"$DPKG_ROOT/run/reboot-required"' },
      { name: "slow-setup", version: "1", postinst: stall },
      { name: "slow-unpack", version: "1", preinst: stall },
      { name: "user", version: "1", control: ["Depends: slow-unpack"] },
    ]);
}, 120_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function arrange(...installed: string[]) {
  const home = mkdtempSync(join(folder, "host-"));
  cpSync(join(folder, "repository"), join(home, "repository"), { recursive: true });
  const root = new DebianRoot(join(home, "root"), join(home, "repository"));
  if (installed.length > 0) root.dpkg(["--install", ...installed.map(debOf)]);
  mkdirSync(join(home, "driver"));
  const commands = new DetachedCommands(join(home, "commands"));
  onTestFinished(() => commands.killAll());
  const unused = (): never => expect.fail("the driver needs no member");
  const open = (boot = "boot-1") =>
    openDriver({
      root: root.path,
      folder: join(home, "driver"),
      boot,
      access: unused,
      runDetached: (...words) => commands.run(...words),
      log: { info: () => undefined, warn: () => undefined },
    });
  return { home, root, commands, open, driver: await open() };
}

describe.skipIf(!hasApt)("the driver packages", { timeout: 180_000 }, () => {
  it("with signers takes only the pins that they have signed", async () => {
    const { driver } = await arrange();
    const order = orderOf({ lib: "1" });
    const trust = trustInView(signedThings({ namespace: "aether-system", digest: digestToSign(order.system) }));
    const signed = { ...call, trust: () => trust };
    const other = { ...order, system: { ...order.system, packages: { lib: "2" } } };
    await expect(driver.stage(other, signed)).rejects.toThrow("is not signed; to sign it: aether cluster signature add");
    expect(await driver.stage(order, signed)).toMatchObject({ needsReboot: false });
  });

  it("downloads at staging, installs without the repository or a question, holds the pins, and tells of drift", async () => {
    const { home, root, driver } = await arrange("lib_1", "app_1");
    const order = orderOf({ app: "2" });
    root.write("etc/app.conf", "mine");
    const bytes = statSync(debOf("app_2")).size + statSync(debOf("lib_2")).size;
    expect(await driver.stage(order, call)).toEqual({ needsReboot: false, fetchBytes: bytes });
    expect(root.versionOf("app")).toBe("1");
    rmSync(join(home, "repository"), { recursive: true });

    const mask = process.umask(0o077);
    expect(await driver.activate(order, call).finally(() => process.umask(mask))).toBe("switched");
    expect([root.versionOf("app"), root.versionOf("lib"), root.read("etc/app.conf"), root.holds]).toEqual([
      "2",
      "2",
      "mine",
      ["app"],
    ]);
    expect([root.read("made"), statSync(join(root.path, "made")).mode & 0o777]).toEqual(["noninteractive\n", 0o644]);
    expect(await driver.observe(order.system)).toMatchObject({ running: { label: "app=2" }, confirmed: { id: "installed" } });
    await driver.confirm(order);
    expect(await driver.observe(order.system)).toMatchObject({ confirmed: { id: order.system.id }, previous: null, drift: [] });

    root.dpkg(["--force-confold", "--install", debOf("app_1")]);
    expect(await driver.observe(order.system)).toMatchObject({
      confirmed: { id: "installed" },
      drift: ["app is at 1, and pinned at 2"],
    });
    await expect(driver.revert(order, call)).rejects.toThrow("cannot roll back");
  });

  it("moves its own holds, and leaves those of others", async () => {
    const { root, driver } = await arrange("lib_1", "app_1");
    root.dpkg(["--set-selections"], "lib hold\n");
    await expect(driver.check(orderOf({ app: "2" }), call)).rejects.toThrow(/app : Depends: lib \(>= 2\)/);
    await driver.activate(orderOf({ app: "1", lib: "1" }), call);
    await driver.activate(orderOf({ app: "2", lib: "2" }), call);
    expect([root.versionOf("app"), root.holds]).toEqual(["2", ["app", "lib"]]);
    await driver.activate(orderOf({ asks: "1" }), call);
    expect([root.versionOf("app"), root.holds]).toEqual(["2", ["asks", "lib"]]);
  });

  it("refuses what it should not do, before anything changes", async () => {
    const { home, root, driver } = await arrange("lib_2", "app_1");
    const check = (pins: Record<string, string>) => driver.check(orderOf(pins), call);
    await expect(check({ app: "9" })).rejects.toThrow("Version '9' for 'app' was not found");
    await expect(check({ "a.p": "1" })).rejects.toThrow("Unable to locate package a.p");
    await expect(check({ "--purge": "1" })).rejects.toThrow("is no name and version");
    await expect(check({ rival: "1" })).rejects.toThrow("would remove app");
    await expect(check({ lib: "1" })).rejects.toThrow(/older than what is installed of lib.*--allow-older/);
    await driver.activate(orderOf({ lib: "1" }, { allowOlder: true }), call);
    expect(root.versionOf("lib")).toBe("1");
    rmSync(join(home, "repository"), { recursive: true });
    await expect(check({ app: "9" })).rejects.toThrow("apt-get update said: Failed to fetch");
    rmSync(join(root.path, "var/lib/dpkg"), { recursive: true });
    await expect(driver.observe(orderOf({}).system)).rejects.toThrow("needs Debian or Ubuntu");
  });

  it("asks for a reboot after a kernel or when a package does, and with a switch reports that as drift", async () => {
    const { driver, open } = await arrange();
    const kernel = orderOf({ "linux-image-9": "1" });
    expect(await driver.check(kernel, call)).toMatchObject({ needsReboot: true });
    expect(await driver.activate({ ...kernel, activation: "switch" }, call)).toBe("switched");
    await driver.confirm(kernel);
    expect((await driver.observe(kernel.system)).drift).toEqual([expect.stringContaining("only with a reboot")]);
    expect(await driver.activate(kernel, call)).toBe("needs-reboot");
    const rebooted = await open("boot-2");
    expect(await rebooted.activate(kernel, call)).toBe("switched");
    expect(await rebooted.activate(orderOf({ asks: "1" }), call)).toBe("needs-reboot");
  });

  it("tells why a package failed, and installs the next version over it", async () => {
    const { root, driver } = await arrange();
    const order = orderOf({ app: "3" });
    await driver.stage(order, call);
    await expect(driver.activate(order, call)).rejects.toThrow(/package app .* post-installation script/);
    expect((await driver.inspectTrial(order)).evidence[0]?.text).toContain("the disk is on fire");
    expect((await driver.observe(order.system)).drift).toEqual(["app is half-configured"]);
    await driver.activate(orderOf({ app: "2" }, { allowOlder: true }), call);
    expect(root.versionOf("app")).toBe("2");
  });

  it("waits while another dpkg has the lock", async () => {
    const { root, driver } = await arrange();
    const order = orderOf({ lib: "2" });
    await driver.check(order, call);
    root.write("stall");
    const other = spawn("dpkg", [...root.dpkgOptions, "--install", debOf("slow-setup_1")], { stdio: "ignore" });
    await expect.poll(() => root.read("stalled"), patiently).not.toBeNull();
    await driver.stage(order, call);
    await expect(driver.activate({ ...order, confirmWithinMs: 1 }, call)).rejects.toThrow("has held dpkg's lock");
    const waits = () => rmSync(join(root.path, "stall"), { force: true });
    await Promise.all([driver.activate(order, { ...call, waits }), once(other, "exit")]);
    expect(root.versionOf("lib")).toBe("2");
  });

  it("lets apt finish when the agent ends in the middle, and the next agent goes on", async () => {
    const { root, driver, open } = await arrange();
    const order = orderOf({ "slow-setup": "1" });
    const stopping = new AbortController();
    await driver.stage(order, call);
    root.write("stall");
    const first = driver.activate(order, { ...call, signal: stopping.signal }).catch(String);
    await expect.poll(() => root.read("stalled"), patiently).not.toBeNull();
    stopping.abort();
    expect(await first).toContain("aborted");
    const second = (await open()).activate(order, call);
    rmSync(join(root.path, "stall"));
    expect([await second, root.read("stalled"), root.holds]).toEqual(["switched", "x\n", ["slow-setup"]]);
  });

  it.each(["slow-setup", "slow-unpack", "user"])(
    "completes an installation of %s that a power cut has interrupted",
    async (name) => {
      const { root, commands, driver, open } = await arrange();
      const order = orderOf({ [name]: "1", app: "2" });
      await driver.stage(order, call);
      root.write("stall");
      const first = driver.activate(order, call).catch(String);
      await expect.poll(() => root.read("stalled"), patiently).not.toBeNull();
      await commands.killAll();
      expect(await first).toContain("apt cannot install");
      rmSync(join(root.path, "stall"));
      expect(root.dpkg(["--list"])).toMatch(/^i[FH]R? +slow-/m);
      const rebooted = await open("boot-2");
      expect((await rebooted.observe(order.system)).running.id).toBe("installed");
      await rebooted.activate(order, call);
      expect(await rebooted.observe(order.system)).toMatchObject({ running: { id: order.system.id }, drift: [] });
    },
  );
});

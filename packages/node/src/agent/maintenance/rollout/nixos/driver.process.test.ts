/** Real Nix, store, signatures and profile. `switch-to-configuration`, `bootctl` and the firmware are stand-ins: NixOS itself never runs. */
import { existsSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { basename } from "node:path";
import { signedThings } from "@aether/core/internal/identity/signature/testing/keys";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { digestToSign } from "@aether/core/internal/maintenance/rollout/signed-system";
import { lockFlakeWords, nixFeatures, systemInstallable } from "@aether/core/internal/metal/objects/flake";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { describe, expect, it, onTestFinished } from "vitest";
import { isOnTrial } from "../../../../host/boot/trial-watchdogs.ts";
import { FakeRoot, has } from "../../../../host/hardware/testing/fake-root.ts";
import { hasNix, writeFlake, writeNixPrograms, writeScript } from "../../../../host/testing/real-nix.ts";
import { DetachedCommands } from "../detached.ts";
import type { Call, Command, DriverHost, OrderFor } from "../driver.ts";
import { openTimer } from "../rollback-timer.ts";
import { openDriver } from "./driver.ts";

type Order = OrderFor<"nixos">;

const call: Call = { signal: new AbortController().signal, progress: () => undefined };

async function run({ words: [program, ...words], environment }: Command): Promise<{ code: number; output: string }> {
  const { error, stdout, stderr } = await runToEnd(program, words, {
    env: { PATH: "/usr/bin:/bin", ...environment },
    timeout: 90_000,
  });
  return { code: Number(error?.code ?? 0), output: stdout + stderr };
}

/** A host that runs the configuration `one`. The file `fail-ACTION` makes the next such switch end with the code in it. */
class NixosHost extends FakeRoot {
  readonly driver = openDriver({
    root: this.root,
    folder: this.at("agent"),
    runDetached: (_, command) => run(command),
  } satisfies Partial<DriverHost> as unknown as DriverHost);
  readonly flake: string;

  constructor() {
    super();
    onTestFinished(() => void this.tool(["chmod", "-R", "u+w", this.root]));
    writeNixPrograms(this.at("bin"), this.root);
    writeScript(
      this.at("bin/systemctl"),
      `[ $1 != show ] || exec /bin/cat ${this.at("kill-mode")}; echo "systemctl $*" >>${this.at("log")}`,
    );
    writeScript(this.at("bin/sync"), "");
    const answers = `is-installed) test -d loader ;; --print-boot-path) pwd ;; set-oneshot) printf %s "$2" >../oneshot ;; *) exit 1 ;;`;
    writeScript(this.at("bin/bootctl"), `cd ${this.at("boot")}; case $1 in ${answers} esac`);
    this.put("", {
      "etc/NIXOS": "",
      log: "",
      oneshot: "",
      "boot/loader/entries/nixos.conf": "",
      "run/.keep": "",
      "agent/.keep": "",
    });
    writeFlake(this.at("fleet"), {
      one: this.#files("one"),
      two: this.#files("two"),
      three: this.#files("three"),
      careless: {
        ...this.#files("careless"),
        initrd: "070701 TRAILER!!!",
        "nixos-version": "24.05.20240101.cc54fb4",
        "etc/systemd/system/agent.service": "",
      },
      bare: { file: "" },
    });
    this.flake = (JSON.parse(this.tool(["bin/nix", ...lockFlakeWords(`path:${this.at("fleet")}`)])) as { url: string }).url;
    const one = this.build("one");
    this.tool(["bin/nix-env", "--profile", "nix/var/nix/profiles/system", "--set", one]);
    this.put("boot", { default: one });
    this.reboot();
  }

  nix = (...words: string[]): string => this.tool(["bin/nix", ...nixFeatures, ...words]);
  read = (path: string): string => readFileSync(this.at(path), "utf8");

  build(name: string): string {
    this.nix("build", "--out-link", "result", systemInstallable(this.flake, name));
    const path = realpathSync(this.at("result"));
    rmSync(this.at("result"));
    return path;
  }

  order(
    name: string,
    activation: Order["activation"] = "switch",
    system: Partial<Order["system"]> = { flake: this.flake, attribute: name },
  ): Order {
    return {
      system: { driver: "nixos", id: name, ...system },
      activation,
      confirmWithinMs: 60_000,
      rollback: true,
      probes: [],
      allowOlder: false,
    };
  }

  /** As systemd-boot does: the one-shot entry once, else the default. */
  reboot(): void {
    const entry = this.read("oneshot") === "" ? "" : this.read(`boot/loader/entries/${this.read("oneshot")}`);
    this.put("", {
      oneshot: "",
      "proc/cmdline": entry,
      "dev/watchdog0": "",
      "sys/class/watchdog/watchdog0/identity": "Software Watchdog",
    });
    rmSync(this.at("run/aether-softdog-stopped"), { force: true });
    for (const link of ["run/current-system", "run/booted-system"]) {
      rmSync(this.at(link), { force: true });
      symlinkSync(/ init=(\S+)\/init /.exec(entry)?.[1] ?? this.read("boot/default").trim(), this.at(link));
    }
  }

  async trial(order: Order): Promise<string> {
    await this.driver.check(order, call);
    await this.driver.stage(order, call);
    return this.driver.activate(order, call);
  }

  /** What runs, what a reset brings, and the profile's generations, by the names of their configurations. */
  state(): string {
    const nameOf = (path: string): string => basename(realpathSync(path)).split("-").at(-1) ?? "";
    const generations =
      this.tool(["bin/nix-env", "--profile", "nix/var/nix/profiles/system", "--list-generations"]).match(/^ *\d+/gm) ?? [];
    const names = generations.map((number) => nameOf(this.at(`nix/var/nix/profiles/system-${number.trim()}-link`)));
    return `runs ${nameOf(this.at("run/current-system"))}, boots ${nameOf(this.read("boot/default").trim())}, has ${names.join(" ")}`;
  }

  async ids(): Promise<readonly unknown[]> {
    const { running, confirmed, previous } = await this.driver.observe({ driver: "nixos", id: "" });
    return [running.id, confirmed.id, previous?.id];
  }

  #files(name: string): Record<string, string> {
    const programs = ["nix", "nix-env", "bootctl", "systemctl", "sync"].map((one) => [
      `sw/bin/${one}`,
      `#!/bin/sh\nexec ${this.at("bin", one)} "$@"`,
    ]);
    const spec = {
      kernel: "@out@/kernel",
      initrd: "@out@/initrd",
      initrdSecrets: "@out@/secrets",
      init: "@out@/init",
      kernelParams: ["quiet"],
    };
    return {
      ...(Object.fromEntries(programs) as Record<string, string>),
      kernel: `kernel ${name}`,
      initrd: `070701 ${name} /softdog.ko\0TRAILER!!!`,
      "nixos-version": "24.05.20240612.cc54fb4",
      secrets: '#!/bin/sh\nprintf " and secrets" >>"$1"',
      "boot.json": JSON.stringify({ "org.nixos.bootspec.v1": spec }),
      "bin/switch-to-configuration": `#!/bin/sh
cd ${this.root}
echo "${name} $1" >>log
case $1 in test) ln -sfn @out@ run/current-system ;; boot) echo @out@ >boot/default ;; esac
[ -e fail-$1 ] || exit 0
code=$(cat fail-$1); rm fail-$1; echo "it broke" >&2; exit $code`,
    };
  }
}

describe.skipIf(!hasNix)("the driver nixos", { timeout: 180_000 }, () => {
  it("switches without touching the boot loader until it is confirmed, and can roll back after a garbage collection", async () => {
    const host = new NixosHost();
    const { driver } = host;
    const two = host.order("two");
    await driver.stage(two, call);
    host.tool(["bin/nix-store", "--gc"]);
    const wayBack = await driver.wayBack!(two);
    expect(await driver.activate(two, call)).toBe("switched");
    expect([host.state(), await host.ids()]).toEqual(["runs two, boots one, has one", ["two", "installed", undefined]]);
    const timer = openTimer(host.at("timer"), new DetachedCommands(host.at("commands")));
    await timer.arm("trial", wayBack, 0);
    await expect.poll(() => timer.firing("trial", call.signal), { timeout: 60_000 }).not.toBeNull();
    expect(host.state()).toBe("runs one, boots one, has one");

    host.put("", { "fail-test": "4" });
    await driver.activate(two, call);
    await driver.confirm(two);
    await driver.confirm(two);
    expect([host.state(), await host.ids()]).toEqual(["runs two, boots two, has one two", ["two", "two", "installed"]]);
    expect((await driver.observe(two.system)).drift).toEqual(["its kernel or initrd takes effect only with a reboot"]);

    // A later commit that changes nothing for this host.
    const same = host.order("later", "reboot", { flake: host.flake, attribute: "two" });
    expect([await driver.stage(same, call), await host.ids()]).toEqual([{ needsReboot: false }, ["later", "later", "installed"]]);

    host.reboot();
    host.tool(["bin/nix-env", "--profile", "nix/var/nix/profiles/system", "--delete-generations", "old"]);
    host.tool(["bin/nix-store", "--gc"]);
    const back = host.order("installed", "switch", {});
    await host.trial(back);
    await driver.confirm(back);
    expect([host.state(), await host.ids()]).toEqual(["runs one, boots one, has two one", ["installed", "installed", "later"]]);

    const byHand = host.build("three");
    host.tool(["bin/nix-env", "--profile", "nix/var/nix/profiles/system", "--set", byHand]);
    expect((await driver.observe(two.system)).drift).toEqual([`the system profile was set by hand to ${byHand}`]);
  });

  it("goes back from a switch that fails, and from a boot loader that fails half way", async () => {
    const host = new NixosHost();
    const { driver } = host;
    const two = host.order("two");
    host.put("", { "fail-test": "2" });
    await expect(host.trial(two)).rejects.toThrow("switch-to-configuration test ended with 2: it broke");
    await driver.revert(two, call);
    expect((await driver.inspectTrial(two)).evidence).toEqual([{ title: "switch-to-configuration", text: "it broke\n" }]);
    expect(host.state()).toBe("runs one, boots one, has one");

    await host.trial(two);
    host.put("", { "fail-boot": "1" });
    await expect(driver.confirm(two)).rejects.toThrow("switch-to-configuration boot ended with 1");
    expect(await host.ids()).toEqual(["two", "installed", undefined]);
    await driver.revert(two, call);
    expect([host.state(), await host.ids()]).toEqual([
      "runs one, boots one, has one two one",
      ["installed", "installed", undefined],
    ]);
  });

  it("boots a system once, and every reset before the confirmation brings the old one", async () => {
    const host = new NixosHost();
    const { driver } = host;
    const two = host.order("two", "reboot");
    const leftovers = (): readonly string[] =>
      ["boot/loader/entries", "boot/EFI/aether", "etc/systemd/system.attached"].flatMap((folder) => readdirSync(host.at(folder)));
    expect(await host.trial(two)).toBe("needs-reboot");
    const entry = host.read("boot/loader/entries/aether-trial.conf");
    const readFileOf = (key: string) => host.read(`boot${new RegExp(`^${key} (.+)`, "m").exec(entry)?.[1]}`);
    const kernel = readFileOf("linux");
    const initrd = readFileOf("initrd");
    expect([kernel, initrd]).toEqual(["kernel two", expect.stringMatching(/ two .* and secrets$/)]);
    expect(entry).toMatch(/ quiet panic=10 boot.panic_on_fail .* softdog.soft_margin=90 systemd.wants=aether-trial.timer\n/);
    expect(host.read("etc/systemd/system.attached/aether-trial.timer")).toContain("OnBootSec=75000ms");
    if (has("systemd-analyze"))
      host.tool(["systemd-analyze", "verify", host.at("etc/systemd/system.attached/aether-trial.timer")]);
    expect(await driver.revert(two, call)).toBe("switched");
    host.reboot();
    expect([host.state(), leftovers()]).toEqual(["runs one, boots one, has one", ["nixos.conf"]]);

    await driver.activate(two, call);
    host.reboot();
    expect([host.state(), await host.ids()]).toEqual(["runs two, boots one, has one", ["two", "installed", undefined]]);
    await run(await driver.wayBack!(two));
    expect(host.read("log")).toMatch(/systemctl reboot\n$/);
    expect([await driver.revert(two, call), leftovers()]).toEqual([
      "needs-reboot",
      ["nixos.conf", "aether-trial.service", "aether-trial.timer"],
    ]);
    host.reboot();
    expect(host.state()).toBe("runs one, boots one, has one");
    host.put("var/lib/systemd/pstore", { "1718000000/001/dmesg.txt": "Kernel panic" });
    expect(await driver.inspectTrial(two)).toEqual({ started: true, evidence: [{ title: "console", text: "Kernel panic" }] });

    await driver.activate(two, call);
    expect((await driver.inspectTrial(two)).evidence).toEqual([]);
    host.reboot();
    expect(isOnTrial(host.root)).toBe(true);
    await driver.confirm(two);
    expect([isOnTrial(host.root), host.read("dev/watchdog0")]).toEqual([false, "V"]);
    host.reboot();
    expect([host.state(), leftovers()]).toEqual(["runs two, boots two, has one two", ["nixos.conf"]]);
    expect((await driver.observe(two.system)).drift).toEqual([]);

    rmSync(host.at("boot/loader"), { recursive: true });
    await expect(driver.check(host.order("three", "reboot"), call)).rejects.toThrow("a trial boot needs systemd-boot");
  });

  it("takes a store path from a cache only with the signature of a given key", async () => {
    const host = new NixosHost();
    const generateKey = (name: string) => {
      host.tool(["bin/nix-store", "--generate-binary-cache-key", `${name}-1`, `${name}.secret`, `${name}.public`]);
      return host.read(`${name}.public`);
    };
    const ours = generateKey("ours");
    const theirs = generateKey("theirs");
    const storePath = host.build("two");
    const cache = `file://${host.at("cache")}`;
    host.nix("copy", "--to", `${cache}?compression=none`, storePath);
    const order = host.order("two", "switch", { storePath, cache, cacheKeys: [ours] });
    await expect(host.driver.stage(order, call)).rejects.toThrow("cannot find a signature by a key of cache_keys");
    host.tool(["bin/nix-store", "--gc"]);
    host.nix("store", "sign", "--store", cache, "--key-file", "theirs.secret", "--recursive", storePath);
    await expect(host.driver.stage(order, call)).rejects.toThrow("signed by a key of cache_keys");
    expect(existsSync(storePath)).toBe(false);

    // The host trusts the other key, and the deployment does not.
    host.put("etc/nix", { "nix.conf": `${host.read("etc/nix/nix.conf")}trusted-public-keys = ${theirs}\n` });
    await expect(host.driver.stage(order, call)).rejects.toThrow("cannot find a signature by a key of cache_keys");
    host.tool(["bin/nix-store", "--gc"]);
    host.nix("store", "sign", "--store", cache, "--key-file", "ours.secret", "--recursive", storePath);
    await host.trial(order);
    expect(host.state()).toBe("runs two, boots one, has one");
  });

  it("refuses a system that is older, or whose trial could not end by itself", async () => {
    const host = new NixosHost();
    const stage = (activation: Order["activation"], changes: Partial<Order>) =>
      host.driver.stage({ ...host.order("careless", activation), ...changes }, call);
    host.put("", { "proc/self/cgroup": "0::/system.slice/agent.service\n", "kill-mode": "control-group" });
    await expect(host.driver.check(host.order("two"), call)).rejects.toThrow("KillMode=control-group in the running system");
    await host.driver.check(host.order("two", "reboot"), call);
    await expect(stage("switch", {})).rejects.toThrow("NixOS 24.05 of 20240101 is older than what runs");
    await expect(stage("switch", { allowOlder: true })).rejects.toThrow("KillMode=control-group in the new system");
    await expect(stage("reboot", { allowOlder: true })).rejects.toThrow("the initrd has no softdog");
    expect(await stage("reboot", { allowOlder: true, rollback: false })).toEqual({ needsReboot: true });
  });

  it("with signers takes only what they have signed, nothing that they signed before what runs, and its way back", async () => {
    const host = new NixosHost();
    const { driver } = host;
    const two = host.order("two");
    const three = host.order("three");
    const subjectOf = ({ system }: Order, version: string) =>
      ({ namespace: "aether-system", digest: digestToSign(system), version }) as const;
    const trust = trustInView(signedThings(subjectOf(two, "2026-02-01T00:00:00Z"), subjectOf(three, "2026-01-01T00:00:00Z")));
    const signed = { ...call, trust: () => trust };
    const elsewhere = { ...two, system: { ...two.system, cache: `file://${host.at("cache")}` } };
    await expect(driver.stage(elsewhere, signed)).rejects.toThrow("is not signed");
    await driver.stage(two, signed);
    await driver.activate(two, signed);
    await driver.confirm(two);
    await expect(driver.check(three, signed)).rejects.toThrow("is older than what runs (2026-02-01T00:00:00Z)");
    await driver.check({ ...three, allowOlder: true }, signed);
    await driver.stage(host.order("installed", "switch", {}), signed);
  });

  it("refuses what could differ between nodes, or is no system", async () => {
    const host = new NixosHost();
    const moving = host.order("two", "switch", { flake: `path:${host.at("fleet")}`, attribute: "two" });
    await expect(host.driver.check(moving, call)).rejects.toThrow("can change between two nodes");
    await expect(host.driver.check(host.order("gone", "switch", {}), call)).rejects.toThrow("no longer keeps the system gone");
    await expect(host.trial(host.order("bare"))).rejects.toThrow("is no NixOS system");
    await expect(host.trial(host.order("four"))).rejects.toThrow(/Nix cannot get the system: error: .*four/);
    host.put("fleet", { "two/kernel": "another" });
    host.tool(["bin/nix-store", "--gc"]);
    await expect(host.trial(host.order("two"))).rejects.toThrow("NAR hash mismatch");
    expect([host.state(), host.read("log")]).toEqual(["runs one, boots one, has one", ""]);
    rmSync(host.at("etc/NIXOS"));
    await expect(host.ids()).rejects.toThrow("needs NixOS");
  });
});

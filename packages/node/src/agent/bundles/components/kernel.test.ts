/** os_tuning and udev, with files in place of the kernel's. The suite `bundles` has a real kernel. */
import { writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { makeFakeRoot, signedBundle } from "../testing/fake-root.ts";

describe("os_tuning", () => {
  const tuning = (settings: object, sequence = 1) => signedBundle({ sequence, components: [{ kind: "os_tuning", settings }] });

  it("sets values now and for each boot, and finds one that was changed at run time", async () => {
    const host = makeFakeRoot();
    host.programs["modprobe"] = ([name]) => {
      if (name === "sctp") for (const path of ["/sys/module/sctp/x", "/proc/sys/net/sctp/rto_min"]) host.write(path, "1000\n");
      return {};
    };
    const present = {
      "/proc/sys/net/ipv4/tcp_rmem": "1\t2\t3\n",
      "/proc/sys/net/ipv4/conf/eth0.5/rp_filter": "1\n",
      "/sys/thp": "always [never]\n",
    };
    for (const [path, text] of Object.entries({ ...present, "/sys/cpu0/governor": "slow\n", "/sys/cpu1/governor": "slow\n" }))
      host.write(path, text);
    const sysctl = { "net.ipv4.tcp_rmem": "1 2 3", "net.ipv4.conf.eth0/5.rp_filter": "0", "net.sctp.rto_min": "50" };
    const { steps } = await host.launch(
      "install",
      tuning({ modules: ["sctp"], sysctl, sysfs: { "/sys/thp": "never", "/sys/cpu*/governor": "fast" } }),
    );
    expect(steps.map(({ text }) => text).filter((text) => !text.startsWith("/etc"))).toEqual([
      "the module sctp is not loaded: load it",
      "net.ipv4.conf.eth0/5.rp_filter is 1: set it to 0",
      "net.sctp.rto_min is missing: set it to 50",
      "/sys/cpu*/governor is slow: set it to fast",
    ]);
    expect(host.read("/etc/sysctl.d/99-zz-aether-bundle.conf")).toContain("\nnet.sctp.rto_min = 50\n");
    expect(host.read("/etc/tmpfiles.d/aether-bundle.conf")).toContain("\nw /sys/cpu*/governor - - - - fast\n");
    host.write("/sys/cpu1/governor", "slow\n");
    expect((await host.launch("check")).outcome).toBe("drifted");
    await host.launch("repair");
    expect(host.read("/sys/cpu1/governor")).toBe("fast\n");
  });

  it("fails for a key that the kernel lacks, and sets the others back", async () => {
    const host = makeFakeRoot({ sh: ([, , , text = "", path = ""]) => (writeFileSync(path, text), {}) });
    host.write("/proc/sys/vm/swappiness", "60\n");
    const { error } = await host.launch("install", tuning({ sysctl: { "vm.swappiness": "1", "vm.swapiness": "1" } }));
    expect(error?.message).toBe("os_tuning: this kernel has no vm.swapiness");
    expect(host.read("/proc/sys/vm/swappiness")).toBe("60");
    expect(Object.keys(host.snapshot())).not.toContain("etc/sysctl.d");
  });
});

describe("udev", () => {
  const rules = (sequence: number, name: string) =>
    signedBundle({ sequence, components: [{ kind: "udev", settings: { rules: { [name]: "#" } } }] });

  it("has new rules applied, removes dropped ones, and takes back one that udev would skip", async () => {
    const host = makeFakeRoot({
      udevadm: ([verb]) => ({ stderr: verb === "test" ? "/etc/udev/rules.d/bad.rules:1 Invalid key 'MOD'." : "" }),
    });
    const listRules = (): string[] => Object.keys(host.snapshot()).filter((path) => path.endsWith(".rules"));
    for (const source of [rules(1, "a.rules"), rules(2, "b.rules")]) await host.launch("install", source);
    expect(host.calls.slice(-3).map((words) => words[1])).toEqual(["control", "trigger", "settle"]);
    expect((await host.launch("upgrade", rules(3, "bad.rules"))).error?.message).toContain("Invalid key");
    expect(listRules()).toEqual(["etc/udev/rules.d/b.rules"]);
  });
});
